// What the user would lose along with the run, and the question that comes first

/** @typedef {import("./editor.js").Editor} Editor */

export class UnsavedWork {
  isRecording = false;
  /** Whether the user has changed the run since it was last put in a link or a file. */
  hasActions = false;

  /** @param {Editor} editor */
  constructor(editor) {
    this.editor = editor;
    addEventListener("beforeunload", (event) => {
      if (this.list(false).length > 0) event.preventDefault();
    });
  }

  /**
   * Notes that a link or a file now holds the run.
   * @param {import("./links.js").Run} run
   */
  markSaved(run) {
    this.hasActions = false;
    this.editor.saved = run.text;
  }

  /** Returns whether the run may end. Asks the user if that would discard anything. */
  mayDiscard({ keepsEdits = false } = {}) {
    const parts = this.list(keepsEdits);
    return parts.length === 0 || confirm(`Discard ${new Intl.ListFormat("en-GB").format(parts)}?`);
  }

  /** @param {boolean} keepsEdits */
  list(keepsEdits) {
    const parts = [];
    if (this.isRecording) parts.push("the unsaved recording");
    if (this.hasActions) parts.push("your actions in this run");
    if (this.editor.hasUnsavedEdits && !keepsEdits) parts.push("your edits to the preset");
    return parts;
  }
}
