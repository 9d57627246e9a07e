/**
 * The spread of a block as a tree: the miner in the middle, and around it the nodes that got the block from it, and so on. Everything follows
 * from the measured arrivals. Without animation, the picture shows the whole spread.
 */
function spread([block], { figures }) {
  if (!block) return [element("p", {}, "No block without a competitor reached all nodes.")];
  const nodes = new Map();
  let hops = 1;
  for (const [node, after, from] of block.arrivals) {
    const sender = nodes.get(from);
    // The sender of a copy may be unknown. Such a node has no line.
    const inner = sender ?? nodes.values().next().value;
    const entry = { node, after, from, sender, inner, hops: inner ? inner.hops + 1 : 0, leaves: 0 };
    hops = Math.max(hops, entry.hops);
    nodes.set(node, entry);
  }
  const entries = [...nodes.values()];
  for (const entry of entries.toReversed()) {
    entry.leaves ||= 1;
    if (entry.inner) entry.inner.leaves += entry.leaves;
  }
  const hasNames = entries.length <= 40;
  const room = Math.min(content.clientWidth - 34, 640) / 2 - 30;
  // The first ring is wider, since it can have as many nodes as the others.
  const extra = 0.6;
  const ring = Math.min(room / (hops + extra), Math.max(70, 4 * entries.length));
  const radius = hasNames ? 12 : entries.length <= 200 ? 5 : 2.5;
  for (const entry of entries) {
    // Each node has a share of the circle for the nodes behind it.
    const [start, share] = entry.inner ? [entry.inner.next, entry.inner.share * entry.leaves / entry.inner.leaves] : [-Math.PI, 2 * Math.PI];
    if (entry.inner) entry.inner.next += share;
    Object.assign(entry, { next: start, share });
    const angle = start + share / 2;
    const distance = entry.inner ? (entry.hops + extra) * ring : 0;
    entry.x = distance * Math.cos(angle);
    entry.y = distance * Math.sin(angle);
  }
  const range = (key) => [Math.min(...entries.map((entry) => entry[key])), Math.max(...entries.map((entry) => entry[key]))];
  const [[left, right], [top, bottom]] = [range("x"), range("y")];
  const width = right - left + 60;
  const miner = entries[0];
  const name = `block ${block.height}`;
  const took = millis(block.took_us / 1000);
  const svg = element("svg", {
    viewBox: `${left - 30} ${top - 30} ${width} ${bottom - top + 60}`, style: `flex:0 1 ${width}px`, class: "spread", role: "img",
    "aria-label": `The path of ${name} from ${nodeName(miner.node)} to ${entries.length - 1} other nodes. The table has each hop.`,
  });
  for (const entry of entries) {
    if (!entry.sender) continue;
    const { x, y } = entry.sender;
    svg.append(element("line", { class: "way", x1: x, y1: y, x2: entry.x, y2: entry.y }));
    entry.line = element("line", { class: "hop", x1: x, y1: y, "stroke-width": hasNames ? 3 : 1 });
    svg.append(entry.line);
  }
  for (const entry of entries) {
    entry.dot = element("circle", { cx: entry.x, cy: entry.y, r: entry === miner ? radius + 3 : radius },
      element("title", {}, `${nodeName(entry.node)}: ${entry === miner ? "mined it" : `${millis(entry.after / 1000)}, from ${sender(entry)}`}`));
    svg.append(entry.dot);
    // A name that is too long for its circle goes below it.
    const isLong = nodeName(entry.node).length > 3;
    const place = isLong ? { class: "outside", y: entry.y + radius + 16 } : { y: entry.y + 4 };
    if (hasNames) svg.append(element("text", { x: entry.x, ...place }, nodeName(entry.node)));
    if (entries.length <= 12 && ring > 60) {
      const y = entry.y + (entry.sender?.y < entry.y - 1 ? 26 : -18);
      svg.append(element("text", { x: entry.x, y, class: "time" }, entry === miner ? "mined" : millis(entry.after / 1000)));
    }
  }
  const output = element("output", { "aria-live": "off" });
  const slider = element("input", { type: "range", min: 0, max: block.took_us, step: "any", "aria-label": `Time since ${name} was mined` });

  /** Shows the moment this many microseconds after the block was mined. */
  const show = (now) => {
    let reached = 0;
    for (const { after, sender, x, y, dot, line } of entries) {
      reached += after <= now;
      dot.setAttribute("class", after <= now ? "reached" : "waiting");
      if (!line) continue;
      // A node relays a block as soon as it has it.
      const way = after <= now ? 1 : Math.max(0, (now - sender.after) / (after - sender.after));
      line.setAttribute("x2", sender.x + (x - sender.x) * way);
      line.setAttribute("y2", sender.y + (y - sender.y) * way);
    }
    slider.value = now;
    output.textContent = `${millis(now / 1000)}: ${round(reached)} of ${round(entries.length)} nodes have it`;
    slider.setAttribute("aria-valuetext", output.textContent);
  };

  // Up to six seconds on the screen, with a round factor.
  const exact = 6e6 / Math.max(block.took_us, 1);
  const power = 10 ** Math.floor(Math.log10(exact));
  const slower = [1, 2, 5, 10].findLast((factor) => factor * power <= exact * 1.01) * power;
  const speed = slower > 1 ? `${round(slower)} times slower than real` : slower < 1 ? `${round(1 / slower)} times faster than real` : "at real speed";
  const button = element("button", { type: "button" });
  let frame = 0;
  const stop = () => {
    cancelAnimationFrame(frame);
    frame = 0;
    button.textContent = `▶ Play, ${speed}`;
  };
  button.addEventListener("click", () => {
    if (frame) return stop();
    const from = +slider.value < block.took_us ? +slider.value : 0;
    const start = performance.now();
    button.textContent = `‖ Pause, ${speed}`;
    const step = (time) => {
      const now = from + Math.max(time - start, 0) * 1000 / slower;
      show(Math.min(now, block.took_us));
      if (now < block.took_us) frame = requestAnimationFrame(step);
      else stop();
    };
    frame = requestAnimationFrame(step);
  });
  slider.addEventListener("input", () => {
    stop();
    show(+slider.value);
  });
  addEventListener("beforeprint", () => {
    stop();
    show(block.took_us);
  });
  stop();
  show(block.took_us);

  const omitted = block.nodes > entries.length ? ` The picture has the first ${round(entries.length)} of them.` : "";
  const median = qualified(millis(block.median_us / 1000), figures.lower_bounds.includes("blocks_all_us"), figures.blocks.all_share);
  const rank = (figures.blocks.all_share ?? 1) < nearlyAll ? "Other blocks are overdue" : "It is a typical block";
  const about = `Block ${block.height} (${block.id}), mined by ${nodeName(miner.node)} at ${moment(block.at_ms)}, reached all ${round(block.nodes)} running nodes in ` +
    `${took}. ${rank}: the median is ${median}.${omitted}`;
  const hopTable = element("details", hasNames ? { open: "" } : {}, element("summary", {}, "Who got it from whom"),
    grid(["Node", "From", "After", "Hops"], entries.map((entry) => entry === miner
      ? [nodeName(entry.node), "mined it", "–", "0"] : [nodeName(entry.node), sender(entry), millis(entry.after / 1000), String(entry.hops)])));
  return [element("p", {}, about), element("div", { class: "controls" }, button, slider, output), element("div", { class: "beside-table" }, svg, hopTable)];
}

const sender = ({ from }) => from === null ? "an unknown node" : nodeName(from);
