// Links: #partition-heal&seed=7&at=1:10

/**
 * What a link says about a simulation.
 * @typedef {object} Run
 * @property {string} name A preset, or a lesson such as `lesson-6`.
 * @property {string[]} changes Each is KEY=VALUE.
 * @property {string} [text] A whole preset. It replaces the named one, and the changes that a lesson makes.
 * @property {string} [seed]
 * @property {string} [speed]
 * @property {string} [at]
 * @property {string} [step] The number of a note of the story. The run goes on to it from `at`.
 * @property {string[]} [actions] What the user did, as entries of a timeline.
 * @property {LessonRun[]} [lessonRuns] How a lesson's runs were played, up to the one on the screen.
 */

/**
 * One of a lesson's two runs. In a link, its actions come first, and then `until=`.
 * @typedef {object} LessonRun
 * @property {string[]} actions
 * @property {string} until The moment at which the user left the run, or which is on the screen.
 */

const LINK_PARTS = /** @type {const} */ (["seed", "speed", "at", "step", "text"]);

/**
 * Reads the part of an address after #. What cannot be read is left out, and described in `mistakes`.
 * @param {string} fragment
 * @returns {{run: Run, mistakes: string[]}}
 */
export function parseLink(fragment) {
  const [name, ...pairs] = fragment.split("&").map(decodePart);
  /** @type {Run} */
  const run = { name, changes: [] };
  const mistakes = [];
  for (const pair of pairs.filter(Boolean)) {
    const [, key, value] = /^([^=]*)=(.*)$/s.exec(pair) ?? [];
    const part = LINK_PARTS.find((known) => known === key);
    if (key === "set") run.changes.push(value);
    else if (key === "action") (run.actions ??= []).push(value);
    else if (key === "until") (run.lessonRuns ??= []).push({ actions: run.actions?.splice(0) ?? [], until: value });
    else if (key === "step" && !/^[1-9]\d{0,5}$/.test(value)) mistakes.push(`"${pair}" in the link is ignored: write it as step=3`);
    else if (part) run[part] = value;
    else mistakes.push(`"${pair}" in the link is ignored: write seed=, speed=, at=, step=, set=, action= or text=`);
  }
  return { run, mistakes };
}

/**
 * A % that encodes no character was typed, as in loss=2%, and stands for itself.
 * @param {string} part
 */
function decodePart(part) {
  return part.replace(/(%[0-9a-f]{2})+/gi, (encoded) => {
    try {
      return decodeURIComponent(encoded);
    } catch {
      return encoded;
    }
  });
}

/** @param {Run} run */
export function formatLink(run) {
  const parts = [run.name];
  for (const key of LINK_PARTS) {
    if (run[key]) parts.push(`${key}=${run[key]}`);
  }
  parts.push(...run.changes.map((change) => `set=${change}`));
  for (const { actions, until } of run.lessonRuns ?? []) parts.push(...actionParts(actions), `until=${until}`);
  parts.push(...actionParts(run.actions ?? []));
  return "#" + parts.map((part) => encodeURIComponent(part).replaceAll("%3D", "=").replaceAll("%3A", ":")).join("&");
}

/** @param {string[]} actions */
function actionParts(actions) {
  return actions.map((action) => `action=${action}`);
}
