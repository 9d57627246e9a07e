// The story's note, play and pause, the speed and the time
import { element, inputField, setText } from "./elements.js";

/**
 * What the engine reports about a run; see web/src/status.rs.
 * @typedef {object} Status
 * @property {number} seconds
 * @property {number | null} length
 * @property {boolean} isPaused
 * @property {boolean} isSkipping
 * @property {number | null} speed
 * @property {string} note
 * @property {boolean} waitsForReader
 */

/**
 * A moment as links and the dashboard write it: 1:10.
 * @param {number} seconds
 */
export function formatMoment(seconds) {
  return `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
}

export class Player {
  /** The user holds the slider. */
  isHeld = false;

  /** @param {(message: {seek: number} | {togglePause: true}) => void} send */
  constructor(send) {
    element("play").onclick = element("continue").onclick = () => send({ togglePause: true });
    const slider = inputField("time");
    slider.oninput = () => {
      this.isHeld = true;
      setText("moment", formatMoment(slider.valueAsNumber));
    };
    slider.onchange = () => {
      this.isHeld = false;
      send({ seek: slider.valueAsNumber });
    };
    // There is no change if it is released where it was.
    slider.onpointerup = slider.onblur = () => { this.isHeld = false; };
  }

  /**
   * A run has begun.
   * @param {boolean} isSameStory The note keeps its place, so that the dashboard does not jump.
   */
  reset(isSameStory) {
    this.isHeld = false;
    if (!isSameStory) element("story").hidden = true;
    element("continue").hidden = true;
    setText("note", "");
  }

  /** @param {Status} status */
  show({ seconds, length, isPaused, isSkipping, speed, note, waitsForReader }) {
    element("play").dataset.state = isPaused ? "paused" : "playing";
    setText("play", isPaused ? "Play" : "Pause");
    element("step").hidden = !isPaused;
    setText("pace", speed === null ? "max" : `${speed}x`);
    if (note) element("story").hidden = false;
    setText("note", note);
    element("continue").hidden = !waitsForReader || isSkipping;
    if (this.isHeld) return;
    const slider = inputField("time");
    slider.max = String(Math.ceil(Math.max(length ?? 0, seconds)));
    slider.value = String(Math.floor(seconds));
    slider.setAttribute("aria-valuetext", formatMoment(seconds));
    setText("moment", formatMoment(seconds));
  }
}
