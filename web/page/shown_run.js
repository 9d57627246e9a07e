// Turns what the dashboard shows into a run that leads there, for a link or the slider
import { formatExactMoment } from "./player.js";

/** @typedef {import("./links.js").Run} Run */

/**
 * A run up to the moment on the screen, or to its end if a lesson has left it; see web/src/history.rs.
 * @typedef {object} PlayedRun
 * @property {string[]} actions All of the user's actions, including those after that moment.
 * @property {string[]} omissions What the user did that no action describes.
 * @property {number} seconds
 * @property {boolean} isAtNote
 */

/** @typedef {import("./player.js").Status & {runs: PlayedRun[]}} Description */

/**
 * The run that repeats the one on the dashboard, and pauses at a moment.
 * @param {Run} run
 * @param {PlayedRun} played
 * @param {number} seconds
 * @returns {Run}
 */
export function runUntil(run, { actions }, seconds) {
  return { ...run, actions, at: formatExactMoment(seconds), step: "" };
}

/**
 * The run that leads to what is on the screen.
 * @param {Run} run
 * @param {Description} description
 * @param {boolean} isOfLesson Whether the run has the name of a lesson.
 * @returns {Run}
 */
export function shownRun(run, { runs, slide, isLesson }, isOfLesson) {
  const step = String(slide.step ?? "");
  const followsStory = runs.every(({ actions, isAtNote }) => isAtNote && actions.length === 0);
  if (step && slide.isWaiting && followsStory) {
    // A moment keeps a lesson to its second run, whose steps are then the ones that count.
    return { ...run, actions: [], lessonRuns: [], at: isOfLesson && !isLesson ? "0:00" : "", step };
  }
  if (!isLesson) return runUntil(run, runs[0], runs[0].seconds);

  const lessonRuns = runs.map(({ actions, seconds }) => ({ actions, until: formatExactMoment(seconds) }));
  return { ...run, lessonRuns, step: slide.isAnswer ? step : "" };
}
