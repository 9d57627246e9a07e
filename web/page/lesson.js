// A lesson: its question, the prediction, the answer, and what to try next
import { element, inputField, setText } from "./elements.js";

/** @typedef {Record<"title" | "introduction" | "question" | "hint" | "answer" | "next", string> & LessonData} Lesson */
/** @typedef {{number: number, numbers: string[][], setting: string | null}} LessonData */

export class LessonPanel {
  /**
   * The lesson that is shown.
   * @type {Lesson | undefined}
   */
  lesson;

  /**
   * @param {() => void} begin Goes on from the first step, which has waited for the prediction.
   * @param {(changes: string[]) => void} tryChanges
   * @param {(prediction: string) => void} predict
   */
  constructor(begin, tryChanges, predict) {
    element("prediction").oninput = () => predict(this.prediction);
    element("predict").onsubmit = (event) => {
      event.preventDefault();
      this.enter("reveal");
      begin();
    };
    element("reveal").onclick = () => {
      this.enter("solution");
      element("solution").scrollIntoView({ block: "nearest" });
    };
    element("try").onsubmit = (event) => {
      event.preventDefault();
      const settings = inputField("setting").value.replaceAll("--set ", "").trim();
      tryChanges(settings.split(/\s+(?=[\w.]+=)/).filter(Boolean));
    };
  }

  get prediction() {
    return inputField("prediction").value.trim();
  }

  /**
   * Another run of the same lesson keeps the prediction and the answer.
   * @param {Lesson | undefined} lesson
   * @param {boolean} isLast
   * @param {string[]} changes What the user tries.
   */
  show(lesson, isLast = false, changes = []) {
    element("lesson").hidden = !lesson;
    const isNew = lesson !== this.lesson;
    this.lesson = lesson;
    if (!lesson || !isNew) return;
    setText("lesson-title", `Lesson ${lesson.number}: ${lesson.title}`);
    for (const part of /** @type {const} */ (["introduction", "question", "hint", "answer", "next"])) {
      element(`lesson-${part}`).replaceChildren(...prose(lesson[part]));
    }
    element("lesson-numbers").replaceChildren(...table(lesson.numbers));
    inputField("prediction").value = "";
    inputField("setting").value = changes.join(" ") || (lesson.setting ?? "");
    element("following").hidden = isLast;
    element("following").setAttribute("href", `#lesson-${lesson.number + 1}`);
    this.enter(changes.length > 0 ? "solution" : "predict");
    element("side").scrollTop = 0;
  }

  /**
   * The text beside the dashboard keeps up with its steps.
   * @param {{isFirst: boolean, isAnswer: boolean}} slide
   */
  follow({ isFirst, isAnswer }) {
    if (!this.lesson) return;
    if (isAnswer) this.enter("solution");
    else if (!isFirst && !element("predict").hidden) this.enter("reveal");
  }

  /** @param {"predict" | "reveal" | "solution"} phase The id of what is shown in it. */
  enter(phase) {
    for (const id of ["predict", "reveal", "solution"]) element(id).hidden = id !== phase;
    setText("predicted", phase !== "predict" && this.prediction ? `You predicted: ${this.prediction}` : "");
  }
}

/**
 * The caption and the rows of a comparison.
 * @param {string[][]} numbers The heading, and for each figure its title, the values before and after, the change and a remark.
 */
function table([[legend, ...names], ...figures]) {
  const row = (/** @type {string[]} */ [title, before = "", after = "", change = "", remark]) => {
    const heading = create("th", title.trim());
    heading.dataset.indentation = String(title.length - title.trimStart().length);
    // The mean stands above its confidence interval, and a unit stays with its number.
    const parts = (/** @type {string} */ text) => text.replace(/ (?![±(])/g, "\u00a0").split(/ (?=±)/);
    const cells = [parts(before), parts(after), [change, remark]];
    return create("tr", heading, ...cells.map(([value, detail]) => create("td", value, create("small", detail ?? ""))));
  };
  const head = create("tr", ...["", ...names, "change"].map((name) => create("th", name)));
  return [create("caption", legend), create("thead", head), create("tbody", ...figures.map(row))];
}

/**
 * @param {string} tag
 * @param {(string | Node)[]} children
 */
function create(tag, ...children) {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

/**
 * Paragraphs keep their breaks, lines do not. What is between backticks becomes code.
 * @param {string} text
 */
function prose(text) {
  const parts = text.trim().replace(/(?<!\n)\n(?!\n)/g, " ").split("`");
  return parts.map((part, index) => (index % 2 ? create("code", part) : part));
}
