#!/usr/bin/env python3
"""Records demo.gif and all pictures of the dashboard in the guide.

Run it in the repository after a change of the dashboard: python3 docs/demo.py
It needs cargo and the ports 8080 to 8092 and 9080 to 9092, and on Debian and Ubuntu it installs what else is missing.
"""
import fcntl
import json
import os
import pty
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
import urllib.request

PACKAGES = ["python3-pil", "python3-pyte", "fonts-dejavu-core", "gifsicle"]
COLUMNS, ROWS = 120, 38
FRAMES_PER_SECOND = 5
MAX_BYTES = 2_000_000
FONT = "/usr/share/fonts/truetype/dejavu/DejaVuSansMono{}.ttf"
FONT_SIZE = 15
# Each has the quarters whose bits are set in its position. Those of the font leave gaps in large digits.
QUADRANTS = " ▘▝▀▖▌▞▛▗▚▐▜▄▙▟█"
PROGRAM = "target/debug/rumormill"
BACKGROUND, FOREGROUND = (24, 24, 32), (214, 218, 230)
# What the dashboard asks the terminal, and the answers for which it chooses its dark palette.
ANSWERS = {b"\x1b]10;?": b"\x1b]10;rgb:d6/da/e6\x07", b"\x1b]11;?": b"\x1b]11;rgb:18/18/20\x07", b"\x1b[c": b"\x1b[?62c"}
# How long the cluster runs before the film begins, so that its bandwidth chart is full.
WARM_UP_SECONDS = 60
# With a delay, messages take both ways around the ring. A long chain gives a new node something to share out among its peers, and a low
# hash rate makes it quick to mine.
DEMO_SETTINGS = ["links.latency=30ms", "chain.blocks=800", "chain.nodes=n0..n7", "nodes.mining.tries_per_second=20"]


def install():
    """Installs missing packages."""
    print("installing", *PACKAGES)
    sudo = [] if os.getuid() == 0 else ["sudo"]
    subprocess.run([*sudo, "apt-get", "install", "-y", "-qq", "--no-install-recommends", *PACKAGES], check=True)


try:
    if not shutil.which("gifsicle"):
        raise ImportError("gifsicle is missing")
    from PIL import Image, ImageDraw, ImageFont
    import pyte
except ImportError:
    if "INSTALLED" in os.environ:
        raise
    install()
    # Another Python interpreter does not find Debian's packages.
    os.execve("/usr/bin/python3", ["/usr/bin/python3", *sys.argv], {**os.environ, "INSTALLED": "1"})


