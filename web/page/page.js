// The controls of the page. The run itself and its dashboard are in a worker.
import { AccountPanel } from "./account.js";
import { copyText } from "./clipboard.js";
import { Editor } from "./editor.js";
import { element, setText } from "./elements.js";
import { TouchField } from "./field.js";
import { readPreset, readRecording } from "./files.js";
import { Keyboard, focusDashboard, focusField } from "./keyboard.js";
import { LessonPanel } from "./lesson.js";
import { formatLink, parseLink } from "./links.js";
import { loadProgram, showActivity } from "./loading.js";
import { Player } from "./player.js";
import { Screen } from "./screen.js";
import { runUntil, shownRun } from "./shown_run.js";
import { UnsavedWork } from "./unsaved.js";

const screen = new Screen(element("screen"));
const lessonPanel = new LessonPanel(beginLesson, tryChanges, (prediction) => send({ prediction }));
const player = new Player((message) => send(message));
const accountPanel = new AccountPanel((pay) => send({ pay }));
const keyboard = new Keyboard((message) => send(message));
const touchField = new TouchField((message) => send(message));
const editor = new Editor(expand);
const unsaved = new UnsavedWork(editor);
const FIRST = "partition-heal";
const phone = matchMedia("(max-width: 700px), (max-height: 500px)");

let program;
let worker;
// Prepares the next run.
let preparing;
// Runs ahead, to find the steps of a story.
let scout;
// The settings for which the player has these steps.
let scouted;
let presets = [];
let lessons = [];
// The run that was asked for last, and the one on the dashboard, as in a link. They differ if the former has a mistake.
let run = {};
let running = {};
// How often the user has changed the run in the present worker.
let changeCount = 0;
// The canvas has the cells of a stage, which are larger than those of the views.
let isOnStage = true;
// The step that the address bar names.
let addressedStep;

// ---- Runs ----

function start(message, transfer = []) {
  preparing?.terminate();
  const next = new Worker("worker.js", { type: "module" });
  const asked = run;
  preparing = next;
  if (message.run) {
    showActivity("Preparing the run…");
    showPage("run");
  }
  show("problem", "");
  next.onmessage = ({ data }) => {
    if (next !== preparing && next !== worker) return;
    if (data.started) replaceWorker(next, message, asked);
    if (data.problem) showActivity("");
    if (data.problem && next === preparing) {
      // A preset with a mistake can be mended in the editor.
      if (!worker && message.run === "simulate") openPanel(true);
      else if (!worker) showPage("welcome");
      else if (message.run !== "simulate") run = running;
    }
    for (const [name, value] of Object.entries(data)) handlers[name]?.(value, data);
  };
  next.onerror = (event) => {
    showActivity("");
    show("problem", `the program cannot run here: ${event.message ?? "its files are missing"}`);
  };
  next.postMessage({ module: program, theme: screen.theme, size: screen.size ?? fit(), ...message }, transfer);
}

// The present run is shown until the next one has begun, also if that has a mistake.
function replaceWorker(next, message, asked) {
  worker?.terminate();
  const simulates = message.run === "simulate";
  // A replay or a node has no link of its own, but Back needs an entry in the history to leave.
  if (!simulates && message.run !== document.body.dataset.run) {
    history.pushState(null, "", unlinkedAddress(asked));
  }
  document.body.dataset.run = message.run;
  player.reset(simulates && asked.name === running.name, message.isRewind);
  [worker, preparing, running] = [next, undefined, asked];
  addressedStep = undefined;
  changeCount = 0;
  if (!message.isRewind) unsaved.hasActions = false;
  if (!simulates) {
    editor.clear();
    element("presets").value = "";
    lessonPanel.show(undefined);
    openPanel(false);
  }
  show("result", "");
  touchField.show(null);
  setRecording(false);
  send({ prediction: lessonPanel.prediction });
  resize();
  // The whole dashboard has no room for the network there.
  if (simulates && phone.matches) send({ action: "topology" });
  findSteps(simulates && !message.lesson ? { ...settings(asked), speed: "", at: "", actions: [] } : undefined);
}

