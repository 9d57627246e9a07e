// A lesson: its question, the prediction, the answer, and what to try next
import { element, inputField, setText } from "./elements.js";

/** @typedef {Record<"title" | "introduction" | "question" | "hint" | "numbers" | "answer" | "next", string>} Lesson */

export class LessonPanel {
  /** The lesson that is shown; 0 for none. */
  number = 0;

  /** @param {(changes: string[]) => void} tryChanges */
  constructor(tryChanges) {
    element("predict").onsubmit = (event) => {
      event.preventDefault();
      const prediction = inputField("prediction").value.trim();
      setText("predicted", prediction && `You predicted: ${prediction}`);
      this.reveal(true);
      element("solution").scrollIntoView({ block: "nearest" });
    };
    element("try").onsubmit = (event) => {
      event.preventDefault();
      const settings = inputField("setting").value.replaceAll("--set ", "").trim();
      tryChanges(settings.split(/\s+(?=[\w.]+=)/).filter(Boolean));
    };
  }

  /**
   * Another run of the same lesson keeps the prediction and the answer.
   * @param {Lesson[]} lessons
   * @param {number} number
   * @param {string[]} changes What the user tries.
   */
  show(lessons, number, changes) {
    element("lesson").hidden = !number;
    const isNew = number !== this.number;
    this.number = number;
    if (!number || !isNew) return;
    const lesson = lessons[number - 1];
    setText("lesson-title", `Lesson ${number}: ${lesson.title}`);
    for (const part of /** @type {const} */ (["introduction", "question", "hint", "answer", "next"])) {
      element(`lesson-${part}`).replaceChildren(...prose(lesson[part]));
    }
    setText("lesson-numbers", lesson.numbers);
    inputField("prediction").value = "";
    inputField("setting").value = changes.join(" ") || (/`(?:--set )?([\w.]+=[^`]+)`/.exec(lesson.next)?.[1] ?? "");
    setText("predicted", "");
    element("following").hidden = number === lessons.length;
    element("following").setAttribute("href", `#lesson-${number + 1}`);
    this.reveal(changes.length > 0);
    element("side").scrollTop = 0;
  }

  /** @param {boolean} isAnswered */
  reveal(isAnswered) {
    element("predict").hidden = isAnswered;
    element("solution").hidden = !isAnswered;
  }
}

/**
 * Paragraphs keep their breaks, lines do not. What is between backticks becomes code.
 * @param {string} text
 */
function prose(text) {
  const parts = text.trim().replace(/(?<!\n)\n(?!\n)/g, " ").split("`");
  return parts.map((part, index) => (index % 2 ? Object.assign(document.createElement("code"), { textContent: part }) : part));
}
