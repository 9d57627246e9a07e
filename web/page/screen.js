// Draws the cells of the dashboard on a canvas.
import { layOut } from "./grid.js";

const FAMILY = 'ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace';

// The sixteen colors of a terminal, after the color of the text.
const PALETTES = {
  dark: ["#d7dce2", "#12161c", "#f0707a", "#8ccf7e", "#e5c76b", "#7aa8f0", "#d39be8", "#62c5cf", "#b8bec6",
    "#727c89", "#ff8f98", "#a9e59b", "#f4dc8c", "#9cc1ff", "#e6b8f7", "#86dfe8", "#ffffff"],
  light: ["#1c2026", "#000000", "#c0272d", "#1d7a2c", "#8a6100", "#1c56c0", "#8b2fa8", "#0b7285", "#6a727c",
    "#8b939d", "#d83a40", "#2a9440", "#a87a10", "#3470e0", "#a84cc6", "#168aa0", "#ffffff"],
};
const BACKGROUNDS = { dark: "#12161c", light: "#ffffff" };
// Bits of a style.
const [BOLD, DIM, ITALIC, UNDERLINED, REVERSED, HIDDEN, CROSSED] = [1, 2, 4, 8, 64, 128, 256];

export class Screen {
  constructor(canvas) {
    this.canvas = canvas;
    this.context = canvas.getContext("2d", { alpha: false });
    this.theme = matchMedia("(prefers-color-scheme: light)").matches ? "light" : "dark";
  }

  // Fits the canvas into its place. Returns its columns and rows, and a number for cells of this size.
  fit(width, height, isOnStage) {
    const scale = devicePixelRatio || 1;
    Object.assign(this, layOut(width * scale, height * scale, scale, isOnStage));
    this.baseline = Math.round(this.cell[1] * 0.78);
    this.canvas.width = this.columns * this.cell[0];
    this.canvas.height = this.rows * this.cell[1];
    this.canvas.style.width = `${this.canvas.width / scale}px`;
    this.canvas.style.height = `${this.canvas.height / scale}px`;
    this.context.fillStyle = BACKGROUNDS[this.theme];
    this.context.fillRect(0, 0, this.canvas.width, this.canvas.height);
    this.version = (this.version ?? 0) + 1;
    this.size = [this.columns, this.rows, this.version];
    return this.size;
  }

  // Each cell has four numbers: position, foreground, background and style. Those for another size come too late.
  draw(cells, { symbols, version }) {
    if (version !== this.version) return;
    const texts = symbols.split("\n");
    for (let index = 0; index < cells.length; index += 4) {
      const column = cells[index] % this.columns;
      const row = Math.floor(cells[index] / this.columns);
      this.drawCell(column, row, texts[index / 4], cells[index + 1], cells[index + 2], cells[index + 3]);
    }
  }

  drawCell(column, row, text, foreground, background, style) {
    const [width, height] = this.cell;
    const [x, y, context] = [column * width, row * height, this.context];
    let [front, back] = [this.color(foreground, PALETTES[this.theme][0]), this.color(background, BACKGROUNDS[this.theme])];
    if (style & REVERSED) [front, back] = [back, front];
    context.fillStyle = back;
    context.fillRect(x, y, width, height);
    if (text === " " && !(style & UNDERLINED) || style & HIDDEN) return;
    context.fillStyle = front;
    context.globalAlpha = style & DIM ? 0.65 : 1;
    if (!this.drawShape(text, x, y)) {
      context.font = `${style & ITALIC ? "italic " : ""}${style & BOLD ? "bold " : ""}${this.font}px ${FAMILY}`;
      this.drawText(text, x, y);
    }
    const line = Math.max(1, Math.round(height / 18));
    if (style & UNDERLINED) context.fillRect(x, y + height - line, width, line);
    if (style & CROSSED) context.fillRect(x, y + Math.round(height / 2), width, line);
    context.globalAlpha = 1;
  }

  // Symbols can be wider than their cell, and would leave specks beside it.
  drawText(text, x, y) {
    const isSymbol = text >= "\u2000" && text < "\u2e80";
    if (isSymbol) {
      this.context.save();
      this.context.beginPath();
      this.context.rect(x, y, ...this.cell);
      this.context.clip();
    }
    this.context.fillText(text, x, y + this.baseline);
    if (isSymbol) this.context.restore();
  }