// A step waits for an event, so only a run tells when it comes.
function findSteps(wanted) {
  const key = JSON.stringify(wanted);
  if (key === scouted) return;
  scout?.terminate();
  [scout, scouted, player.story] = [undefined, key, []];
  if (!wanted) return;
  const helper = new Worker("worker.js", { type: "module" });
  scout = helper;
  helper.onmessage = ({ data }) => {
    helper.terminate();
    if (helper !== scout) return;
    player.story = data.steps ?? [];
    describe().then((status) => player.show(status));
  };
  helper.postMessage({ module: program, findSteps: { ...wanted, theme: "" } });
}

// Ends the run, for a page without a dashboard.
function leave(page) {
  for (const each of [worker, preparing]) each?.terminate();
  findSteps(undefined);
  [worker, preparing, run, running] = [undefined, undefined, {}, {}];
  document.body.dataset.run = "";
  showActivity("");
  element("presets").value = "";
  for (const id of ["problem", "result", "text"]) show(id, "");
  lessonPanel.show(undefined);
  editor.clear();
  setRecording(false);
  unsaved.hasActions = false;
  player.reset(false, false);
  openPanel(false);
  showPage(page);
}

function showPage(page) {
  document.body.dataset.page = page;
  element("class").hidden = page !== "class";
}

const findLesson = (name) => lessons.find(({ number }) => name === `lesson-${number}`);

// What the engine needs for a run.
function settings({ name, text, changes, seed, speed, at, actions }) {
  const lesson = findLesson(name);
  const preset = lesson?.preset ?? name;
  return {
    name: preset,
    text: text ?? presets.find((known) => known.name === preset)?.text ?? "",
    changes: lesson && text === undefined ? [...lesson.changes, ...changes] : changes,
    seed: seed || (text === undefined && lesson?.seed) || "",
    speed: speed ?? "",
    at: at ?? "",
    actions: actions ?? [],
  };
}

function simulate(next, { keepsEditor = false, isRewind = false } = {}) {
  run = { changes: [], ...next };
  const lesson = findLesson(run.name);
  showChoice();
  lessonPanel.show(lesson, lesson === lessons.at(-1), run.changes);
  if (!keepsEditor) editor.fill(run, settings(run));
  // A moment, a seed or a text belongs to a single run, which is the one with the change.
  const isWhole = lesson && !run.at && !run.seed && !run.speed && !run.actions?.length && run.text === undefined;
  const whole = isWhole && { lesson: { number: lesson.number, tried: run.changes, runs: run.lessonRuns ?? [] } };
  start({ run: "simulate", ...settings(run), step: Number(run.step), isRewind, ...whole });
}

function beginLesson() {
  send({ action: "next-step" });
  focusDashboard();
}

function tryChanges(changes) {
  const { name, text, seed, speed } = run;
  if (unsaved.mayDiscard()) rerun({ name, text, seed, speed, changes });
}

function rerun(next, options) {
  simulate(next, options);
  history.replaceState(null, "", formatLink(run));
}

/**
 * Starts another preset, as a link to it would, so that Back returns to where the visitor was.
 * @param {Partial<import("./links.js").Run>} next
 */
function visit(next) {
  simulate(next);
  history.pushState(null, "", formatLink(run));
}

// The present status of the simulation, and its `runs` with the user's actions.
function describe() {
  const { port1, port2 } = new MessageChannel();
  worker.postMessage({ describe: port2 }, [port2]);
  return new Promise((resolve) => { port1.onmessage = ({ data }) => resolve(data); });
}

// A run always has the same history, so it starts again and hurries to the moment.
async function rewind(seconds) {
  const { runs: [played], speed, storySetsSpeed } = await describe();
  if (played.omissions.length > 0 && !confirm(`Going back discards ${played.omissions.join(", ")}. Go back anyway?`)) return;
  const pace = !storySetsSpeed && { speed: speed === null ? "max" : `${speed}x` };
  rerun({ ...runUntil(running, played, seconds), ...pace }, { keepsEditor: true, isRewind: true });
}

