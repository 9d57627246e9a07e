"""The browser's part of page_actions.sh: page_actions.py WORK SEED"""

import random
import re
import sys
from pathlib import Path

from driver import Browser

# Each entry of the menu that changes a run, with the key of its view and the keys that answer its question.
MENU = [
    ("1", "Spread a rumor", [*'a&b="50%" #ü', "Enter"]),
    ("1", "Mine a block now", []),
    ("1", "Pay someone", [*"n5", "ArrowDown", *"2.5", "Enter"]),
    ("1", "automatic payments", []),
    ("1", "Bring in a new node", ["Enter"]),
    ("1", "Change its hash power", ["Enter"]),
    ("1", "Stop mining", []),
    ("1", "Stop all miners", ["u"]),
    ("1", "Spam its peers", ["Enter"]),
    ("1", "Send invalid blocks", ["Enter"]),
    ("1", "Forge payments", ["Enter"]),
    ("1", "Double-spend", ["Enter"]),
    ("1", "x Kill", ["Enter"]),
    ("1", "r Restart", ["Enter"]),
    ("1", "z Pause", ["Enter"]),
    ("1", "Leave for good", ["Enter"]),
    ("1", "Cut it off", ["Enter"]),
    ("1", "Cut links", ["Enter"]),
    ("1", "Add latency", ["Enter"]),
    ("1", "Lose packets", ["Enter"]),
    ("1", "Limit bandwidth", ["Enter"]),
    ("3", "Disconnect the peer", ["Enter"]),
    ("3", "Ban the peer", ["Enter"]),
]
NODES = 8

# Copied in release 0.1.7, after killing n1.
RELEASED_LINK = (
    "#hello&at=0:05&text=title%20=%20%22Hello%2C%20with%20manual%20faults%22%0Aabout%20=%20%22Three%20nodes%20in%20a%20line."
    "%20n0%20mines%2C%20so%20watch%20every%20block%20reach%20n2%20through%20n1.%22%0Aseed%20=%201%0Aengine%20=%20%22simulation"
    "%22%0Aduration%20=%20%221m%22%0A%0A%5Bnodes%5D%0Acount%20=%203%0Amining%20=%20%7B%20nodes%20=%20%22n0%22%2C%20block_time"
    "%20=%20%224s%22%2C%20tries_per_second%20=%202000%20%7D%0A%0A%5Btopology%5D%0Akind%20=%20%22line%22%0A%0A%5Btraffic%5D%0A"
    "transactions_per_second%20=%200.5%0A%0A%5B%5Btimeline%5D%5D%0Aat%20=%20%225s%22%0Afault%20=%20%7B%20kill%20=%20%22n1%22%2C"
    "%20for%20=%20%2230s%22%20%7D%0A%0A%5B%5Bexpect%5D%5D%0Awhat%20=%20%22height%22%0Aat_least%20=%203%0Aby%20=%20%221m%22%0A%0A"
    "%5B%5Bexpect%5D%5D%0Awhat%20=%20%22same-tip%22%0Aby%20=%20%221m%22%0A%0A%5B%5Bexpect%5D%5D%0Awhat%20=%20%22bans%22%0A"
    "at_most%20=%200%0A"
)

# Notes the page's questions and downloads. A question gets the answer in `agrees`.
WATCH_PAGE = """
    Object.assign(window, { questions: [], agrees: false, downloaded: null });
    window.confirm = (question) => questions.push(question) && agrees;
    URL.createObjectURL = (blob) => { blob.text().then((text) => { downloaded = text; }); return "#"; };
    HTMLAnchorElement.prototype.click = () => {};
"""


def check(condition, what):
    if not condition:
        sys.exit(f"failed: {what}")


