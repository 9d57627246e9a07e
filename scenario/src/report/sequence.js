/** @typedef {{ time: string, kind: string, nodes: string[], text: string, details: string[], deliveries?: string[] }} DiagramRow */

/**
 * A sequence diagram: a column for each node, and a row for each message or mark. A row opens with its details.
 * @param {DiagramRow[]} rows
 * @param {(name: string, attributes: object, ...children: (Element|string)[]) => Element} element
 * @param {(index: number) => string} color
 * @returns {Element[]}
 */
export function sequence(rows, element, color) {
  const mostColumns = 12;
  // Of many nodes, those of the failure come first, and then those that took part last.
  const claims = rows.filter((row) => row.kind === "evidence");
  const latest = new Set([...claims, ...rows.toReversed()].flatMap((row) => row.nodes));
  const names = [...latest].slice(0, mostColumns).sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
  /** @param {string} name @returns {number} The place of its line, in percent of the width. */
  const x = (name) => names.length === 1 ? 50 : 12 + (76 * names.indexOf(name)) / (names.length - 1);
  /** @param {string} name @returns {string} */
  const tint = (name) => `color:${color([0, 1, 3, 5][names.indexOf(name) % 4])}`;
  /** @param {string} name @param {string} style @param {...(Element|string)} children @returns {Element} */
  const span = (name, style, ...children) => element("span", { class: name, style }, ...children);

  /** @param {string} name @returns {string} Centers something on a line, as far as the edges allow. */
  const around = (name) => `left:${x(name)}%;translate:clamp(-${x(name)}cqw, -50%, ${100 - x(name)}cqw - 100%)`;

  /** @param {DiagramRow} row @returns {Element[]} */
  function parts({ kind, nodes: [first, ...others], text, deliveries }) {
    if (first === undefined) return [span(`across ${kind}-row`, "", kind === "failure" ? `✗ ${text}` : text)];
    const isMessage = ["message", "lost", "under-way", "late"].includes(kind);
    if (!isMessage) return [span(`chip ${kind}`, `${around(first)};${kind === "values" ? tint(first) : ""}`, text)];
    const ends = others.filter((name) => names.includes(name) && name !== first);
    if (ends.length === 0 || !names.includes(first)) {
      const own = names.includes(first) ? first : ends[0];
      return [span("chip report", around(own), `${first} → ${others.join(", ") || "all"}: ${text}`)];
    }
    const [from, to] = [Math.min, Math.max].map((end) => end(...[first, ...ends].map(x)));
    const heads = ends.map((name) => {
      const [side, symbol] = x(name) > x(first) ? ["-100%", "▶▷"] : ["0", "◀◁"];
      // Reports of earlier versions have one fate for all receivers.
      const fate = deliveries?.[others.indexOf(name)] ?? kind;
      const head = fate === "lost" ? "✗" : symbol[Number(fate === "under-way")];
      return span(`head ${fate}`, `left:${x(name)}%;translate:${side};${fate === "lost" ? "" : tint(first)}`, head);
    });
    const place = x(first) === to ? `right:${100 - to}%;max-width:${to}%` : `left:${x(first)}%;max-width:${100 - x(first)}%`;
    return [span(`arrow ${kind}`, `left:${from}%;width:${to - from}%;${tint(first)}`), span("label", place, text), ...heads];
  }

  /** @param {Element[]} children @returns {Element} */
  const lanes = (children) => span("lanes", "", ...names.map((name) => span("lifeline", `left:${x(name)}%`)), ...children);
  const shown = rows.filter((row) => row.nodes.length === 0 || row.nodes.some((name) => names.includes(name)));
  const list = element("div", { class: "rows", tabindex: 0, role: "group", "aria-label": "Sequence diagram" }, ...shown.map((row) =>
    element("details", {},
      element("summary", { "aria-label": `${row.time} ${row.nodes.join(" to ")}: ${row.text}` }, span("when", "", row.time), lanes(parts(row))),
      element("pre", {}, [row.text, ...row.details].join("\n")))));
  requestAnimationFrame(() => { list.scrollTop = list.scrollHeight; });
  const head = element("div", { class: "names" }, span("when", ""),
    span("lanes", "", ...names.map((name) => span("", `left:${x(name)}%;translate:-50%;${tint(name)}`, name))));
  return [element("div", { class: "scroll" }, element("div", { class: "sequence" }, head, list))];
}