const handlers = {
  presets: (value, data) => {
    presets = value;
    lessons = data.lessons;
    fillList();
    open();
  },
  cells: (cells, data) => screen.draw(cells, data),
  text: (text) => show("text", text),
  news: (news) => news && show("news", news),
  status: (status) => {
    player.show(status);
    const hasChanged = status.changeCount > changeCount;
    changeCount = status.changeCount;
    if (hasChanged) unsaved.hasActions = true;
    if (!preparing) {
      lessonPanel.follow({
        // The slides with a text to hash come before the run that the question is about.
        isFirst: status.slide.isFirst || status.hashedText !== null,
        // On a phone, the written answer would push the comparison off the screen.
        isAnswer: status.slide.isAnswer && !phone.matches,
      });
      keyboard.followHashedText(status.hashedText);
      showActivity(status.isSkipping ? "Skipping ahead…" : "");
      followInAddress(status, hasChanged);
    }
    if (status.isOnStage !== isOnStage && status.seconds > 0) {
      isOnStage = status.isOnStage;
      resize();
    }
    showActions(status.actions);
    if (status.account) accountPanel.show(status.account);
  },
  field: (field) => touchField.show(field),
  rewind,
  paid: (mistake) => accountPanel.answer(mistake),
  started: () => keyboard.greetRun(!(running.step > 1) && !running.at && !running.lessonRuns?.length),
  problem: (problem) => show("problem", problem),
  result: ({ trace_hash, elapsed, failed, graded }) => {
    const verdict = failed ? "An expectation is missed" : "All expectations are met";
    show("result", `${graded ? verdict : "The run has been changed, so it has no verdict"} after ${elapsed}. Trace hash ${trace_hash}`);
  },
  copied: async (text) => (await copyText(text)) || offer(text),
  preset: ({ text, name }) => {
    save(text, `${name ?? `${running.name}-manual`}.toml`, "application/toml");
    unsaved.markSaved(running);
  },
  recording: (began) => setRecording(began),
  recorded: (bytes) => {
    // After a double click, the second answer is empty.
    if (bytes.length > 0) save(bytes, `${running.name}.jsonl`, "application/jsonl");
    setRecording(false);
  },
  // A member of a class returns to its form, and others to the first screen.
  left: () => {
    if (!unsaved.mayDiscard()) return;
    if (!running.port) history.pushState(null, "", location.pathname);
    open();
  },
};

// ---- The address ----

function open() {
  const { run: linked, mistakes } = parseLink(location.hash.slice(1));
  const { name } = linked;
  const refuse = (mistake) => {
    leave("welcome");
    mistakes.unshift(mistake);
  };
  if (location.hash.length <= 1) leave("welcome");
  else if (/^join(=|$)/.test(name) && !linked.text) {
    const port = Number(/^join=(\d+)$/.exec(name)?.[1]);
    if (port >= 1 && port <= 65535) askName(port);
    else refuse(`"${name}" in the link names no port: write it as join=8080`);
  } else if (!name || linked.text || findLesson(name) || presets.some((preset) => preset.name === name)) {
    simulate({ ...linked, name: name || FIRST });
  } else if (name.startsWith("lesson")) refuse(`there is no ${name}: the lessons are lesson-0 to lesson-${lessons.at(-1).number}`);
  else refuse(`there is no preset named ${name}: choose one from the list`);
  if (mistakes.length > 0) show("problem", mistakes.join("\n"));
}

/**
 * The address of a class's node, which is that of its form, or of a replay, which is that of the
 * first screen.
 * @param {{port?: number}} shown
 */
function unlinkedAddress({ port }) {
  return new URL(port ? `#join=${port}` : location.pathname, location.href).href;
}

// The part after # that leads others to what the dashboard shows, and what it has to omit.
async function link() {
  if (running.port) return { fragment: `#join=${running.port}`, omissions: [] };
  const described = running;
  const description = await describe();
  const fragment = formatLink(shownRun(described, description, Boolean(findLesson(described.name))));
  return { fragment, omissions: description.runs.flatMap(({ omissions }) => omissions) };
}

