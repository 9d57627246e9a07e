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
import gzip, json, re, sys, urllib.parse
from driver import Browser

ENTER = "\ue007"

work, trace, pictures = sys.argv[1:]
page = re.search(r"http://\S+", open(f"{work}/web.log").read())[0]
browser = Browser(work)
call, run, text, wait, press, session = browser.call, browser.run, browser.text, browser.wait, browser.press, browser.session


def open_page(link):
    browser.open(page + link)


def picture(name):
    if pictures:
        browser.picture(f"{pictures}/{name}.png")


def check(condition, what):
    if not condition:
        sys.exit(f"failed: {what}")


def open_file(path):
    element = call("POST", f"{session}/element", {"using": "css selector", "value": "#open"})
    call("POST", f"{session}/element/{list(element.values())[0]}/value", {"text": path})


def is_waiting():
    return run("return document.getElementById('story').dataset.waiting") == "true"


def waiting_note():
    """The note of the step at which the story waits. Read in one call, because the page can move on between two."""
    return run("const { waiting } = document.getElementById('story').dataset;"
               "return waiting === 'true' ? document.getElementById('note').textContent : null")


def next_step():
    before = waiting_note()
    point("continue")
    wait(lambda: waiting_note() not in (None, before), f"nothing follows {before!r}")


def buttons():
    return run("return [...document.querySelectorAll('#slides button')].map((it) => it.getBoundingClientRect().toJSON())")


point, is_shown = browser.point, browser.is_shown

def grid():
    """The size of a cell in CSS pixels, and the number of rows."""
    return run("const [cell] = cells.values(), { height } = document.getElementById('screen');"
               "return cell ? [cell.height / devicePixelRatio, height / cell.height] : [0, 0]")


def set_bandwidth(bytes_per_second):
    browser.devtools("Network.emulateNetworkConditions", offline=False, latency=0, downloadThroughput=bytes_per_second, uploadThroughput=-1)


browser.devtools("Network.enable")
set_bandwidth(200_000)
open_page("")
wait(lambda: is_shown("welcome"), "there is no first screen")
point("demo")
wait(lambda: is_shown("progress") and 0 < run("return document.getElementById('progress').value") < 1, "loading shows no progress")
check(not is_shown("welcome"), "a click has no effect while the program loads")
set_bandwidth(-1)

open_page("")
wait(lambda: is_shown("welcome"), "there is no first screen")
check(not is_shown("play") and not is_shown("link"), "the first screen has buttons of a run")
point("demo")
wait(lambda: "has 12 nodes" in (waiting_note() or ""), "the demo does not wait at its first step")
check(not is_shown("welcome"), "a running demo shows what does not apply")
first, places = text("note"), buttons()
point("continue")
wait(lambda: text("continue") == "Skip", "the page does not offer to skip ahead")
check(text("note") == first and "skip ahead" in text("approach"), "the old note does not stay")
point("continue")
wait(is_waiting, "Skip does not lead to the next step")
second = text("note")
check(buttons() == places, "the buttons have moved")
check(not is_shown("loading"), "the page still says that it loads")
wait(lambda: run("return location.hash") == "#partition-heal&step=2", "the address does not follow the steps")
point("previous")
wait(lambda: text("note") == first and text("moment") == "0:01", "Back does not lead to the previous step")
press("PageDown")
wait(lambda: text("note") == second, "PageDown does not lead to the next step")
point("autoplay")
wait(lambda: "has split in two" in text("note"), "autoplay does not go on")

# The run goes on to this moment, past the pauses of its story.
open_page("#partition-heal&at=4:00")
wait(lambda: trace in text("result"), f"the page has another history than the program: {trace}")
picture("result")

open_page("#double-spend&speed=10x")
wait(is_waiting, "the demo does not pause")
check("hands over" in text("note") and "hands over" not in text("text"), "the page does not show the note once")
next_step()
wait(lambda: "→ mallory" in text("text"), "the stage does not show the payment")
wait(lambda: run("return document.querySelectorAll('#steps span').length") == 4, "the slider does not mark all steps")
picture("stage")

usual_size = run("return [innerWidth, innerHeight]")
for width, height, cell_heights in [(1920, 1080, range(24, 40)), (390, 844, range(11, 16)), (844, 390, range(12, 16))]:
    browser.resize(width, height)
    wait(lambda: grid()[0] in cell_heights and grid()[1] >= 21, f"the cells do not suit {width}x{height}")
    wait(lambda: browser.shows("step 2 of"), f"there is no stage at {width}x{height}")
    check(run("const { scrollHeight, clientHeight } = document.querySelector('main'); return scrollHeight <= clientHeight"),
          f"the stage is cut off at {width}x{height}")
    picture(f"stage-{width}")
browser.resize(*usual_size)

