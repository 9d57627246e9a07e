// The story's note and its steps, play and pause, the speed and the time
import { element, inputField, setText } from "./elements.js";
import { clearNote, showNote } from "./note.js";

/**
 * What the engine reports about a run; see web/src/status.rs.
 * @typedef {object} Status
 * @property {number} seconds The moment on the screen.
 * @property {number} reached
 * @property {number | null} length
 * @property {string | null} traceHash
 * @property {boolean} isPaused
 * @property {boolean} isSkipping
 * @property {number | null} speed
 * @property {boolean} hasStage
 * @property {boolean} isLesson
 * @property {Slide} slide
 * @property {number[]} steps
 */

/**
 * The note that is on the screen.
 * @typedef {object} Slide
 * @property {string} note
 * @property {boolean} hasSteps
 * @property {number | null} seconds
 * @property {number | null} step
 * @property {boolean} isPast
 * @property {boolean} isWaiting
 * @property {boolean} isApproaching
 * @property {boolean} isHurrying
 * @property {boolean} hasEnded
 * @property {{name: string, label: string} | null} sequel
 * @property {string[]} mentions
 * @property {boolean} isFirst
 * @property {boolean} isAnswer
 * @property {boolean} isOffScript
 * @property {boolean} isAutoplaying
 */

/**
 * A moment as links and the dashboard write it: 1:10.
 * @param {number} seconds
 */
export function formatMoment(seconds) {
  return `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
}

/**
 * The same with the fraction of its second, so that a link leads to exactly this moment: 1:10.25.
 * @param {number} seconds
 */
export function formatExactMoment(seconds) {
  const [whole, fraction] = seconds.toFixed(6).split(".");
  return `${formatMoment(Number(whole))}.${fraction}`.replace(/\.?0*$/, "");
}

/**
 * The word on the button that goes on.
 * @param {Slide} slide
 */
function effectOfNext({ isWaiting, isApproaching, isAnswer, isOffScript, hasEnded }) {
  // No step follows the last one, but the run goes on.
  if (hasEnded) return isWaiting && !isAnswer ? "Resume" : "Next";
  return isApproaching && !isOffScript ? "Skip" : "Next";
}

/** How near to a step the slider has to be released to go exactly there, as a share of its length. */
const SNAP = 0.012;

export class Player {
  /**
   * The times of all steps of the story, once they are known.
   * @type {number[]}
   */
  story = [];
  /**
   * Those that the slider marks.
   * @type {number[]}
   */
  marked = [];
  /** Identifies the marks on the slider. */
  drawn = "";
  /** The user holds the slider. */
  isHeld = false;
  /** The latest moment that the run has reached, also before the user went back. */
  reached = 0;

  /** @param {(message: {seek: number} | {togglePause: true} | {action: string}) => void} send */
  constructor(send) {
    element("play").onclick = () => send({ togglePause: true });
    element("previous").onclick = () => send({ action: "previous-step" });
    element("continue").onclick = () => send({ action: "next-step" });
    element("autoplay").onclick = () => send({ action: "autoplay" });
    const slider = inputField("time");
    slider.oninput = () => {
      this.isHeld = true;
      setText("moment", formatMoment(slider.valueAsNumber));
    };
    slider.onchange = () => {
      this.isHeld = false;
      const distance = (/** @type {number} */ at) => Math.abs(at - slider.valueAsNumber);
      const [nearest] = this.marked.filter((at) => distance(at) <= SNAP * Number(slider.max)).sort((a, b) => distance(a) - distance(b));
      // The arrow keys move by one second, and must be able to leave a step.
      send({ seek: slider.matches(":focus-visible") ? slider.valueAsNumber : (nearest ?? slider.valueAsNumber) });
    };
    // There is no change if it is released where it was.
    slider.onpointerup = slider.onblur = () => { this.isHeld = false; };
  }

  /**
   * A run has begun.
   * @param {boolean} isSameStory The note keeps its place, so that the dashboard does not jump.
   * @param {boolean} isRewind The slider keeps its range.
   */
  reset(isSameStory, isRewind) {
    this.isHeld = false;
    if (!isRewind) this.reached = 0;
    if (!isSameStory) element("story").hidden = true;
    element("story").dataset.waiting = "false";
    clearNote();
  }

  /** @param {Status} status */
  show({ seconds, reached, length, traceHash, isPaused, isSkipping, speed, hasStage, isLesson, slide, steps }) {
    element("play").dataset.state = isPaused ? "paused" : "playing";
    setText("play", isPaused ? "Play" : "Pause");
    element("step").dataset.unused = String(!isPaused);
    setText("pace", speed === null ? "max" : `${speed}x`);
    document.body.dataset.lesson = String(isLesson);
    if (hasStage || slide.note) element("story").hidden = false;
    // The notes that a link leads past would only flash by.
    this.showSlide(isSkipping ? { ...slide, note: "", seconds: null, isWaiting: false, sequel: null } : slide);
    this.reached = Math.max(this.reached, reached);
    if (this.isHeld) return;
    const slider = inputField("time");
    // A story is often much shorter than its preset, and its steps would be crowded.
    const end = 1.1 * (this.story.at(-1) ?? 0);
    slider.max = String(Math.ceil(this.reached < end ? end : Math.max(length ?? 0, this.reached)));
    this.mark(this.story.length > 0 ? this.story : steps, Number(slider.max));
    slider.value = String(Math.floor(seconds));
    slider.setAttribute("aria-valuetext", formatMoment(seconds));
    setText("moment", formatMoment(seconds));
    element("moment").title = traceHash ? `Trace hash at ${formatExactMoment(seconds)}: ${traceHash}` : "";
  }

  /** @param {Slide} slide */
  showSlide(slide) {
    const { seconds, isWaiting, isFirst, isAnswer, isOffScript, isAutoplaying } = slide;
    showNote(slide);
    Object.assign(element("story").dataset, { waiting: isWaiting, offScript: isOffScript });
    // The picture has moved on since the note.
    if (isWaiting || seconds === null) delete element("note").dataset.asOf;
    else element("note").dataset.asOf = formatMoment(seconds);

    element("slides").hidden = !slide.hasSteps;
    setText("continue", effectOfNext(slide));
    element("continue").classList.toggle("primary", !slide.sequel);
    element("previous").toggleAttribute("disabled", isFirst);
    element("continue").toggleAttribute("disabled", isAnswer);
    element("autoplay").setAttribute("aria-pressed", String(isAutoplaying));
  }

  /**
   * @param {number[]} steps
   * @param {number} length
   */
  mark(steps, length) {
    const drawn = `${length}: ${steps}`;
    if (drawn === this.drawn) return;
    [this.marked, this.drawn] = [steps, drawn];
    const marks = steps.map((at) => {
      const mark = document.createElement("span");
      mark.style.left = `${(100 * at) / length}%`;
      return mark;
    });
    element("steps").replaceChildren(...marks);
  }
}
