/**
 * The fields of a report that its verdict rests on.
 * @typedef {object} Judged
 * @property {string} verdict
 * @property {{ verdict: string, text: string, measured: string }[]} expectations
 * @property {string} standing
 * @property {string | null} failure
 * @property {boolean} nothing_checked
 */

/** @typedef {{ kind: "met" | "missed" | "pending", glyph: string, text: string }} Verdict */

/**
 * The sentence that opens a report.
 * @param {Judged[]} reports
 * @param {boolean} hasChain Whether the agreement of the nodes on a block means anything.
 * @returns {Verdict}
 */
export function verdictOf(reports, hasChain) {
  if (reports.length === 1) return verdictOfRun(reports[0], hasChain);

  const kinds = reports.map((report) => verdictOfRun(report, hasChain).kind);
  const failed = kinds.filter((kind) => kind === "missed").length;
  const passed = kinds.filter((kind) => kind === "met").length;
  if (failed > 0) return withGlyph("missed", `${failed} of ${kinds.length} runs failed.`);
  if (passed === kinds.length) return withGlyph("met", `All ${passed} runs passed.`);
  return withGlyph("pending", `No run failed, but ${kinds.length - passed} of ${kinds.length} proved nothing.`);
}

/**
 * @param {Judged} report
 * @param {boolean} hasChain
 * @returns {Verdict}
 */
function verdictOfRun({ verdict, expectations, standing, failure, nothing_checked }, hasChain) {
  if (verdict === "missed") {
    // The failure of a protocol says more than the line that it breaks. Reports of earlier versions name no other failures.
    const missed = expectations.find((line) => line.verdict === "missed");
    if (missed && (!failure || failure.includes(missed.text))) {
      return withGlyph("missed", `The run missed an expectation: ${missed.text} (${missed.measured}).`);
    }
    return withGlyph("missed", `The run failed: ${failure ?? standing}`);
  }
  if (verdict !== "met") return withGlyph("pending", "The run has no verdict: it wasn't judged, or ended too early.");
  if (nothing_checked) return withGlyph("pending", "The run proves nothing, because nothing was checked.");

  const all = expectations.length;
  const met = expectations.filter((line) => line.verdict === "met").length;
  if (all === 0) return withGlyph("met", hasChain ? `The run passed: ${standing}.` : "The run passed.");
  if (met < all) return withGlyph("met", `The run met ${met} of ${all} expectations, and left the rest undecided.`);
  return withGlyph("met", all === 1 ? "The run met its expectation." : `The run met all ${all} expectations.`);
}

/**
 * @param {Verdict["kind"]} kind
 * @param {string} text
 * @returns {Verdict}
 */
function withGlyph(kind, text) {
  return { kind, glyph: { met: "✓", missed: "✗", pending: "?" }[kind], text };
}
