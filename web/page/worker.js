// Runs one simulation or replay. The page ends the worker to end the run.
import start, { Playground, lessons, presets } from "./rumormill.js";

// Thirty frames a second.
const FRAME_MS = 1000 / 30;
// While a run hurries to a moment, its pictures would only delay it.
const SKIPPING_FRAME_MS = 200;
const TEXT_MS = 2000;

let playground;
// When the next frame is due.
let due = 0;
// Identifies the size of the canvas for which the cells are.
let version;
let told = 0;
let result = "";
let status = "";
// The open field of the dashboard as JSON, as the page has it.
let field = "null";
let isSkipping = false;
const channel = new MessageChannel();
channel.port1.onmessage = turn;

function turn() {
  const wait = attempt(() => playground.turn());
  if (wait === undefined) return;
  if (socket) send();
  draw();
  // A message arrives at once; a timer would wait at least 4 ms.
  if (wait < 1) channel.port2.postMessage(0);
  else setTimeout(turn, Math.min(wait, due > performance.now() ? due - performance.now() : FRAME_MS));
}

function draw() {
  const now = performance.now();
  if (now < due) return;
  // A late frame does not delay the following ones.
  due = isSkipping ? now + SKIPPING_FRAME_MS : Math.max(due + FRAME_MS, now);
  const cells = playground.draw();
  if (cells.length > 0) {
    postMessage({ cells, symbols: playground.symbols(), version }, [cells.buffer]);
  }
  if (now - told >= TEXT_MS) {
    told = now;
    tell(false);
  }
  const copied = playground.copied();
  if (copied !== undefined) postMessage({ copied });
  const saved = playground.saved_preset();
  if (saved !== undefined) postMessage({ preset: { text: saved, name: playground.saved_name() } });
  reportField();
  const present = playground.status();
  if (present !== status) {
    status = present;
    const parsed = JSON.parse(present);
    isSkipping = parsed.isSkipping;
    postMessage({ status: parsed });
  }
  const latest = playground.result();
  if (latest !== result) {
    result = latest;
    postMessage({ result: JSON.parse(latest) });
  }
}

function reportField() {
  const present = playground.field();
  if (present !== field) postMessage({ field: JSON.parse(present) });
  field = present;
}

/**
 * The page's own text isn't reported back, because it would overwrite what was typed meanwhile.
 * @param {string} text
 */
function fillField(text) {
  reportField();
  playground.fill_field(text);
  field = playground.field();
}

// For screen readers.
function tell(afterKey) {
  postMessage({ text: playground.text(), news: playground.news(afterKey) });
}

function resize([columns, rows, latest]) {
  version = latest;
  playground.resize(columns, rows);
}

// An error ends the run. The page shows it.
function attempt(action) {
  try {
    return action();
  } catch (error) {
    postMessage({ problem: typeof error === "string" ? error : `the run ended: ${error.message}` });
  }
}

// ---- A node in the page ----

const RETRY_MS = 2000;
let socket;

// Connects, and connects again when the connection is lost.
function connect(address) {
  const report = () => postMessage({ problem: `not connected to ${address}: trying again` });
  socket = new WebSocket(`${location.protocol === "https:" ? "wss" : "ws"}://${address}`);
  // A browser that does not allow the connection may report nothing.
  const timeout = setTimeout(report, RETRY_MS);
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    clearTimeout(timeout);
    attempt(() => playground.set_connected(true));
    postMessage({ problem: "" });
    send();
  };
  socket.onmessage = ({ data }) => {
    try {
      playground.receive(new Uint8Array(data));
    } catch (error) {
      postMessage({ problem: `the connection failed: ${error}` });
      socket.close();
    }
    send();
  };
  socket.onclose = () => {
    clearTimeout(timeout);
    attempt(() => playground.set_connected(false));
    report();
    setTimeout(() => connect(address), RETRY_MS);
  };
}

function send() {
  if (socket.readyState !== WebSocket.OPEN) return;
  const bytes = playground.written();
  if (bytes.length > 0) socket.send(bytes);
  if (!playground.is_connected()) socket.close();
}

// ---- Messages of the page ----

// Returns what is wrong with the payment, or nothing.
function pay({ account, amount }) {
  try {
    playground.pay(account, amount);
    return "";
  } catch (error) {
    return String(error);
  }
}

const handlers = {
  join: ({ name, key, address, theme }) => Playground.join(name, key, address, theme),
  simulate: ({ name, text, changes, seed, speed, at, actions, theme, lesson }) =>
    lesson
      ? Playground.lesson(lesson.number, lesson.tried, JSON.stringify(lesson.runs), theme)
      : Playground.simulate(name, text, changes, seed, speed, at, actions, theme),
  replay: ({ recording, theme }) => Playground.replay(new Uint8Array(recording), theme),
};

// The times of the notes of a stage, from a run that nobody watches.
function findSteps(settings) {
  const run = handlers.simulate(settings);
  let status = JSON.parse(run.status());
  if (!status.hasStage) return [];
  run.seek(status.length);
  do {
    run.turn();
    status = JSON.parse(run.status());
  } while (status.isSkipping && !status.isOver);
  return status.steps;
}

onmessage = async ({ data }) => {
  if (data.module) {
    await start({ module_or_path: data.module });
    if (data.catalog) postMessage({ presets: JSON.parse(presets()), lessons: JSON.parse(lessons()) });
    if (data.expand) attempt(() => postMessage({ whole: handlers.simulate(data.expand).whole_preset() }));
    if (data.findSteps) attempt(() => postMessage({ steps: findSteps(data.findSteps) }));
    if (!data.run) return;
    playground = attempt(() => handlers[data.run](data));
    if (!playground) return;
    resize(data.size);
    if (data.step) playground.go_to_step(data.step);
    postMessage({ started: true });
    if (data.address) connect(data.address);
    return turn();
  }
  if (!playground) return;
  if (data.size) resize(data.size);
  if (data.key && playground.key(data.key)) postMessage({ left: true });
  if (data.click && playground.click(...data.click)) postMessage({ left: true });
  if (data.rightClick) playground.right_click(...data.rightClick);
  if (data.action) playground.trigger(data.action);
  if (data.wheel) playground.wheel(...data.wheel);
  if (data.paste) playground.paste(data.paste);
  if (data.typed !== undefined) fillField(data.typed);
  if (data.prediction !== undefined) playground.predict(data.prediction);
  if (data.hashedText !== undefined) playground.set_hashed_text(data.hashedText);
  if (data.togglePause) playground.toggle_pause();
  if (data.seek !== undefined && !playground.seek(data.seek)) postMessage({ rewind: data.seek });
  if (data.pay) postMessage({ paid: pay(data.pay) });
  if (data.record === true) postMessage({ recording: playground.record() });
  if (data.record === false) postMessage({ recorded: playground.recording() });
  if (data.describe) {
    const runs = JSON.parse(playground.played_runs());
    data.describe.postMessage({ ...JSON.parse(playground.status()), runs });
  }
  due = 0;
  draw();
  if (data.key || data.action) tell(true);
};
