// Decides whether a key goes to the dashboard, or to a field or a button of the page
import { element, inputField } from "./elements.js";

/** What a presenter's remote control sends. */
const STEP_KEYS = ["ArrowLeft", "ArrowRight", "PageUp", "PageDown"];
/** Elements that have their own use for letters or arrows. */
const FIELDS = "input:not([type=file]), textarea, select";

/** A field would open a keyboard that covers the page. */
export const isTouchScreen = matchMedia("(pointer: coarse)");

export class Keyboard {
  /** The list of presets is being gone through with keys, each of which starts a run. */
  isBrowsingList = false;
  /** The stage has a text to hash. */
  isHashing = false;

  /** @param {(message: {key: string} | {paste: string} | {hashedText: string}) => void} send */
  constructor(send) {
    addEventListener("keydown", (event) => {
      this.isBrowsingList = event.target === element("presets") && event.key !== "Enter";
      // The stage offers this key beside its text.
      if (this.isHashing && event.ctrlKey && event.key === "u" && event.target === element("screen")) {
        event.preventDefault();
        send({ hashedText: "" });
      }
      if (!isForDashboard(event)) return;
      event.preventDefault();
      if (event.key === "F6") element("presets").focus();
      else send({ key: event.key === "Tab" && event.shiftKey ? "BackTab" : event.key });
    }, { capture: true });

    addEventListener("paste", ({ clipboardData }) => {
      const isUnclaimed = document.activeElement === element("screen") || document.activeElement === document.body;
      if (isUnclaimed && clipboardData) send({ paste: clipboardData.getData("text") });
    });

    const hashed = inputField("hashed");
    hashed.oninput = () => send({ hashedText: hashed.value });
    hashed.onkeydown = ({ key }) => {
      if (key === "Enter") focusDashboard();
    };
    // Leaving the field moves these buttons, which must not happen before the tap has arrived.
    element("slides").onmousedown = (event) => {
      if (document.activeElement === hashed) event.preventDefault();
    };
    element("screen").addEventListener("click", () => {
      if (!hashed.hidden) hashed.focus();
    });

    addEventListener("pointerdown", () => { this.isBrowsingList = false; });
    // Before the button's own handler, which may hand the keys to a field. Who presses a button with a key keeps the focus there.
    addEventListener("click", ({ detail, target }) => {
      const isField = target instanceof Element && target.closest("input:not([type=range]), textarea, select, label, dialog");
      if (detail > 0 && !isField && getSelection()?.type !== "Range") focusDashboard();
    }, { capture: true });
  }

  /**
   * A run has begun. It gets the keys, unless the visitor is in the middle of something.
   * @param {boolean} asksForPrediction
   */
  greetRun(asksForPrediction) {
    this.followHashedText(null);
    if (this.isBrowsingList || document.activeElement?.matches("#panel *, #prediction, #time:focus-visible")) return;
    focusDashboard();
    if (asksForPrediction) focusField("prediction");
  }

  /**
   * A slide that asks for a text gets the keys. A touch screen shows its keyboard only for a field.
   * @param {string | null} text What the stage hashes, if anything.
   */
  followHashedText(text) {
    const field = inputField("hashed");
    const isHashing = text !== null;
    field.hidden = !isHashing || !isTouchScreen.matches;
    // The dashboard's copy lags behind the typing.
    if (document.activeElement !== field) field.value = text ?? "";

    if (isHashing && !this.isHashing && document.activeElement?.matches("#prediction:placeholder-shown")) focusDashboard();
    this.isHashing = isHashing;
  }
}

export function focusDashboard() {
  element("screen").focus({ preventScroll: true });
}

/** @param {string} id */
export function focusField(id) {
  if (!isTouchScreen.matches) element(id).focus({ preventScroll: true });
}

/** @param {KeyboardEvent} event */
function isForDashboard(event) {
  const { key, target } = event;
  if (isShortcut(event) || !(target instanceof Element) || document.body.dataset.page !== "run") return false;
  if (target === element("screen")) return true;
  // The focus is nowhere after text was selected, or the element that had it was hidden.
  if (target === document.body) return key !== "Tab";

  if (!STEP_KEYS.includes(key) || target.closest("dialog")) return false;
  // A lesson can be stepped through without a prediction.
  if (target.matches("#prediction:placeholder-shown")) return true;
  return !target.matches(`${FIELDS}, #side`);
}

/**
 * Whether a key is for the browser or the system.
 * @param {KeyboardEvent} event
 */
function isShortcut({ key, altKey, ctrlKey, metaKey, isComposing }) {
  // Windows reports AltGr as Ctrl and Alt, and macOS as Alt. A shortcut has a plain letter or digit.
  const isAltGr = altKey && /^[^a-z0-9 ]$/iu.test(key);
  return ((ctrlKey || altKey) && !isAltGr) || metaKey || isComposing || (/^F\d/.test(key) && key !== "F6");
}
