#!/usr/bin/env bash
# A browser opens a report, subscribes to events from a page of another origin (with the token, but not without it), and connects to a node.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need chromium chromium
rumormill=$(program)
browser=(chromium --headless --disable-gpu --user-data-dir="$work/profile" --virtual-time-budget=8000)
# Chromium does not start as root with its sandbox.
[ "$(id -u)" -ne 0 ] || browser+=(--no-sandbox)
"$rumormill" cluster mesh-16 --headless --duration 60s --report "$work/run.html" >/dev/null || true
"${browser[@]}" --dump-dom "file://$work/run.html" >"$work/report.txt" 2>/dev/null || skip "chromium cannot start here"
for part in "Propagation of blocks" "The path of a block" "<path" "<circle"; do
    grep -q "$part" "$work/report.txt" || fail "the report has no $part"
done
grep -q '<p id="verdict"><span class="[a-z]*">[^<]*</span>The run ' "$work/report.txt" || fail "the report does not open with its verdict"

# The diagram of a failed protocol.
(cd "$work" && "$rumormill" protocol new raft --from raft >/dev/null)
"$rumormill" cluster "$work/raft.toml" --protocol "python3 $work/raft.py" --set params.bug=1 --seed 7 --headless --report "$work/failed.html" >/dev/null || true
"${browser[@]}" --dump-dom "file://$work/failed.html" >"$work/failed.txt" 2>/dev/null
for part in 'class="arrow message"' 'class="chip evidence"' 'class="across failure-row"' '</span>The run failed: '; do
    grep -q "$part" "$work/failed.txt" || fail "the report of a failed run has no $part"
done

# Headings, faults and texts that try to become a part of the page.
"$rumormill" cluster partition-heal --headless --report "$work/run.json" >/dev/null || true
need python3 python3
python3 - "$work/run.json" "$work/later.json" <<'PYTHON'
import json, sys
report = json.load(open(sys.argv[1]))
attack = "<img src=x onerror=\"document.title='attacked'\">"
report["title"] = report["faults"][0]["text"] = attack
report["headings"] = [{"at_ms": 0, "text": "All is well"}, {"at_ms": 30000, "text": attack}]
json.dump(report, open(sys.argv[1], "w"))
for fault in report["faults"]:
    fault["at_ms"] += 2000
json.dump(report, open(sys.argv[2], "w"))
PYTHON
"$rumormill" compare "$work/run.json" --html "$work/compare.html" >/dev/null
"${browser[@]}" --dump-dom "file://$work/compare.html" >"$work/report.txt" 2>/dev/null
for part in "A. 0 s</span><span>All is well" "B. 30 s</span><span>&lt;img" 'class="fault"' 'class="heading"' "times slower than real" "Branch 1"; do
    grep -q "$part" "$work/report.txt" || fail "the report has no $part"
done
! grep -q "<img\|>attacked" "$work/report.txt" || fail "a text became a part of the page"
[[ $(grep -o '<h2>[^<]*\|<p id="verdict">' "$work/report.txt") == "<h2>What happened"* ]] || fail "a demo does not begin with its story"

# The report of a class, in which no block has reached anybody.
python3 - "$work/run.json" "$work/class.json" <<'PYTHON'
import json, sys
report = json.load(open(sys.argv[1]))
report["ranking"] = [{"name": "alice", "place": 1, "blocks": 1, "share": 1.0, "coins": "50.00"}]
report["series"]["propagation"] = [[0, 0]]
report["headings"] = []
json.dump(report, open(sys.argv[2], "w"))
PYTHON
"$rumormill" compare "$work/class.json" --html "$work/class.html" >/dev/null
"${browser[@]}" --dump-dom "file://$work/class.html" >"$work/report.txt" 2>/dev/null
[[ $(grep -o "<h2>[^<]*" "$work/report.txt") == "<h2>Ranking"* ]] || fail "the report of a class does not begin with the ranking"
! grep -q "e-[0-9]*%<" "$work/report.txt" || fail "an empty chart has an axis"

