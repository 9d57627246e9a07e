// The note above the stage, what follows it between two steps, and the link at the end of a story
import { element, setText } from "./elements.js";
import { formatLink } from "./links.js";

/** @typedef {import("./player.js").Slide} Slide */

/** The parts of the note that is shown, as JSON. Screen readers would read a replaced one again. */
let shownParts = "";

export function clearNote() {
  writeNote("", []);
  setText("approach", "");
  element("sequel").hidden = true;
}

/** @param {Slide} slide */
export function showNote(slide) {
  const approach = describeApproach(slide);
  writeNote(slide.note, slide.mentions);
  element("note").dataset.past = String(approach !== "");
  setText("approach", approach);

  element("sequel").hidden = !slide.sequel;
  if (slide.sequel) {
    setText("sequel", slide.sequel.label);
    element("sequel").setAttribute("href", formatLink({ name: slide.sequel.name, changes: [] }));
  }
}

/**
 * Empty while the note is about the present.
 * @param {Slide} slide
 */
function describeApproach({ isApproaching, isHurrying, isOffScript, hasEnded }) {
  // The reason for leaving the script stays true.
  if (!isApproaching || isOffScript) return "";
  if (hasEnded) return "The story is over.";
  return isHurrying ? "Skipping ahead." : "Press again to skip ahead.";
}

/**
 * @param {string} note
 * @param {string[]} mentions What stands out in the picture, and so in the note too.
 */
function writeNote(note, mentions) {
  const parts = splitAt(mentions, note);
  const json = JSON.stringify(parts);
  if (json === shownParts) return;
  shownParts = json;
  const nodes = parts.map((part, index) => (index % 2 ? marked(part) : part));
  element("note").replaceChildren(...nodes.filter(Boolean));
}

/**
 * The parts of a text, of which every second one is among the phrases. A part of a longer word or number is not.
 * @param {string[]} phrases
 * @param {string} text
 */
function splitAt(phrases, text) {
  const longestFirst = phrases.filter(Boolean).sort((a, b) => b.length - a.length);
  if (longestFirst.length === 0) return [text];
  const choices = longestFirst.map((phrase) => phrase.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  return text.split(new RegExp(`(?<=^|[ (])(${choices})(?=[.,:;?!)]*(?:$|[ ']))`));
}

/** @param {string} text */
function marked(text) {
  const mark = document.createElement("mark");
  mark.textContent = text;
  return mark;
}