  // Draws bars and frames without the font, whose glyphs leave gaps. Returns false for other symbols.
  drawShape(text, x, y) {
    const [width, height] = this.cell;
    const code = text.codePointAt(0);
    const fill = (left, top, right, bottom) => {
      const [from, to] = [Math.round(left * width), Math.round(right * width)];
      const [above, below] = [Math.round(top * height), Math.round(bottom * height)];
      this.context.fillRect(x + from, y + above, Math.max(1, to - from), Math.max(1, below - above));
    };
    if (code >= 0x2581 && code <= 0x2588) fill(0, 1 - (code - 0x2580) / 8, 1, 1);
    else if (code >= 0x2589 && code <= 0x258f) fill(0, 0, 1 - (code - 0x2588) / 8, 1);
    else if (code === 0x2580) fill(0, 0, 1, 0.5);
    else if (QUADRANTS[text]) for (const [left, top] of QUADRANTS[text]) fill(left / 2, top / 2, (left + 1) / 2, (top + 1) / 2);
    else if (code >= 0x2800 && code <= 0x28ff) this.drawDots(code - 0x2800, x, y);
    else if (CORNERS[text]) this.drawCorner(CORNERS[text], x, y);
    else return this.drawLines(LINES[text], x, y);
    return true;
  }

  // Links and curves are made of braille. A font's dots are faint, and unevenly spaced between cells.
  drawDots(bits, x, y) {
    const [width, height] = this.cell;
    const side = Math.max(1, Math.round(width * 0.3));
    for (const [bit, [column, row]] of BRAILLE.entries()) {
      const left = Math.round(((column + 0.5) * width) / 2 - side / 2);
      const top = Math.round(((row + 0.5) * height) / 4 - side / 2);
      if (bits & (1 << bit)) this.context.fillRect(x + left, y + top, side, side);
    }
  }

  // A line from the middle of the left or right side, around the center, to the middle of the top or the bottom.
  drawCorner([across, down], x, y) {
    const [width, height] = this.cell;
    const { context } = this;
    const line = Math.max(1, Math.round(height / 18));
    const [middle, center] = [x + Math.floor((width - line) / 2) + line / 2, y + Math.floor((height - line) / 2) + line / 2];
    context.strokeStyle = context.fillStyle;
    context.lineWidth = line;
    context.beginPath();
    context.moveTo(x + across * width, center);
    context.arcTo(middle, center, middle, y + down * height, (width - line) / 2 - 1);
    context.lineTo(middle, y + down * height);
    context.stroke();
  }

  // Lines from the center to the left, the top, the right and the bottom.
  drawLines(sides, x, y) {
    if (!sides) return false;
    const [width, height] = this.cell;
    const line = Math.max(1, Math.round(height / 18));
    const [middle, center] = [Math.floor((width - line) / 2), Math.floor((height - line) / 2)];
    const { context } = this;
    if (sides.includes("l")) context.fillRect(x, y + center, middle + line, line);
    if (sides.includes("r")) context.fillRect(x + middle, y + center, width - middle, line);
    if (sides.includes("t")) context.fillRect(x + middle, y, line, center + line);
    if (sides.includes("b")) context.fillRect(x + middle, y + center, line, height - center);
    return true;
  }

  color(number, standard) {
    if (number === 0) return standard;
    if (number <= 16) return PALETTES[this.theme][number];
    if (number >= 0x1000000) return `#${(number & 0xffffff).toString(16).padStart(6, "0")}`;
    return indexed(number - 0x100, this.theme);
  }

  // The cell at a place of the page.
  cellAt(event) {
    const scale = devicePixelRatio || 1;
    const cell = (offset, size, count) => Math.min(count - 1, Math.max(0, Math.floor((offset * scale) / size)));
    return [cell(event.offsetX, this.cell[0], this.columns), cell(event.offsetY, this.cell[1], this.rows)];
  }
}

const LINES = {
  "─": "lr", "│": "tb", "┌": "rb", "┐": "lb", "└": "tr", "┘": "tl", "├": "trb", "┤": "ltb", "┬": "lrb", "┴": "ltr", "┼": "ltrb",
};
// The quarters of a cell that make up large digits, by column and row.
const [NW, NE, SW, SE] = [[0, 0], [1, 0], [0, 1], [1, 1]];
const QUADRANTS = {
  "▘": [NW], "▝": [NE], "▖": [SW], "▗": [SE], "▐": [NE, SE], "▚": [NW, SE], "▞": [NE, SW],
  "▛": [NW, NE, SW], "▜": [NW, NE, SE], "▙": [NW, SW, SE], "▟": [NE, SW, SE],
};
// The column and the row of the dot for each bit.
const BRAILLE = [[0, 0], [0, 1], [0, 2], [1, 0], [1, 1], [1, 2], [0, 3], [1, 3]];
const CORNERS = { "╭": [1, 1], "╮": [0, 1], "╰": [1, 0], "╯": [0, 0] };

// A color of the palette with 256 entries: sixteen named ones, a cube, and grays.
function indexed(number, theme) {
  if (number < 16) return PALETTES[theme][number + 1];
  if (number >= 232) return `rgb(${Array(3).fill((number - 232) * 10 + 8).join()})`;
  const level = (value) => (value % 6 ? (value % 6) * 40 + 55 : 0);
  const cube = number - 16;
  return `rgb(${level(Math.floor(cube / 36))},${level(Math.floor(cube / 6))},${level(cube)})`;
}
