"""Controls a headless Chromium through chromedriver, whose log in the directory `work` names its port."""
import atexit, base64, json, os, re, sys, time, urllib.request

# Keeps the characters that the canvas shows. The page fills the background of a cell before it draws the character.
WATCH_CANVAS = """{
    const { fillRect, fillText } = CanvasRenderingContext2D.prototype;
    let cell;
    window.cells = new Map();
    CanvasRenderingContext2D.prototype.fillRect = function (x, y, width, height) {
        if (width === this.canvas.width) cells.clear();
        cells.delete(`${x},${y}`);
        cell = { x, y, width, height };
        fillRect.apply(this, arguments);
    };
    CanvasRenderingContext2D.prototype.fillText = function (text) {
        cells.set(`${cell.x},${cell.y}`, { ...cell, text });
        fillText.apply(this, arguments);
    };
}"""
FIND_ON_CANVAS = """
    const has = ({ x, y, width }) => [...arguments[0]].every((text, at) => (cells.get(`${x + at * width},${y}`)?.text ?? " ") === text);
    const cell = [...cells.values()].find(has);
    const { left, top } = document.getElementById("screen").getBoundingClientRect();
    return cell && [left + (cell.x + cell.width) / devicePixelRatio, top + (cell.y + cell.height / 2) / devicePixelRatio];
"""
# After a change of the layout, the canvas keeps its old picture until the browser's next frame resizes and clears it.
FINISH_FRAME = "return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))"


class Browser:
    def __init__(self, work):
        port = re.search(r"successfully on port (\d+)", open(f"{work}/driver.log").read())[1]
        self.address = f"http://127.0.0.1:{port}"
        arguments = ["--headless=new", "--disable-gpu", "--no-first-run", "--disable-background-networking",
                     "--disable-component-update", "--disable-sync", "--window-size=1200,800", f"--user-data-dir={work}/profile"]
        if os.geteuid() == 0:
            # Chromium does not start as root with it.
            arguments.append("--no-sandbox")
        options = {"browserName": "chrome", "acceptInsecureCerts": True,
                   "goog:chromeOptions": {"args": arguments}, "goog:loggingPrefs": {"browser": "ALL"}}
        self.session = "/session/" + self.call("POST", "/session", {"capabilities": {"alwaysMatch": options}})["sessionId"]
        # Ends the browser, also after a failure.
        atexit.register(self.call, "DELETE", self.session)
        self.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH_CANVAS)

    def call(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.address + path, data, {"Content-Type": "application/json"}, method=method)
        return json.load(urllib.request.urlopen(request, timeout=120))["value"]

    def run(self, script, *values):
        return self.call("POST", f"{self.session}/execute/sync", {"script": script, "args": list(values)})

    def text(self, name):
        return self.run("return document.getElementById(arguments[0]).textContent", name)

    def open(self, address):
        # Only the part after # would not load the page again.
        self.call("POST", f"{self.session}/url", {"url": "about:blank"})
        self.call("POST", f"{self.session}/url", {"url": address})

    def press(self, key):
        self.run("document.getElementById('screen').dispatchEvent(new KeyboardEvent('keydown', {key: arguments[0]}))", key)

    def is_shown(self, name):
        return self.run("return document.getElementById(arguments[0]).checkVisibility()", name)

    def devtools(self, command, **parameters):
        return self.call("POST", f"{self.session}/goog/cdp/execute", {"cmd": command, "params": parameters})

    def resize(self, width, height, scale=1):
        """Gives the window another size, and returns when the page has fitted its canvas to it. A narrow window is a phone's."""
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=width < 1000)
        size = "const { clientWidth, clientHeight } = document.documentElement; return [clientWidth, clientHeight]"
        self.wait(lambda: self.run(size) == [width, height], f"the window is not {width}x{height}")
        self.run(FINISH_FRAME)

    def point(self, name, pointer="mouse"):
        """Clicks or taps the middle of an element, as soon as it is shown."""
        self.wait(lambda: self.is_shown(name), f"{name} is not shown")
        script = "const found = document.getElementById(arguments[0]); found.scrollIntoView({block: 'nearest'}); return found"
        self.tap(self.run(script, name), 0, 0, pointer)

    def point_at(self, part, pointer="mouse"):
        """Clicks a text of the dashboard, as soon as it is shown."""
        self.run(FINISH_FRAME)
        place = self.wait(lambda: self.run(FIND_ON_CANVAS, part), f"the dashboard does not show {part!r}")
        self.tap("viewport", *map(round, place), pointer)

    def shows(self, part):
        """Whether a text is on the canvas now."""
        return bool(self.run(FIND_ON_CANVAS, part))

    def tap(self, origin, x, y, pointer):
        move = {"type": "pointerMove", "origin": origin, "x": x, "y": y, "duration": 0}
        steps = [move, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        source = {"type": "pointer", "id": pointer, "parameters": {"pointerType": pointer}, "actions": steps}
        self.call("POST", f"{self.session}/actions", {"actions": [source]})

    def type(self, text):
        """Presses keys, wherever the focus is."""
        steps = [{"type": kind, "value": key} for key in text for kind in ("keyDown", "keyUp")]
        self.call("POST", f"{self.session}/actions", {"actions": [{"type": "key", "id": "keys", "actions": steps}]})

    def type_on_screen(self, name, text):
        """Types as a touch screen does: without keys, and only into the field with the focus."""
        script = "return document.activeElement.labels?.[0]?.textContent"
        self.wait(lambda: self.run(script) == name, f"no keyboard opens for the {name}")
        self.devtools("Input.insertText", text=text)

    def back(self):
        self.call("POST", f"{self.session}/back", {})

    def copy_link(self):
        """Presses Copy link as over plain HTTP, where pages have no navigator.clipboard. Returns what was copied."""
        self.run("""Object.defineProperty(navigator, 'clipboard', {value: undefined, configurable: true});
            window.copied = null; document.oncopy = ({target}) => { window.copied = target.value; }""")
        self.point("link")
        self.wait(lambda: self.run("return window.copied"), "no link is copied")
        return self.run("return window.copied")

    def wait(self, condition, what, seconds=120):
        end = time.monotonic() + seconds
        while not (result := condition()):
            if time.monotonic() > end:
                log = self.call("POST", f"{self.session}/se/log", {"type": "browser"})
                sys.exit(f"failed: {what}\nproblem: {self.text('problem')}\nresult: {self.text('result')}\n{self.text('text')}\n{log}")
            time.sleep(0.1)
        return result

    def picture(self, path):
        open(path, "wb").write(base64.b64decode(self.call("GET", f"{self.session}/screenshot")))
