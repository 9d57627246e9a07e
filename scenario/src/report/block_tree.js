/** The block tree from top to bottom: the main chain on the left, and other branches beside it. */
function blockTree(list) {
  const [first] = list;
  if (!first) return [element("p", {}, "No block was mined.")];
  if (list.length === 1 && first.lost === 0) {
    return [element("p", {}, `All ${round(first.last - first.first + 1)} blocks are on one chain. No branch lost.`)];
  }
  const rows = list.map((row) => ({ ...row }));
  const blocks = rows.filter((row) => row.id);

  // The lane of a block: 0 for the main chain. A branch keeps its lane, and others can use it afterwards.
  const byId = new Map(blocks.map((block) => [`${block.height} ${block.id}`, block]));
  const branches = [];
  for (const block of blocks) {
    block.before = byId.get(`${block.height - 1} ${block.parent}`);
    if (block.place === "main") continue;
    const continues = block.before?.branch && !block.before.isContinued;
    if (continues) block.before.isContinued = true;
    else branches.push({ first: block.height });
    block.branch = continues ? block.before.branch : branches.at(-1);
    block.branch.last = block.height;
  }
  const ends = [Infinity];
  for (const branch of branches) {
    const free = ends.findIndex((last) => last < branch.first);
    branch.lane = free < 0 ? ends.length : free;
    ends[branch.lane] = branch.last;
  }

  const [rowHeight, laneWidth, left] = [34, 124, 64];
  const lines = element("svg", { class: "lines", "aria-hidden": "true" });
  const body = element("tbody");
  const lane = (block) => block.branch?.lane ?? 0;
  const x = (block) => left + lane(block) * laneWidth + 14;
  let count = 0;
  let line;
  let height = null;
  for (const row of rows) {
    if (!row.id) {
      const beside = row.lost === null ? ", and their branches" : row.lost > 0 ? `, and ${round(row.lost)} on other branches` : "";
      const text = row.first === row.last ? `Block ${row.first} is left out` : `Blocks ${row.first} to ${row.last} are left out`;
      body.append(element("tr", { class: "gap" }, element("td", { colspan: ends.length + 1 }, text + beside)));
      count++;
      continue;
    }
    if (row.height !== height) {
      height = row.height;
      line = element("tr", {}, element("th", { scope: "row" }, String(height)), ...ends.map(() => element("td")));
      body.append(line);
      count++;
    }
    row.y = (count + 0.5) * rowHeight;
    line.children[lane(row) + 1].append(
      element("span", { class: `block ${row.place}`, title: row.id }, element("b", {}, nodeName(row.miner)), ` ${moment(row.at_ms)}`));
    if (!row.before && count === 1) continue;
    const from = row.before ? { x: x(row.before), y: row.before.y } : { x: x(row), y: row.y - rowHeight };
    const path = `M${from.x} ${from.y}C${from.x} ${from.y + rowHeight / 2} ${x(row)} ${row.y - rowHeight / 2} ${x(row)} ${row.y}`;
    lines.append(element("path", { d: path, class: row.before ? "" : "gap" }));
  }
  const titles = ["Height", "Main chain", ...ends.slice(1).map((_, index) => `Branch ${index + 1}`)];
  const table = element("table", { class: "tree", style: `width:${left + ends.length * laneWidth}px` },
    element("thead", {}, element("tr", {}, ...titles.map((title) => element("th", { scope: "col" }, title)))), body);
  const has = (name) => blocks.some(({ place }) => place === name);
  const about = [
    ...(has("lost") ? ["Dashed blocks lost: they are not on the main chain."] : []),
    ...(has("open") ? ["At the end, some nodes were still on a branch that is not dashed."] : []),
  ];
  return [...about.map((text) => element("p", {}, text)),
    element("div", { class: "scroll", tabindex: 0, role: "group", "aria-label": "Block tree" }, element("div", { class: "forest" }, lines, table))];
}