class Page(Browser):
    def __init__(self, work):
        super().__init__(work)
        self.work = Path(work)
        self.home = re.search(r"http://\S+", (self.work / "web.log").read_text())[0]
        self.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH_PAGE)

    def visit(self, link):
        """Loads a link, and returns the moment and the trace hash at which it pauses."""
        self.open(self.home + link[link.index("#") :])
        return self.paused_at()

    def paused_at(self):
        script = "return document.getElementById('loading').hidden && document.getElementById('moment').title"
        return self.wait(lambda: self.run(script), "the run does not pause")

    def keys(self, *keys):
        """Presses keys of the dashboard, and returns when it has handled them."""
        script = (
            "for (const key of arguments[0]) document.getElementById('screen').dispatchEvent(new KeyboardEvent('keydown', {key}))"
        )
        self.run(script, keys)
        self.link()

    def command(self, text):
        self.keys(":", *text, "Enter")

    def link(self):
        """Returns the link to the screen. The page doesn't count it as saved, because the clipboard refuses it."""
        return self.run("""
            const dialog = document.getElementById("by-hand");
            Object.defineProperty(navigator, "clipboard", { value: undefined, configurable: true });
            document.execCommand = () => false;
            document.getElementById("link").click();
            return new Promise((resolve) => { dialog.showModal = () => {
                delete document.execCommand;
                resolve(document.getElementById("uncopied").value);
            }; });
        """)

    def slide_to(self, seconds):
        self.run("const { time } = window; time.value = arguments[0]; time.dispatchEvent(new Event('change'))", seconds)
        moment = f"at {seconds // 60}:{seconds % 60:02}:"
        self.wait(lambda: moment in self.paused_at(), f"the slider does not lead to {seconds} s")
        return self.paused_at()

    def value(self, name, attribute="value"):
        return self.run("return document.getElementById(arguments[0])[arguments[1]]", name, attribute)

    def open_file(self, name, text):
        path = self.work / name
        path.write_text(text)
        field = self.call("POST", f"{self.session}/element", {"using": "css selector", "value": "#open"})
        self.call("POST", f"{self.session}/element/{next(iter(field.values()))}/value", {"text": str(path)})

    def choose(self, preset):
        self.run("const { presets } = window; presets.value = arguments[0]; presets.dispatchEvent(new Event('change'))", preset)

    def expect(self, part):
        self.wait(lambda: self.shows(part), f"the dashboard does not show {part!r}")

    def expect_question(self, part):
        question = self.wait(lambda: self.run("return questions.shift()"), f"the page does not ask about {part}")
        check(part in question, f"the question is not about {part}: {question}")

    def warns_on_leaving(self):
        return self.run("return !dispatchEvent(new Event('beforeunload', { cancelable: true }))")


def choose_from_menu(page, rng, view, label, answer):
    """Does what the menu offers for a random node. Not every node offers everything."""
    for node in rng.sample(range(NODES), NODES):
        page.keys("1", "g", *["ArrowDown"] * node, view, *(["ArrowDown"] if view == "3" else []), "f")
        if page.shows(label):
            page.point_at(label)
            page.keys(*answer, "Escape")
            return
        page.keys("Escape")
    sys.exit(f"failed: no node's menu has {label!r}")


def random_actions_repeat(page, rng):
    page.visit("#ring-8&seed=7&set=links.latency=20ms&at=0:10")
    page.keys("P")
    for entry in rng.sample(MENU, len(MENU)):
        choose_from_menu(page, rng, *entry)
        page.keys(rng.choice("PPu+-."))
    page.command("note That is all")
    if page.text("play") == "Play":
        page.keys("P")
    page.keys("P")

    played = page.paused_at()
    link = page.link()
    check(link.count("&action=") > len(MENU), f"the link lacks actions: {link}")
    page.command("save talk")
    saved = page.wait(lambda: page.run("return downloaded"), "the preset is not saved")

    check(page.visit(link) == played, f"a link leads to {page.paused_at()}, and not to {played}: {link}")
    check(page.link() == link, f"a link changes when it is copied again: {link}")

    page.open_file("talk.toml", saved)
    page.wait(lambda: page.run("return location.hash").startswith("#talk&text="), "a saved preset does not open")
    moment = re.search(r"at (\S+):", played)[1]
    address = page.run("return location.hash")
    check(page.visit(f"{address}&at={moment}") == played, f"a saved preset is another run: {saved}")


def slider_keeps_actions(page):
    page.visit("#hello&at=0:10")
    page.command("kill n1 1m")
    page.slide_to(20)
    page.command("publish n0 hello")
    end = page.visit(page.link().replace("at=0:20", "at=1:05"))
    length = page.value("time", "max")

    page.slide_to(5)
    check(page.value("time", "max") == length, "going back changes the range of the slider")
    check(page.slide_to(65) == end, "the actions ahead are lost")

    page.slide_to(15)
    page.expect("You killed n1")
    page.keys("u")
    page.wait(lambda: "undo" in page.run("return location.hash"), "an earlier action cannot be undone, or the address lacks it")
    undone = page.slide_to(65)
    check(undone != end, "the undo has no effect")
    check(page.visit(page.link()) == undone, "a link lacks an action after going back")


def untouched_run_keeps_its_link_and_verdict(page):
    page.visit("#hello&at=1:10")
    verdict = page.wait(lambda: page.text("result"), "there is no verdict")
    page.slide_to(5)
    link = page.link()
    check(link.endswith("#hello&speed=1x&at=0:05"), f"the link is not short: {link}")
    page.slide_to(70)
    page.wait(lambda: page.text("result") == verdict, "going back changes the verdict")
    check(not page.warns_on_leaving(), "the page warns although there is nothing to lose")

    page.keys("[")
    shown = page.text("moment")
    check(shown != "1:10", "the slider does not follow the screen")
    check(f"&at={shown}" in page.link(), f"the link is not to {shown}, which is on the screen")


def lesson_keeps_actions(page):
    page.visit("#lesson-6&step=1")
    page.command("kill n1")
    first = page.paused_at()
    check(page.visit(page.link()) == first, "a link lacks an action in a lesson's first run")

    page.visit(f"{page.link()}&until=0:02")
    page.expect("(after)")
    page.command("kill n2")
    second = page.paused_at()
    link = page.link()
    check(page.visit(link) == second, f"a link lacks an action in a lesson's second run: {link}")
    check(page.link() == link, f"a link to a lesson changes when it is copied again: {link}")