// Visitors also copy the address bar, and load the page again, so it follows each step and each action.
async function followInAddress({ slide, isSkipping }, hasChanged) {
  if (document.body.dataset.run !== "simulate" || run !== running) return;
  const isNewStep = !isSkipping && slide.isWaiting && slide.step && slide.step !== addressedStep;
  // The address that has led to the first step still does.
  const isOutdated = hasChanged || (isNewStep && (addressedStep || slide.step > 1));
  if (isNewStep) addressedStep = slide.step;
  if (!isOutdated) return;
  const { href } = location;
  const { fragment } = await link();
  // The visitor may have followed a link meanwhile.
  if (run === running && location.href === href) history.replaceState(null, "", fragment);
}

// For a browser that does not allow to copy.
function offer(text) {
  element("uncopied").value = text;
  element("by-hand").showModal();
  element("uncopied").select();
}

// ---- A node of a class: #join=8080 ----

function askName(port) {
  leave("class");
  run = { port };
  element("name").value = sessionStorage.getItem("name") ?? "";
  element("name").focus();
}

element("class").onsubmit = (event) => {
  event.preventDefault();
  const name = element("name").value.normalize();
  sessionStorage.setItem("name", name);
  run = { name: name || "node", port: run.port };
  start({ run: "join", address: `${location.hostname}:${run.port}`, name, key: secretKey() });
};

// Remains when the page is loaded again, and with it the node's coins. Each tab has its own.
function secretKey() {
  const saved = sessionStorage.getItem("key")?.split(",").map(Number);
  const key = saved ? Uint8Array.from(saved) : crypto.getRandomValues(new Uint8Array(32));
  sessionStorage.setItem("key", key.join());
  return key;
}

// ---- Presets and lessons ----

function fillList() {
  const group = (label, options) => {
    const list = document.createElement("optgroup");
    list.label = label;
    list.append(...options.map(([value, text]) => new Option(text, value)));
    return list;
  };
  const option = ({ name, title }) => [name, `${name}: ${title}`];
  element("presets").append(
    group("Demos", presets.filter(({ isDemo }) => isDemo).map(option)),
    group("Lessons", lessons.map(({ number, title }) => [`lesson-${number}`, `Lesson ${number}: ${title}`])),
    group("Other presets", presets.filter(({ isDemo }) => !isDemo).map(option)),
  );
}

// A preset from a file is not in the list.
function showChoice() {
  const list = element("presets");
  list.value = run.name ?? "";
  if (list.selectedIndex < 0) list.value = "";
}

// The text of a run's preset with its changes, or nothing if they have a mistake.
function expand(asked) {
  const helper = new Worker("worker.js", { type: "module" });
  helper.postMessage({ module: program, expand: { ...settings(asked), speed: "", at: "", actions: [], theme: "" } });
  return new Promise((resolve) => {
    helper.onmessage = ({ data }) => {
      helper.terminate();
      resolve(data.whole);
    };
  });
}

function openPanel(isOpen) {
  const opens = isOpen && element("panel").hidden;
  element("panel").hidden = !isOpen;
  if (opens) {
    editor.applyChanges();
    element("panel").scrollIntoView({ block: "nearest" });
  }
  element("change").setAttribute("aria-expanded", isOpen);
  resize();
}

// ---- Controls ----

