/** Headings and faults of the runs. If they are the same in all runs, there is one course without a name. */
const courses = (() => {
  const all = runs.map(({ name, report }, index) =>
    ({ name, color: color(index), headings: report.headings ?? [], faults: report.faults ?? null }));
  const content = ({ headings, faults }) => JSON.stringify([headings, faults]);
  const isSame = all.every((course) => content(course) === content(all[0]));
  return isSame ? [{ ...all[0], name: "", color: "var(--fault)" }] : all;
})();

/** A, B, … Z, AA */
const letter = (index) => (index < 26 ? "" : letter(Math.floor(index / 26) - 1)) + String.fromCharCode(65 + index % 26);

/** Shades the times of the faults in a chart, and marks the headings. Labels that would overlap are omitted, also those of other runs. */
function markCourse(svg, x, top, bottom, end) {
  const labels = [];
  const label = (at, y, text) => {
    const columns = 7 * text.length;
    const from = Math.min(x(at) + 2, x(end) + 12 - columns);
    if (labels.some((other) => other.y === y && from < other.to && other.from < from + columns + 6)) return;
    labels.push({ y, from, to: from + columns + 6, text });
  };
  for (const { name, color, headings, faults } of courses) {
    const prefix = name && `${name}: `;
    for (const { number, text, at_ms, end_ms } of faults ?? []) {
      const width = Math.max(x(Math.min(end_ms ?? end, end)) - x(at_ms), 1.5);
      svg.append(element("rect", { x: x(at_ms), y: top, width, height: bottom - top, fill: color, class: number ? "fault" : "moment" },
        element("title", {}, `${prefix}${text}`)));
      if (number) label(at_ms, top - 3, `#${number}`);
    }
    headings.forEach(({ at_ms, text }, index) => {
      svg.append(element("line", { x1: x(at_ms), x2: x(at_ms), y1: top - 26, y2: bottom, class: "heading" },
        element("title", {}, `${prefix}${text}`)));
      label(at_ms, top - 16, letter(index));
    });
  }
  // Over the lines.
  for (const { y, from, text } of labels) svg.append(element("text", { x: from, y, class: "mark" }, text));
}

/** What the marks in the charts mean. */
function courseLegend() {
  const has = (list) => courses.some((course) => course[list]?.length > 0);
  return [
    ...(has("faults") ? [element("span", {}, element("i", { class: "shade" }), "fault")] : []),
    ...(has("headings") ? [element("span", {}, "A, B: see “What happened”")] : []),
  ];
}

/** Shows names between backticks as code. */
const withCode = (text) => text.split("`").map((part, index) => index % 2 ? element("code", {}, part) : part);

/** The faults as a list, under the headings of the times in which they began. */
function showCourse() {
  const mostFaults = 200;
  const parts = courses.filter(({ headings, faults }) => faults || headings.length > 0).flatMap(({ name, headings, faults }) => {
    const rows = (from, to) => {
      const begun = (faults ?? []).filter(({ at_ms }) => from <= at_ms && at_ms < to);
      const more = begun.length > mostFaults ? [element("p", {}, `${begun.length - mostFaults} more faults are left out.`)] : [];
      return begun.length === 0 ? [] : [grid(["No.", "From", "To", "Fault"], begun.slice(0, mostFaults).map((fault) => [
        fault.number ? `#${fault.number}` : "–", moment(fault.at_ms),
        fault.end_ms === null ? "the end" : fault.number ? moment(fault.end_ms) : "–",
        fault.text + (fault.manual ? " (by the user)" : ""),
      ]), "faults"), ...more];
    };
    const first = headings[0]?.at_ms ?? Infinity;
    return [
      ...(name ? [element("h3", {}, name)] : []),
      ...(faults?.length === 0 && headings.length === 0 ? [element("p", {}, "No faults.")] : rows(-1, first)),
      ...headings.flatMap(({ at_ms, text }, index) => [
        element("p", { class: "note" },
          element("span", { class: "when" }, `${letter(index)}. ${moment(at_ms)}`), element("span", {}, ...withCode(text))),
        ...rows(at_ms, headings[index + 1]?.at_ms ?? Infinity)]),
    ];
  });
  if (parts.length > 0) {
    const about = courses.some(({ headings }) => headings.length > 0) ?
      "The story of the run. Its letters mark the same moments in the charts." : "Faults of the preset, and those that the user injected.";
    section("What happened", about, ...parts).classList.add("wide");
  }
}
