#!/usr/bin/env bash
# A browser runs the playground: the same history as the program, faults by key, recordings, and texts that stay texts.
# WEB is the directory with the page; otherwise it is built.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need_page
rumormill=$(program)

"$rumormill" cluster partition-heal --headless --record "$work/run.jsonl" >"$work/native.txt" || true
trace=$(grep -o 'trace [0-9a-f]*' "$work/native.txt") || fail "the program shows no trace"
trace=${trace#trace }
start web.log "$rumormill" web --listen 127.0.0.1:0 --directory "$web"
until_ok grep -q "open http" "$work/web.log"
start driver.log chromedriver --port=0
until_ok grep -q "started successfully on port" "$work/driver.log"

PYTHONPATH=$root/tests/system PYTHONDONTWRITEBYTECODE=1 python3 - "$work" "$trace" "${PICTURES:-}" <<'PYTHON'
import json, re, sys, urllib.parse
from driver import Browser

work, trace, pictures = sys.argv[1:]
page = re.search(r"http://\S+", open(f"{work}/web.log").read())[0]
browser = Browser(work)
call, run, text, wait, press, session = browser.call, browser.run, browser.text, browser.wait, browser.press, browser.session


def open_page(link):
    browser.open(page + link)


def picture(name):
    if pictures:
        browser.picture(f"{pictures}/{name}.png")


# The run goes on to this moment, past the pauses of its story.
open_page("#partition-heal&at=4:00")
wait(lambda: trace in text("result"), f"the page has another history than the program: {trace}")
picture("result")

open_page("#partition-heal&seed=7&at=0:45")
wait(lambda: "paused" in text("text").lower() and "0:45" in text("text"), "the link does not lead to its moment")
picture("moment")
press("x")
wait(lambda: "Kill n0" in text("news"), "a screen reader does not announce a question")
press("Enter")
wait(lambda: "#2 kill n0" in text("text"), "keys do not kill a node")
picture("fault")

element = call("POST", f"{session}/element", {"using": "css selector", "value": "#open"})
call("POST", f"{session}/element/{list(element.values())[0]}/value", {"text": f"{work}/run.jsonl"})
wait(lambda: re.search("replay|recording", text("text"), re.I), "the recording does not open")
picture("replay")

attack = "<img src=x onerror=\"document.title='attacked'\">"
open_page("#mine&text=" + urllib.parse.quote(f"title = {json.dumps(attack)}\nnodes = 0"))
wait(lambda: "nodes" in text("problem"), "a wrong preset has no message")
open_page("#hello&set=" + urllib.parse.quote(f"title={attack}"))
wait(lambda: "onerror" in text("text"), "the title is not shown")
if run("return document.querySelector('img') !== null || document.title === 'attacked'"):
    sys.exit("failed: a text became a part of the page")
picture("text")

open_page("#lesson-6")
wait(lambda: "partition" in text("lesson-question"), "the lesson has no question")
wait(lambda: "Partition" in text("text"), "the lesson does not run")
picture("lesson")
PYTHON
echo "a browser has the same history as the program; faults, links, lessons and recordings work"