element("presets").onchange = ({ target }) => {
  if (!unsaved.mayDiscard()) showChoice();
  // The presets that an arrow key passes through don't belong in the history.
  else if (keyboard.isBrowsingList && run.name) rerun({ name: target.value });
  else visit({ name: target.value });
};
element("change").onclick = () => {
  openPanel(element("panel").hidden);
  if (!element("panel").hidden) focusField("preset");
};
element("panel").onsubmit = (event) => {
  event.preventDefault();
  if (unsaved.mayDiscard({ keepsEdits: true })) rerun(editor.edited, { keepsEditor: true });
};
element("link").onclick = async ({ target }) => {
  const { fragment, omissions } = await link();
  const address = new URL(fragment, location.href).href;
  if (omissions.length > 0) show("problem", `the link omits ${omissions.join(", ")}, so it may open a different run`);
  if (!(await copyText(address))) return offer(address);
  unsaved.markSaved(running);
  target.textContent = "Copied";
  setTimeout(() => { target.textContent = "Copy link"; }, 2000);
};
element("close").onclick = () => {
  element("by-hand").close();
  focusDashboard();
};
element("record").onclick = () => send({ record: !unsaved.isRecording });
element("open").onchange = ({ target }) => {
  if (target.files[0]) openFile(target.files[0]);
  target.value = "";
};
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => {
  event.preventDefault();
  if (event.dataTransfer.files[0]) openFile(event.dataTransfer.files[0]);
});
addEventListener("hashchange", ({ oldURL }) => {
  if (presets.length === 0) showLoadingPage();
  else if (unsaved.mayDiscard()) open();
  else history.pushState(null, "", oldURL);
});
// Going back from a replay or a node may keep the address, and then there is no hashchange.
addEventListener("popstate", () => {
  const isUnlinked = ["replay", "join"].includes(document.body.dataset.run);
  if (isUnlinked && location.href === unlinkedAddress(running)) open();
});

async function openFile(file) {
  const isPreset = /\.toml$/i.test(file.name);
  const name = file.name.replace(/\.(toml|jsonl.*)$/i, "");
  try {
    const content = await (isPreset ? readPreset(file) : readRecording(file));
    if (!unsaved.mayDiscard()) return;
    if (isPreset) return visit({ name, text: content });
    run = { name };
    start({ run: "replay", recording: content }, [content]);
  } catch (error) {
    show("problem", `cannot read ${file.name}: ${error.message}`);
  }
}

function save(content, name, type) {
  const anchor = document.createElement("a");
  anchor.href = URL.createObjectURL(new Blob([content], { type }));
  anchor.download = name;
  anchor.click();
  setTimeout(() => URL.revokeObjectURL(anchor.href), 60_000);
}

function setRecording(isOn) {
  unsaved.isRecording = isOn;
  element("record").setAttribute("aria-pressed", isOn);
  element("record").textContent = isOn ? "Save recording" : "Record";
  // A seek to an earlier moment starts another run.
  element("time").disabled = isOn;
}

// ---- The dashboard ----

const send = (message) => worker?.postMessage(message);
const actionButtons = document.querySelectorAll("[data-action]");

for (const button of actionButtons) button.onclick = () => send({ action: button.dataset.action });
for (const button of document.querySelectorAll("[data-key]")) button.onclick = () => send({ key: button.dataset.key });

// The style sheet hides the disabled buttons.
function showActions(actions) {
  const focused = document.activeElement;
  for (const button of actionButtons) button.disabled = !actions.includes(button.dataset.action);
  if (focused.disabled) canvas.focus();
}

element("more").onclick = ({ target }) => {
  element("keys").hidden = !element("keys").hidden;
  target.setAttribute("aria-expanded", !element("keys").hidden);
};

const canvas = element("screen");
canvas.onclick = (event) => send({ click: screen.cellAt(event) });
canvas.oncontextmenu = (event) => {
  event.preventDefault();
  send({ rightClick: screen.cellAt(event) });
};
canvas.addEventListener("wheel", (event) => {
  // A window that is too small for the dashboard scrolls.
  if (canvas.parentElement.scrollHeight > canvas.parentElement.clientHeight) return;
  event.preventDefault();
  send({ wheel: [...screen.cellAt(event), event.deltaY < 0] });
}, { passive: false });

function fit() {
  const { clientWidth, clientHeight } = canvas.parentElement;
  return screen.fit(clientWidth, clientHeight, isOnStage);
}

function resize() {
  send({ size: fit() });
}
new ResizeObserver(resize).observe(canvas.parentElement);

function show(id, text) {
  setText(id, text);
  if (id === "problem") element(id).hidden = !text;
}

// ---- Start ----

// The first screen does not wait for the program.
function showLoadingPage() {
  showPage(location.hash.length > 1 ? "" : "welcome");
}

showLoadingPage();
try {
  program = await loadProgram();
  start({ catalog: true });
} catch (error) {
  showActivity("");
  show("problem", `the program cannot be loaded: ${error.message}`);
}
