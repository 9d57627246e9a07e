// A copy of the dashboard's open field, because a touch screen shows its keyboard only for a field
// of the page
import { element, inputField, setText } from "./elements.js";
import { isTouchScreen } from "./keyboard.js";

/**
 * @typedef {object} Field
 * @property {string} name
 * @property {string | null} text A field for a number has none.
 */

export class TouchField {
  /** @type {Field | null} */
  shown = null;
  /** Someone who has opened the field with a real key goes on typing into the dashboard. */
  usesKeys = false;

  /** @param {(message: {typed?: string, key?: string}) => void} send */
  constructor(send) {
    const input = inputField("typed");
    input.oninput = () => send({ typed: input.value });
    input.onkeydown = ({ key }) => {
      if (key === "Escape") send({ key });
    };
    element("typing").onsubmit = (event) => {
      event.preventDefault();
      send({ key: "Enter" });
      // The keyboard stays open for the next rumor, or the next field of a form.
      input.focus();
    };
    element("cancel").onclick = () => send({ key: "Escape" });

    addEventListener("keydown", ({ target }) => {
      this.usesKeys = target !== input;
    });
    addEventListener("pointerdown", () => {
      this.usesKeys = false;
    });
  }

  /**
   * Follows the dashboard, which has opened, closed or changed its field.
   * @param {Field | null} field
   */
  show(field) {
    const isNew = field?.name !== this.shown?.name;
    this.shown = field;
    element("typing").hidden = !field || !isTouchScreen.matches;
    if (!field || !isTouchScreen.matches) return;

    const input = inputField("typed");
    const isNumber = field.text === null;
    setText("typed-name", field.name);
    input.value = field.text ?? "";
    input.inputMode = isNumber ? "numeric" : "text";

    // A number has a default, which most people keep. Safari may wait for a tap on the field.
    if (isNew && !isNumber && !this.usesKeys) {
      input.focus();
      input.select();
    }
  }
}