# Typing goes into the editor that was just opened, and to the dashboard when nothing has the focus.
point("change")
browser.type("#x")
check(run("return document.getElementById('preset').value").startswith("#x"), "typing does not go into the editor")
point("change")
run("document.activeElement.blur()")
browser.type("?")
wait(lambda: browser.shows("all keys and words"), "keys are lost when nothing has the focus")

# A link opens the step that was on the screen, which need not be the latest.
open_page("#spam&speed=10x")
wait(is_waiting, "the demo does not pause")
next_step()
note = text("note")
next_step()
point("previous")
wait(lambda: waiting_note() == note, "Back does not lead to the step before the latest")
link = browser.copy_link()
check(link.endswith("step=2"), f"the link has no step: {link}")
browser.open(link)
wait(lambda: waiting_note() == note, "a copied link does not open at its step")

open_page("#partition-heal&seed=7&at=0:45")
wait(lambda: "paused" in text("text").lower() and "0:45" in text("text"), "the link does not lead to its moment")
picture("moment")
point("overview")
wait(lambda: is_shown("to-stage"), "the dashboard has no way back to the stage")
press("x")
wait(lambda: "Kill n0" in text("news"), "a screen reader does not announce a question")
press("Enter")
wait(lambda: "You killed n0" in text("text"), "keys do not kill a node")
picture("fault")

# What looks like a button on the dashboard is one, and the buttons of the page are those of the view.
browser.point_at("? help")
wait(lambda: "all keys and words" in text("text"), "a click on the hint of a key has no effect")
press("Escape")
point("more")
wait(lambda: is_shown("kill") and not is_shown("overview"), "the Cluster view does not have its buttons")
browser.point_at("6 Chain")
wait(lambda: not is_shown("kill"), "the Chain view has the buttons of faults")
point("overview")
point("kill")
browser.point_at("Esc cancels")
wait(lambda: "Esc cancels" not in text("text"), "a click does not close a pop-up")
point("more")

# The button says it only for a moment.
run("const link = document.getElementById('link');"
    "new MutationObserver(() => { window.said ??= link.textContent; }).observe(link, {childList: true})")
link = browser.copy_link()
wait(lambda: run("return window.said") == "Copied", "the page does not say that it has copied")
browser.open(link)
wait(lambda: text("play") == "Play" and text("moment") == "0:45", "a copied link does not have the moment")
wait(lambda: "kill n0" in text("text"), "a copied link does not have the manual fault")
run("Object.defineProperty(navigator, 'clipboard', {value: undefined, configurable: true}); document.execCommand = () => false")
point("link")
wait(lambda: is_shown("uncopied"), "a link that cannot be copied is not shown")
check(text("link") == "Copy link", "the page claims to have copied")
point("close")
run("delete document.execCommand")

# A recording of a part of the run.
run("URL.createObjectURL = (blob) => { blob.text().then((text) => { window.saved = text; }); return '#'; };"
    "HTMLAnchorElement.prototype.click = () => {}")
point("record")
wait(lambda: text("record") == "Save recording", "the recording does not begin")
point("play")
wait(lambda: text("moment") >= "0:47", "Play does not resume the run")
browser.type("P")
wait(lambda: text("play") == "Play", "the keys do not work after a click")
point("record")
wait(lambda: run("return window.saved"), "the recording is not saved")
lines = [json.loads(line) for line in run("return window.saved").splitlines()]
check(sum("rumormill" in line for line in lines) == 1 and lines[-1]["t"] >= 47e6, "the recording is not one whole")
check([line["c"]["mode"] for line in lines if "mode" in line.get("c", {})] == ["Paused", "Live", "Paused"], "lines are repeated or lost")

# Its end is damaged, which a page that stops at the limit never sees.
with gzip.open(f"{work}/long.jsonl.gz", "wb", compresslevel=1) as long:
    for _ in range(300):
        long.write(bytes(1 << 20))
with open(f"{work}/long.jsonl.gz", "r+b") as long:
    long.truncate(long.seek(0, 2) - 100)
open_file(f"{work}/long.jsonl.gz")
wait(lambda: "more than 256 MiB" in text("problem"), "a long recording is not refused at its limit")

open_file(f"{work}/run.jsonl")
wait(lambda: "[] seek" in text("text"), "the recording does not open")
wait(is_waiting, "the replay does not wait at its first step")
next_step()
point("previous")
wait(lambda: text("note") == first, "Back does not work in a replay")
point("time")
wait(lambda: text("moment") >= "0:05", "the slider does not work in a replay")
picture("replay")
check(not is_shown("link") and not run("return location.hash"), "a replay has a link, which cannot lead to its run")

