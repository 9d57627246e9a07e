// The form that changes a run: the text of its preset, its seed, its speed and the moment to pause
import { element, inputField } from "./elements.js";

/** @typedef {import("./links.js").Run} Run */

const FIELDS = /** @type {const} */ (["seed", "speed", "at"]);

export class Editor {
  area = /** @type {HTMLTextAreaElement} */ (element("preset"));
  /**
   * The run that the form began with.
   * @type {Run}
   */
  run = { name: "", changes: [] };
  /** The text before the user changed it. */
  unedited = "";
  /**
   * The edited text that the user has last put in a link or a file.
   * @type {string | undefined}
   */
  saved;
  /** Whether the text still lacks the run's changes. */
  lacksChanges = false;

  /** @param {(run: Run) => Promise<string | undefined>} expand Returns a run's preset with its changes. */
  constructor(expand) {
    this.expand = expand;
  }

  get hasUnsavedEdits() {
    return this.area.value !== this.unedited && this.area.value !== this.saved;
  }

  /**
   * The run that the form describes, without any actions.
   * @returns {Run}
   */
  get edited() {
    /** @type {Run} */
    const run = { name: this.run.name, text: this.run.text, changes: this.run.changes };
    for (const name of FIELDS) run[name] = inputField(name).value.trim();
    return this.area.value === this.unedited ? run : { ...run, text: this.area.value, changes: [] };
  }

  /**
   * Replaces all that the form holds.
   * @param {Run} run
   * @param {{text: string, changes: string[]}} preset
   */
  fill(run, { text, changes }) {
    this.run = run;
    this.saved = undefined;
    this.lacksChanges = changes.length > 0;
    this.setText(text);
    for (const name of FIELDS) inputField(name).value = run[name] ?? "";
    if (!element("panel").hidden) this.applyChanges();
  }

  clear() {
    this.fill({ name: "", changes: [] }, { text: "", changes: [] });
  }

  /** Writes the run's changes into the text, because they would override what the user edits. */
  async applyChanges() {
    if (!this.lacksChanges) return;
    this.lacksChanges = false;
    this.area.readOnly = true;

    const { run } = this;
    const whole = await this.expand(run);
    if (run === this.run) this.setText(whole ?? this.unedited);
  }

  /** @param {string} text */
  setText(text) {
    this.area.value = text;
    this.area.readOnly = false;
    this.area.setSelectionRange(0, 0);
    // The field converts line endings.
    this.unedited = this.area.value;
  }
}
