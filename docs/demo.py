#!/usr/bin/env python3
"""Records demo.gif and docs/chain.png: a payment is confirmed, a cluster splits, two branches grow, and one of them is dropped when it heals.

Run it in the repository after a change of the dashboard: python3 docs/demo.py
It needs cargo, and on Debian and Ubuntu it installs what else is missing. The run has a fixed seed and repeats, but the
moment of the typed payment changes the blocks after it.
"""
import fcntl
import os
import pty
import select
import shutil
import struct
import subprocess
import sys
import termios
import time

PACKAGES = ["python3-pil", "python3-pyte", "fonts-dejavu-core", "gifsicle"]
COLUMNS, ROWS = 120, 36
FRAMES_PER_SECOND = 5
MAX_BYTES = 2_000_000
FONT = "/usr/share/fonts/truetype/dejavu/DejaVuSansMono{}.ttf"
FONT_SIZE = 15
BACKGROUND, FOREGROUND = (24, 24, 32), (214, 218, 230)
# The first nine colors of the terminal.
COLORS = [
    (68, 70, 84), (240, 110, 130), (130, 210, 130), (230, 200, 130), (120, 160, 250), (240, 150, 220), (110, 210, 220),
    (200, 204, 216), (104, 108, 128),
]  # fmt: skip
# What the user types, and the seconds until the next keys. The preset tells its story and pauses twice, until P.
SCRIPT = [
    ("", 4),
    (":pay n7 12.50\r", 5),
    ("+", 3),
    ("P+", 7),
    ("--P", 6),
]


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
            os.environ.update(TERM="xterm-256color", LC_ALL="C.UTF-8", **environment)
            os.execvp(command[0], command)
        fcntl.ioctl(self.file, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def run(self, seconds):
        """Processes the output for some time."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            if select.select([self.file], [], [], left)[0]:
                try:
                    self.stream.feed(os.read(self.file, 65536))
                except OSError:  # The program has ended.
                    return

    def press(self, keys):
        os.write(self.file, keys.encode())


class Painter:
    """Draws screens as images."""

    def __init__(self):
        self.fonts = [ImageFont.truetype(FONT.format(style), FONT_SIZE) for style in ("", "-Bold")]
        self.width = round(self.fonts[0].getlength("x"))
        self.height = sum(self.fonts[0].getmetrics())
        self.cells = {}
        # The screen has the colors of the terminal as hexadecimal numbers.
        self.colors = dict(zip(pyte.graphics.FG_BG_256, COLORS))

    def cell(self, char):
        """The image of a character, which is drawn once."""
        key = (char.data, char.fg, char.bold, char.reverse, char.underscore)
        if key not in self.cells:
            front, back = self.colors.get(char.fg, FOREGROUND), BACKGROUND
            if char.reverse:
                front, back = back, front
            image = Image.new("RGB", (self.width, self.height), back)
            draw = ImageDraw.Draw(image)
            if 0x2800 <= ord(char.data[0]) < 0x2900:
                self.draw_braille(draw, ord(char.data[0]) - 0x2800, front)
            else:
                draw.text((0, 0), char.data, front, self.fonts[char.bold])
            if char.underscore:
                draw.line([(0, self.height - 2), (self.width, self.height - 2)], front)
            self.cells[key] = image
        return self.cells[key]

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
                if char.data and (char.data != " " or char.reverse):
                    image.paste(self.cell(char), (column * self.width, row * self.height))
        return image


def main():
    subprocess.run(["cargo", "build", "--release", "--locked"], check=True)
    painter, frames = Painter(), []
    terminal = Terminal(["target/release/rumormill", "cluster", "partition-heal", "--speed", "2x"], XDG_CONFIG_HOME="/nonexistent")
    # The first frame already shows blocks.
    terminal.run(3)
    for keys, seconds in SCRIPT:
        for key in keys:
            terminal.press(key)
            terminal.run(0.08)
        start = time.monotonic()
        for frame in range(seconds * FRAMES_PER_SECOND):
            # Drawing takes time too, and the run goes on.
            terminal.run(start + (frame + 1) / FRAMES_PER_SECOND - time.monotonic())
            frames.append(painter.draw(terminal.screen))
    terminal.press("6")
    terminal.run(1)
    painter.draw(terminal.screen).save("docs/chain.png", optimize=True)
    terminal.press("q")
    # One palette for all frames, so that unchanged cells are equal: each color, and its mixtures with the background.
    steps = 4
    colors = [
        back + (front - back) * step // steps
        for color in [FOREGROUND, *COLORS]
        for step in range(1, steps + 1)
        for back, front in zip(BACKGROUND, color)
    ]
    palette = Image.new("P", (1, 1))
    palette.putpalette([*BACKGROUND, *colors])
    frames = [frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames]
    frames[0].save("demo.gif", save_all=True, append_images=frames[1:], duration=1000 // FRAMES_PER_SECOND, loop=0)
    subprocess.run(["gifsicle", "-O3", "--batch", "demo.gif"], check=True)
    size = os.path.getsize("demo.gif")
    print(f"demo.gif: {len(frames)} frames, {size} bytes")
    if size > MAX_BYTES:
        sys.exit(f"demo.gif is larger than {MAX_BYTES} bytes: shorten SCRIPT")


if __name__ == "__main__":
    main()
