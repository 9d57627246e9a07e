// How large the cells of the dashboard are, and how many it gets

/** @typedef {{columns: number, rows: number}} Grid */

/** Of a monospaced character, as shares of the font size. */
const CELL = { width: 0.602, height: 1.2 };
/** Font sizes in CSS pixels. */
const FONT = { smallest: 8, readable: 12, usual: 15 };
/** With fewer, the dashboard leaves out its stage, its tabs and the results of commands. */
const FEWEST_COLUMNS = 60;
/** What a terminal of 80x24 has besides the note. Each slide is made to fit there. */
const SMALL = { columns: 80, rows: 21 };
/** A larger window enlarges the cells of these grids. Tables have a use for more cells than a stage has. */
const LARGE = { stage: { columns: 100, rows: 30 }, views: { columns: 130, rows: 40 } };

/**
 * The largest font with which a grid fits into an area.
 * @param {Grid} grid
 * @param {number} width
 * @param {number} height
 */
function fontFor({ columns, rows }, width, height) {
  return Math.min(width / columns / CELL.width, height / rows / CELL.height);
}

/**
 * The font, the cell and the grid for an area. Lengths are whole device pixels, so that lines meet.
 * An area that is too small for the smallest font gets a grid that is larger than itself, and scrolls.
 * @param {number} width
 * @param {number} height
 * @param {number} scale Device pixels in a CSS pixel.
 * @param {boolean} isOnStage
 */
export function layOut(width, height, scale, isOnStage) {
  const narrow = { columns: FEWEST_COLUMNS, rows: SMALL.rows };
  const size = Math.max(
    FONT.smallest * scale,
    Math.min(FONT.readable * scale, fontFor(narrow, width, height)),
    Math.min(FONT.usual * scale, fontFor(SMALL, width, height)),
    fontFor(isOnStage ? LARGE.stage : LARGE.views, width, height),
  );

  const cell = [Math.floor(size * CELL.width), Math.floor(size * CELL.height)].map((length) => Math.max(1, length));
  return {
    font: Math.min(size, (cell[0] + 0.5) / CELL.width),
    cell,
    columns: Math.max(narrow.columns, Math.floor(width / cell[0])),
    rows: Math.max(narrow.rows, Math.floor(height / cell[1])),
  };
}
