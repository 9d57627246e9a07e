#!/usr/bin/env bash
# A wheel of this build installs with pip. Its program runs a protocol with its module, and serves its page.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need python3 python3
need curl curl
web=${WEB:-$work/web}
[ -e "$web/index.html" ] || "$root/scripts/web" "$web" || skip "the page cannot be built"

wheel=$("$root/scripts/wheel" "$(program)" "$web" "$work")
python_packages twine==6.2.0
"$work/venv/bin/twine" check --strict "$wheel" || fail "twine finds a mistake in the wheel"
"$work/venv/bin/pip" install --quiet --disable-pip-version-check --no-index "$wheel" || fail "pip does not install the wheel"
PATH=$work/venv/bin:$PATH

cd "$work"
rumormill protocol new raft --from raft >/dev/null
rm rumormill.py
rumormill cluster raft.toml --protocol "python3 raft.py" --seeds 1 || fail "the protocol fails with the installed module"

start web.log rumormill web --listen 127.0.0.1:0
until_ok grep -q "open http" web.log
curl --silent --fail "$(grep -o 'http://[^ ]*' web.log)/rumormill_bg.wasm" | cmp - "$web/rumormill_bg.wasm" || fail "the page is not served"
echo "passed"