def released_link_opens(page):
    check("at 0:05:" in page.visit(RELEASED_LINK), "a released link lacks its moment")
    page.expect("killed n1")


def refuse_each_exit(page, work):
    """Tries each way to end the run, and refuses to discard `work`."""
    address = page.run("return location.hash")
    page.keys("q")
    page.expect_question(work)
    page.choose("ring-8")
    page.expect_question(work)
    page.run("location.hash = 'lesson-1'")
    page.expect_question(work)
    page.open_file("other.toml", "title = 'Other'")
    page.expect_question(work)
    page.open_file("other.jsonl", "{}")
    page.expect_question(work)

    check(page.warns_on_leaving(), f"leaving the page discards {work}")
    check(page.value("presets") == "hello", "the list names a preset that was refused")
    check(page.run("return location.hash") == address, "the address names a run that was refused")


def nothing_is_discarded_unasked(page):
    page.visit("#hello&at=0:10")
    page.point("record")
    page.wait(lambda: page.text("record") == "Save recording", "the recording does not begin")
    refuse_each_exit(page, "recording")
    page.point("change")
    page.point("apply")
    page.expect_question("recording")
    page.point("record")
    page.wait(lambda: page.run("return downloaded"), "the recording is lost")

    page.command("kill n1")
    page.slide_to(5)
    refuse_each_exit(page, "actions")
    page.point("apply")
    page.expect_question("actions")
    page.copy_link()
    page.wait(lambda: not page.warns_on_leaving(), "the page warns about actions that a link holds")

    page.run("preset.value = preset.value.replace('Hello', 'Edited')")
    page.point("change")
    page.slide_to(2)
    page.point("change")
    check("Edited" in page.value("preset"), "closing the editor or going back discards an edit")
    refuse_each_exit(page, "edits")
    page.point("apply")
    page.expect("Edited")
    page.choose("ring-8")
    page.expect_question("edits")

    page.run("agrees = true")
    page.press("q")
    page.wait(lambda: page.is_shown("welcome"), "the run goes on although the user has agreed")
    check(not page.warns_on_leaving(), "the first screen has something to lose")


def back_returns_to_the_first_screen(page):
    page.open(page.home)
    page.wait(lambda: page.value("presets", "length") > 1, "the list of presets stays empty")
    first = page.run("return location.href")
    preset = "title = 'Mine'\nseed = 1\nnodes.count = 2\ntopology.kind = 'line'"
    recording = (page.work / "run.jsonl").read_text()
    for way, begin in [
        ("a link", lambda: page.point("free")),
        ("the list", lambda: page.choose("hello")),
        ("a preset file", lambda: page.open_file("mine.toml", preset)),
        ("a recording", lambda: page.open_file("mine.jsonl", recording)),
    ]:
        begin()
        page.wait(lambda: page.run("return document.body.dataset.run"), f"{way} starts no run")
        page.back()
        check(page.run("return location.href") == first, f"Back leaves the site after {way}")
        page.wait(lambda: page.is_shown("welcome"), f"Back has no effect after {way}")


def fields_work_on_a_phone(page):
    page.resize(390, 844, scale=2)
    page.devtools("Emulation.setTouchEmulationEnabled", enabled=True)
    page.visit("#ring-8&at=1:00")
    page.point("more", "touch")

    def choose(entry):
        page.point("menu", "touch")
        page.point_at(entry, "touch")

    choose("Spread a rumor")
    page.type_on_screen("text", "hello ")
    page.type_on_screen("text", "all")
    page.expect("hello all")
    page.point("enter", "touch")
    page.wait(lambda: "hello%20all" in page.link(), "the rumor is not spread")
    check(not page.is_shown("typing"), "the field outlasts its form")

    # Enter leads to the next empty field.
    choose("Pay someone")
    page.type_on_screen("receiver", "n5")
    page.point("enter", "touch")
    page.type_on_screen("amount", "2.5")
    page.expect("2.5")
    page.point("cancel", "touch")
    page.wait(lambda: not page.is_shown("typing"), "the form cannot be closed")

    page.point("kill", "touch")
    page.point("typed", "touch")
    page.type_on_screen("lasts", "17")
    page.expect("17 s")
    page.point("cancel", "touch")

    page.point("command", "touch")
    page.type_on_screen("command", "kill n3")
    page.point("enter", "touch")
    page.wait(lambda: "kill" in page.link(), "the command has no effect")


def main():
    work, seed = sys.argv[1:]
    page = Page(work)
    random_actions_repeat(page, random.Random(int(seed)))
    slider_keeps_actions(page)
    untouched_run_keeps_its_link_and_verdict(page)
    lesson_keeps_actions(page)
    released_link_opens(page)
    nothing_is_discarded_unasked(page)
    back_returns_to_the_first_screen(page)
    fields_work_on_a_phone(page)


main()