# The labels in the charts of two runs whose faults begin at almost the same time. As a module, the check runs after the page's script.
"$rumormill" compare "$work/run.json" "$work/later.json" --html "$work/compare.html" >/dev/null
cat >>"$work/compare.html" <<'HTML'
<script type="module">
const isWrong = (text, index, texts) => {
  const [box, chart] = [text.getBoundingClientRect(), text.ownerSVGElement.getBoundingClientRect()];
  const overlaps = (other) => box.left < other.right && other.left < box.right && box.top + 4 < other.bottom && other.top + 4 < box.bottom;
  return box.right > chart.right + 1 || texts.slice(0, index).some((other) => overlaps(other.getBoundingClientRect()));
};
const labels = [...document.querySelectorAll("svg[aria-label^=Chart] text")];
document.body.append(`${labels.length} labels, wrong: ${labels.filter(isWrong).map((text) => text.textContent)};`);
</script>
HTML
labels=$("${browser[@]}" --dump-dom "file://$work/compare.html" 2>/dev/null | grep -o "[0-9][0-9]* labels, wrong: [^<]*" || true)
[[ $labels =~ ^[1-9][0-9]+\ labels,\ wrong:\ \;$ ]] || fail "labels overlap or are cut off: $labels"

start cluster.log "$rumormill" cluster hello --headless --rpc --duration 10m
until_ok "$rumormill" status --wait
directory=$(dirname "$(find "$XDG_DATA_HOME" -name rpc-address)")
cat >"$work/page.html" <<HTML
<script>
const report = (result) => fetch("/result/" + result);
const socket = new WebSocket("ws://$(cat "$directory/rpc-address")/" + location.search);
socket.onopen = () => socket.send('{"jsonrpc":"2.0","id":1,"method":"events_subscribe","params":[]}');
socket.onmessage = (message) => { if (message.data.includes('"started"')) report("events"); };
socket.onerror = () => report("refused");
</script>
HTML
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
start http.log python3 -m http.server "$port" --bind 127.0.0.1 --directory "$work"
until_ok curl -sf "http://127.0.0.1:$port/page.html"
# Virtual time doesn't wait for a WebSocket, so these pages run in real time, and report to the web server.
reports() {
    local url=$1 expected=$2 lines result
    lines=$(wc -l <"$work/http.log")
    results() { tail -n "+$((lines + 1))" "$work/http.log" | grep -o 'GET /result/[^ ]*'; }
    start page.log "${browser[@]/--virtual-time-budget=*/--remote-debugging-port=0}" "$url"
    patience=180 until_ok results
    kill "${children[-1]}"
    wait "${children[-1]}" || true
    result=$(results | sed -n '1s#GET /result/##p')
    [ "$result" = "$expected" ] || fail "$url reports $result instead of $expected"
}
reports "http://127.0.0.1:$port/page.html?token=$(cat "$directory/rpc-token")" events
reports "http://127.0.0.1:$port/page.html" refused

# A page from the node's address is a peer. Without encryption, it only has to send a greeting.
start node.log "$rumormill" node 0 --transport plain --ephemeral --headless
until_ok grep -q "listening on" "$work/node.log"
cat >"$work/peer.html" <<HTML
<script>
const report = (result) => fetch("/result/" + result);
const socket = new WebSocket("ws://$(sed -n 's/.*listening on //p' "$work/node.log")");
socket.onopen = () => socket.send(new TextEncoder().encode("rumormill/plain/1" + "p".repeat(32)));
// Frames follow the answer.
socket.addEventListener("message", async ({ data }) => report((await data.text()).slice(0, 17)), { once: true });
socket.onerror = () => report("refused");
</script>
HTML
reports "http://127.0.0.1:$port/peer.html" rumormill/plain/1
reports "http://localhost:$port/peer.html" refused
echo "the report has its charts, and texts stay texts; other origins need the token; a page is a peer"
