#!/usr/bin/env bash
# In a browser, links and the slider repeat what the user did, and nothing is discarded without asking.
# Back leads to the first screen, and a phone can type into the dashboard's fields.
# WEB is the directory with the page; otherwise it is built. SEED chooses other random actions.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need_page
rumormill=$(program)

"$rumormill" cluster hello --headless --record "$work/run.jsonl" >/dev/null
start web.log "$rumormill" web --listen 127.0.0.1:0 --directory "$web"
until_ok grep -q "open http" "$work/web.log"
start driver.log chromedriver --port=0
until_ok grep -q "started successfully on port" "$work/driver.log"

PYTHONDONTWRITEBYTECODE=1 python3 "$root/tests/system/page_actions.py" "$work" "${SEED:-1}"
echo "links, the slider and saved presets repeat the user's actions; the page asks before it discards work"