open_page("#ring-8&set=title=2%&sed=7")
wait(lambda: "2%" in text("text"), "a typed % does not stand for itself")
check("sed=7" in text("problem"), "an unknown part of a link has no message")
for link, message in [("rign-8", "rign-8"), ("lesson-99", "lesson-0 to"), ("join=70000", "no port"), ("ring-8&at=%ff", "not a moment")]:
    run("location.hash = arguments[0]", link)
    wait(lambda: message in text("problem"), f"#{link} has no message")

attack = "<img src=x onerror=\"document.title='attacked'\">"
open_page("#mine&text=" + urllib.parse.quote(f"title = {json.dumps(attack)}\nnodes = 0"))
wait(lambda: "nodes" in text("problem"), "a wrong preset has no message")
open_page("#hello&set=" + urllib.parse.quote(f"title={attack}"))
wait(lambda: "onerror" in text("text"), "the title is not shown")
if run("return document.querySelector('img') !== null || document.title === 'attacked'"):
    sys.exit("failed: a text became a part of the page")
picture("text")

open_page("#lesson-0")
wait(is_waiting, "the lesson does not start")
browser.type(" q1")
wait(lambda: browser.shows("world q1"), "typing does not go into the text to hash")
browser.devtools("Emulation.setTouchEmulationEnabled", enabled=True)
next_step()
point("hashed", "touch")
wait(lambda: run("return document.activeElement.id") == "hashed", "a tap does not select the text to hash")
browser.devtools("Input.insertText", text="23")
wait(lambda: browser.shows("world q123"), "a touch screen cannot change the text to hash")
browser.devtools("Emulation.setTouchEmulationEnabled", enabled=False)
while "rewrite history" not in text("note"):
    next_step()
point("edit")
browser.type("900" + ENTER)
wait(lambda: "900.00" in text("text") and "hash is above" in text("text"), "an edited block is still valid")
point("remine")
wait(lambda: "below the target" in text("text") and "hash is above" not in text("text"), "the block is not mined again")
picture("tamper")

open_page("#lesson-6")
wait(lambda: "split" in text("lesson-question"), "the lesson has no question")
wait(lambda: "Partition (before)" in text("text") and is_waiting(), "the lesson does not wait for the prediction")
check(not is_shown("reveal"), "the answer is offered before the prediction")
browser.type("1 q")
check(run("return document.getElementById('prediction').value") == "1 q", "typing does not go into the prediction")
# From here on with the mouse only.
point("begin")
wait(lambda: "has split in two" in (waiting_note() or ""), "the lesson does not start")
while not run("return document.getElementById('continue').disabled"):
    check(not is_shown("lesson-answer"), "the answer is shown before it is asked for")
    next_step()
wait(lambda: is_shown("lesson-answer") and "(the answer)" in text("text"), "the answer is not shown")
check("deepest, in blocks" in text("lesson-numbers") and "timeline.fault.for=10s" in text("text"), "the answer has no numbers")
wait(lambda: browser.shows("You predicted: 1 q"), "the answer does not repeat the prediction")
check(is_shown("sequel") and run("return document.getElementById('sequel').hash") == "#lesson-7", "the end offers no next lesson")
picture("lesson")
check(re.search(r"#lesson-6&step=\d+$", browser.copy_link()), "the link of a lesson has no step")
point("try-it")
wait(lambda: run("return location.hash") == "#lesson-6&set=timeline.fault.for=100s", "the setting to try is not in the link")
wait(lambda: "(before)" in text("text") and is_waiting(), "the lesson does not start again")

# A link with a moment is about the second run.
open_page("#lesson-6&set=timeline.fault.for=100s&at=0:01")
wait(lambda: 140 < int(run("return document.getElementById('time').max") or 0) < 180, "the slider does not end with the story")
point("time")
wait(lambda: text("play") == "Play" and "1:09" < text("moment") < "1:31", "the slider does not lead to its moment")
wait(lambda: "partition n0..n5" in text("text"), "the setting to try has no effect")

# The lesson replaces the timeline of its preset.
point("change")
edited = lambda: run("return document.getElementById('preset').value")
wait(lambda: 'for = "1m 40s"' in edited() or 'for = "100s"' in edited(), "the editor does not have the lesson's changes")
check("kill" not in edited() and "manual" not in edited(), "the editor has more than the lesson's preset")
run("const editor = document.getElementById('preset'); editor.value = editor.value.replace('Now the same', 'Edited:');"
    "document.getElementById('at').value = '0:28'")
point("apply")
wait(lambda: "Edited:" in text("note"), "an edit of a lesson's preset has no effect")
run("window.confirm = () => true")
browser.point_at("q quit")
wait(lambda: is_shown("welcome"), "quitting does not lead to the first screen")
PYTHON
echo "a browser has the same history as the program; faults, links, lessons and recordings work"