class Terminal:
    """A program on a pseudo-terminal."""

    def __init__(self, command, columns=COLUMNS, rows=ROWS, **environment):
        self.screen = pyte.Screen(columns, rows)
        self.stream = pyte.ByteStream(self.screen)
        self.process, self.file = pty.fork()
        if self.process == 0:
            os.environ.update(TERM="xterm-256color", COLORTERM="truecolor", LC_ALL="C.UTF-8", **environment)
            os.execvp(command[0], command)
        fcntl.ioctl(self.file, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def run(self, seconds):
        """Processes the output for some time."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            if select.select([self.file], [], [], left)[0]:
                try:
                    output = os.read(self.file, 65536)
                except OSError:  # The program has ended.
                    return
                os.write(self.file, b"".join(answer for question, answer in ANSWERS.items() if question in output))
                self.stream.feed(output)

    def wait_for(self, text, seconds=300):
        """Processes the output until the screen has a text."""
        end = time.monotonic() + seconds
        while not any(text in line for line in self.screen.display):
            if time.monotonic() > end:
                sys.exit(f"the dashboard does not show {text!r}:\n" + "\n".join(self.screen.display))
            self.run(0.2)
        # The rest of the frame.
        self.run(0.05)

    def quit(self):
        self.press("q")
        self.run(2)
        os.waitpid(self.process, 0)

    def press(self, keys):
        os.write(self.file, keys.encode())


class Painter:
    """Draws screens as images."""

    def __init__(self):
        self.fonts = [ImageFont.truetype(FONT.format(style), FONT_SIZE) for style in ("", "-Bold")]
        self.width = round(self.fonts[0].getlength("x"))
        self.height = sum(self.fonts[0].getmetrics())
        self.cells = {}

    def cell(self, char):
        """The image of a character, which is drawn once."""
        key = (char.data, char.fg, char.bg, char.bold, char.reverse, char.underscore)
        if key not in self.cells:
            front = FOREGROUND if char.fg == "default" else tuple(bytes.fromhex(char.fg))
            back = BACKGROUND if char.bg == "default" else tuple(bytes.fromhex(char.bg))
            if char.reverse:
                front, back = back, front
            image = Image.new("RGB", (self.width, self.height), back)
            draw = ImageDraw.Draw(image)
            if 0x2800 <= ord(char.data[0]) < 0x2900:
                self.draw_braille(draw, ord(char.data[0]) - 0x2800, front)
            elif "▁" <= char.data <= "█":
                # The blocks of the font leave gaps in a chart.
                draw.rectangle([0, self.height * (ord("█") - ord(char.data)) // 8, self.width, self.height], front)
            elif char.data in QUADRANTS:
                self.draw_quadrants(draw, QUADRANTS.index(char.data), front)
            else:
                draw.text((0, 0), char.data, front, self.fonts[char.bold])
            if char.underscore:
                draw.line([(0, self.height - 2), (self.width, self.height - 2)], front)
            self.cells[key] = image
        return self.cells[key]

    def draw_quadrants(self, draw, bits, color):
        for bit in range(4):
            if bits >> bit & 1:
                x, y = bit % 2 * self.width // 2, bit // 2 * self.height // 2
                right, bottom = (bit % 2 + 1) * self.width // 2, (bit // 2 + 1) * self.height // 2
                draw.rectangle([x, y, right - 1, bottom - 1], color)

    def draw_braille(self, draw, dots, color):
        """Draws the dots, because the font has none."""
        for bit, (column, row) in enumerate([(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2), (0, 3), (1, 3)]):
            if dots >> bit & 1:
                x, y = (column + 0.5) * self.width / 2, (row + 0.5) * self.height / 4
                draw.rectangle([x - 1, y - 1, x, y], color)

    def draw(self, screen):
        image = Image.new("RGB", (screen.columns * self.width, screen.lines * self.height), BACKGROUND)
        for row in range(screen.lines):
            for column in range(screen.columns):
                char = screen.buffer[row][column]
                if char.data and (char.data != " " or char.reverse or char.bg != "default"):
                    image.paste(self.cell(char), (column * self.width, row * self.height))
        return image


def record_node(painter):
    """The three nodes of "Getting started", a practice peer, and their first payments."""
    def peer(port, name):
        command = [PROGRAM, "node", str(port), "127.0.0.1:8080", "--name", name, "--headless"]
        return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    terminal, peers = Terminal([PROGRAM, "node", "8080", "--name", "alice"]), []
    try:
        for port, name in [(8081, "bob"), (8082, "carol")]:
            terminal.run(4)
            peers.append(peer(port, name))
        terminal.run(30)
        terminal.press("A")
        terminal.run(25)
        terminal.press(":pay bob 12.50\r")
        terminal.wait_for("Pay 12.50 to bob")
        terminal.press("\r")
        terminal.run(12)
        painter.draw(terminal.screen).save("docs/guide/node.png", optimize=True)
        terminal.press("9T")
        terminal.run(12)
        terminal.press(":pay carol 3\r")
        terminal.wait_for("Pay 3.00 to carol")
        terminal.press("\r")
        terminal.run(8)
        terminal.wait_for("sent by you")
        painter.draw(terminal.screen).save("docs/guide/payments.png", optimize=True)
    finally:
        terminal.quit()
        for process in peers:
            process.terminate()
            process.wait()


def record_rumor(painter: Painter) -> None:
    """The two nodes of the README, side by side. They have a short conversation."""
    columns, rows = 80, 30
    terminals = [Terminal([PROGRAM, "node", "8080"], columns, rows)]

    def run(seconds: int) -> None:
        for _ in range(seconds * 5):
            for terminal in terminals:
                terminal.run(0.2 / len(terminals))

    try:
        run(5)
        terminals.append(Terminal([PROGRAM, "node", "8081", "127.0.0.1:8080"], columns, rows))
        run(60)
        rumors = ["is anyone out there?", "loud and clear", "shall we fork the chain?", "you go offline first"]
        for terminal, rumor in zip(terminals * 2, rumors):
            terminal.press(f"M{rumor}\r\x1b")
            run(4)

        left, right = (painter.draw(terminal.screen) for terminal in terminals)
        both = Image.new("RGB", (left.width + painter.width + right.width, left.height), FOREGROUND)
        both.paste(left)
        both.paste(right, (left.width + painter.width, 0))
        both.save("docs/guide/rumor.png", optimize=True)
    finally:
        for terminal in terminals:
            terminal.quit()


def record_watch(painter):
    """Carol is killed and restarted, bob is frozen, and alice bans a peer. Only then does somebody look."""
    token = "a token for this picture"

    def start(port, name, *more):
        peers = [] if port == 8080 else ["8080"]
        command = [PROGRAM, "node", str(port), *peers, "--name", name, "--tries", "500", "--headless", *more]
        environment = {**os.environ, "RUMORMILL_RPC_TOKEN": token}
        return subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def call(method, **parameters):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}).encode()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request("http://127.0.0.1:9080", body, headers)) as answer:
            return json.load(answer)["result"]

    nodes = [start(8080, "alice", "--traffic", "1"), start(8081, "bob"), start(8082, "carol"), start(8083, "mallory", "--no-rpc")]
    try:
        time.sleep(70)
        nodes[2].kill()
        nodes[2].wait()
        time.sleep(40)
        nodes[2] = start(8082, "carol")
        time.sleep(70)
        nodes[1].send_signal(signal.SIGSTOP)
        time.sleep(20)
        nodes[1].send_signal(signal.SIGCONT)
        time.sleep(40)
        call("net_ban", peer=next(peer["id"] for peer in call("net_peers") if peer["label"] == "mallory"), seconds=600)
        terminal = Terminal([PROGRAM, "watch"])
        terminal.run(25)
        painter.draw(terminal.screen).save("docs/guide/watch.png", optimize=True)
        terminal.quit()
    finally:
        for process in nodes:
            process.kill()
            process.wait()


def record_peers(painter):
    """Alice with twelve peers: dave floods her, judy has paused its download, and karl is killed."""
    token = "a token for this picture"
    names = ["bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "karl", "lena", "mia"]
    node = [PROGRAM, "node", "--ephemeral", "--fixed-peers"]

    def start(port, name, *more):
        command = [*node, str(port), *more, "--name", name, "--headless"]
        environment = {**os.environ, "RUMORMILL_RPC_TOKEN": token}
        return subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def call(port, method, times=1, **parameters):
        body = json.dumps([{"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}] * times).encode()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(f"http://127.0.0.1:{port + 1000}", body, headers)) as answer:
            return json.load(answer)[0]["result"]

    terminal = Terminal([*node, "8080", "--name", "alice", "--tries", "500", "--no-rpc"], columns=130, rows=40)
    peers = {}
    try:
        for port, name in enumerate(names, 8081):
            terminal.run(1)
            peers[name] = start(port, name, "8080", *(["--tries", "500", "--traffic", "0.4"] if port < 8084 else ["--no-mine"]))
        peers["judy"] = start(8092, "judy", "--no-mine")
        terminal.run(60)
        call(8092, "sync_pause")
        call(8092, "net_connect", address="127.0.0.1:8080")
        peers["karl"].kill()
        terminal.run(30)
        terminal.press("3gjj")
        alice = call(8083, "net_peers")[0]["id"]
        for _ in range(150):
            call(8083, "net_send", 100, peer=alice, protocol="chat", kind="hello", data="hello")
            terminal.run(0.1)
        painter.draw(terminal.screen).save("docs/guide/peers.png", optimize=True)
    finally:
        terminal.quit()
        for process in peers.values():
            process.kill()
            process.wait()


def record_messages(painter):
    """The two nodes of the README: the second one joins late, and shows how it got its blocks."""
    node = [PROGRAM, "node"]
    first = subprocess.Popen([*node, "8080", "--headless"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        time.sleep(45)
        terminal = Terminal([*node, "8081", "127.0.0.1:8080"], columns=130)
        terminal.run(12)
        terminal.press("\r")
        terminal.wait_for("Messages with")
        terminal.run(1)
        terminal.press("g")
        terminal.run(0.5)
        terminal.press("j")
        terminal.run(1)
        painter.draw(terminal.screen).save("docs/guide/messages.png", optimize=True)
        terminal.quit()
    finally:
        first.terminate()
        first.wait()


def record_menu(painter: Painter) -> None:
    """The default cluster, with the menu of a node on the entry that makes it spam."""
    terminal = Terminal([PROGRAM, "cluster"])
    terminal.run(30)
    terminal.press("jjjf")
    while not any("floods them" in line for line in terminal.screen.display):
        terminal.press("j")
        terminal.run(0.3)
    painter.draw(terminal.screen).save("docs/guide/menu.png", optimize=True)
    terminal.press("f")
    terminal.quit()


def record_double_spend(painter):
    terminal = Terminal([PROGRAM, "cluster", "double-spend"])
    for note in ("hands over its goods", "already mined a secret"):
        terminal.wait_for(note)
        # A key that comes together with a slide doesn't dismiss it.
        terminal.run(1)
        terminal.press(" ")
    terminal.wait_for("looks safe")
    terminal.run(2.5)
    painter.draw(terminal.screen).save("docs/guide/double-spend.png", optimize=True)
    terminal.quit()


def record_sequence(painter):
    """The first bug of the Raft example, found and shrunk with the commands of the guide."""
    program, protocol = os.path.abspath(PROGRAM), ["--protocol", "python3 raft.py"]
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([program, "protocol", "new", "raft", "--from", "raft"], cwd=folder, check=True)
        subprocess.run([program, "cluster", "chaos", *protocol, "--seeds", "1..200", "--set", "params.bug=1", "--set", "nodes.count=3", "--shrink"], cwd=folder)
        terminal = Terminal(["env", "-C", folder, program, "cluster", "chaos-shrunk.toml", *protocol], rows=42)
        terminal.wait_for("The run has failed")
        terminal.run(1)
        painter.draw(terminal.screen).save("docs/guide/sequence.png", optimize=True)
        terminal.quit()


def record_demo(painter):
    """Somebody plays with the default cluster: a rumor, a spammer, a split, and a new node with three peers. Waits are sped up."""
    frames = []
    terminal = Terminal([PROGRAM, "cluster", *(f"--set={setting}" for setting in DEMO_SETTINGS)])

    def film(seconds):
        start = time.monotonic()
        for frame in range(round(seconds * FRAMES_PER_SECOND)):
            # Drawing takes time too, and the run goes on.
            terminal.run(start + (frame + 1) / FRAMES_PER_SECOND - time.monotonic())
            frames.append(painter.draw(terminal.screen))

    def film_until(text, speed=1):
        for _ in range(30 * FRAMES_PER_SECOND):
            if any(text in line for line in terminal.screen.display):
                return
            terminal.run((speed - 1) / FRAMES_PER_SECOND)
            film(1 / FRAMES_PER_SECOND)
        sys.exit(f"the dashboard does not show {text!r}:\n" + "\n".join(terminal.screen.display))

    def type_in(command):
        for word in command.split():
            terminal.press(word + " ")
            film(0.2)
        film(0.4)
        terminal.press("\r")

    terminal.run(WARM_UP_SECONDS)
    film(1)
    terminal.press("Mhello, everyone\r")
    film(5)

    terminal.press("jjjf")
    film(0.4)
    while not any("floods them" in line for line in terminal.screen.display):
        terminal.press("j")
        terminal.run(0.15)
    film(1.4)
    terminal.press("\r")
    film(0.6)
    terminal.press("\r")
    film_until("banned n3", speed=3)
    film(2)
    terminal.press("u")
    film(1.2)

    type_in(":partition n0..n3")
    film_until("fork since", speed=3)
    film(2)
    terminal.press("u")
    film_until("agree", speed=3)
    film(1.2)

    # The new node links to the two marked nodes and the selected one.
    terminal.press("gjvjjvjjj")
    film(0.8)
    terminal.press("A")
    film(2)
    terminal.press("5")
    film_until("agree")
    film(2)
    terminal.quit()
    # One palette for all frames, so that unchanged cells are equal.
    cells = list(painter.cells.values())
    sample = Image.new("RGB", (painter.width * (len(cells) + 1), painter.height), BACKGROUND)
    for position, cell in enumerate(cells):
        sample.paste(cell, (position * painter.width, 0))
    palette = sample.quantize(255, Image.Quantize.MAXCOVERAGE)
    frames = [frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames]
    frames[0].save("demo.gif", save_all=True, append_images=frames[1:], duration=1000 // FRAMES_PER_SECOND, loop=0)
    subprocess.run(["gifsicle", "-O3", "--batch", "demo.gif"], check=True)
    size = os.path.getsize("demo.gif")
    print(f"demo.gif: {len(frames)} frames, {size} bytes")
    if size > MAX_BYTES:
        sys.exit(f"demo.gif is larger than {MAX_BYTES} bytes: lower FRAMES_PER_SECOND")


def main():
    subprocess.run(["cargo", "build", "--locked"], check=True)
    os.environ.pop("NO_COLOR", None)
    for record in (record_demo, record_double_spend, record_rumor, record_node, record_peers, record_messages, record_menu, record_watch, record_sequence):
        with tempfile.TemporaryDirectory() as home:
            # Neither the user's configuration nor their nodes take part, nor those of another picture.
            os.environ.update(XDG_CONFIG_HOME=home, XDG_DATA_HOME=home, XDG_STATE_HOME=home, XDG_RUNTIME_DIR=home)
            record(Painter())


if __name__ == "__main__":
    main()
