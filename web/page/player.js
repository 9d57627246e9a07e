// The story's note, play and pause, the speed and the time
import { element, inputField, setText } from "./elements.js";

/** The length of the slider, in seconds, for a preset without a duration. */
const USUAL_DURATION = 180;

/**
 * A moment as links and the dashboard write it: 1:10.
 * @param {number} seconds
 */
export function formatMoment(seconds) {
  return `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
}

/**
 * The seconds that a preset lasts.
 * @param {string} text
 * @param {string[]} changes
 */
export function presetDuration(text, changes) {
  const duration = [...[text, ...changes].join("\n").matchAll(/^duration *=(.*)/gm)].at(-1)?.[1] ?? "";
  const units = /** @type {Record<string, number>} */ ({ h: 3600, m: 60, s: 1 });
  const parts = [...duration.matchAll(/([\d.]+) *(h|m(?!s)|s)/g)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * units[unit], 0) || USUAL_DURATION;
}

export class Player {
  duration = USUAL_DURATION;
  /** The user holds the slider, or the run has not arrived where it was released. */
  isHeld = false;

  /** @param {(seconds: number) => void} seek */
  constructor(seek) {
    const slider = inputField("time");
    slider.oninput = () => {
      this.isHeld = true;
      setText("moment", formatMoment(slider.valueAsNumber));
    };
    slider.onchange = () => seek(slider.valueAsNumber);
    // There is no change if it is released where it was.
    slider.onpointerup = slider.onblur = () => { this.isHeld = false; };
  }

  /**
   * A run has begun. Only a simulation reports its status, so the button of a replay names both of its effects.
   * @param {number} duration
   * @param {boolean} isSameStory The note keeps its place, so that the dashboard does not jump.
   */
  reset(duration, isSameStory) {
    this.duration = duration;
    this.isHeld = false;
    if (!isSameStory) element("story").hidden = true;
    element("continue").hidden = true;
    element("step").hidden = false;
    element("play").dataset.state = "";
    setText("play", "Play or pause");
    setText("pace", "Speed");
    setText("note", "");
  }

  /** @param {import("./observer.js").Status} status */
  show({ seconds, isPaused, speed, note, waitsForReader }) {
    element("play").dataset.state = isPaused ? "paused" : "playing";
    setText("play", isPaused ? "Play" : "Pause");
    element("step").hidden = !isPaused;
    setText("pace", speed);
    if (note) element("story").hidden = false;
    setText("note", note);
    element("continue").hidden = !waitsForReader;
    if (this.isHeld) return;
    const slider = inputField("time");
    slider.max = String(Math.ceil(Math.max(this.duration, seconds)));
    slider.value = String(Math.floor(seconds));
    slider.setAttribute("aria-valuetext", formatMoment(seconds));
    setText("moment", formatMoment(seconds));
  }
}
