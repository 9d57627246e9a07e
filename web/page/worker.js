// Runs one simulation or replay. The page ends the worker to end the run.
import start, { Playground, lessons, presets } from "./rumormill.js";

// ---- The status of a simulation, for the controls of the page ----

// The engine describes its present state at the start of each recording, so the status comes from a recording that ends at once. The
// engine has only one, so the recording of the user is collected here too, in parts.

/**
 * @typedef {object} Status
 * @property {number} seconds The time of the latest event.
 * @property {boolean} isPaused
 * @property {string} speed Such as `4x` or `max`.
 * @property {string} note The latest note of the story.
 * @property {boolean} waitsForReader The story has paused the run.
 * @property {boolean} hasFaults Some fault is active.
 * @property {boolean} hasManualFaults The user has made a fault in this run.
 */

const STATUS_MS = 250;
/** Large networks are asked less often: the wait is at least this many times as long as the answer took. */
const [WAIT_FACTOR, WAIT_FACTOR_AFTER_INPUT] = [20, 2];
const FULL_SPEED = 2 ** 32 - 1;
const MAX_RECORDING_BYTES = 256 * 2 ** 20;

class Observer {
  /** @type {Status | undefined} */
  status;
  /** @type {Uint8Array<ArrayBuffer>[] | undefined} The recording of the user. */
  parts;
  /** The bytes in `parts`, and those at the start of the next part that only repeat the state. */
  size = 0;
  repeated = 0;
  /** When the engine was asked last, and how long it took. */
  asked = -Infinity;
  cost = 0;
  hadInput = false;

  /** @param {{record(): boolean, recording(): Uint8Array<ArrayBuffer>}} engine */
  constructor(engine) {
    this.engine = engine;
  }

  /** Returns the status if it is time for a new one. */
  poll() {
    if (this.status?.isPaused && !this.hadInput) return undefined;
    const wait = this.hadInput ? this.cost * WAIT_FACTOR_AFTER_INPUT : Math.max(STATUS_MS, this.cost * WAIT_FACTOR);
    return performance.now() - this.asked < wait ? undefined : this.read();
  }

  read() {
    const began = performance.now();
    this.collect();
    this.engine.record();
    const state = this.engine.recording();
    if (this.parts) this.engine.record();
    this.repeated = state.length;
    this.status = statusOf(new TextDecoder().decode(state).trimEnd(), this.status);
    this.asked = performance.now();
    this.cost = this.asked - began;
    this.hadInput = false;
    return this.status;
  }

  beginRecording() {
    [this.parts, this.size, this.repeated] = [[], 0, 0];
    return this.engine.record();
  }

  endRecording() {
    this.collect();
    const recording = new Blob(this.parts);
    this.parts = undefined;
    return recording;
  }

  collect() {
    if (!this.parts) return;
    const part = this.engine.recording().slice(this.repeated);
    const room = MAX_RECORDING_BYTES - this.size;
    if (room <= 0) return;
    // It ends with a whole line.
    this.parts.push(part.length > room ? part.subarray(0, part.indexOf(10, room) + 1) : part);
    this.size += part.length;
  }
}

/**
 * @param {string} lines A recording.
 * @param {Status} [before]
 * @returns {Status}
 */
function statusOf(lines, before) {
  /** @param {number} index */
  const lineAt = (index) => {
    const end = lines.indexOf("\n", index);
    return JSON.parse(lines.slice(lines.lastIndexOf("\n", index) + 1, end < 0 ? undefined : end));
  };
  const [clock, scene, faults, timeline] = ["clock", "scene", "faults", "timeline"].map((control) => {
    const index = lines.lastIndexOf(`"control":"${control}"`);
    return index < 0 ? undefined : lineAt(index);
  });
  const isPaused = clock?.c.mode === "Paused";
  const percent = clock?.c.speed_percent ?? 100;
  /** @type {{text: string}[]} */
  const entries = timeline?.c.lines ?? [];
  return {
    seconds: (lineAt(lines.length - 1).t ?? 0) / 1e6,
    isPaused,
    speed: percent === FULL_SPEED ? "max" : `${percent / 100}x`,
    note: scene?.c.note ?? before?.note ?? "",
    waitsForReader: isPaused && Boolean(scene?.c.pause) && clock.t - scene.t < 1e6,
    hasFaults: faults?.c.faults.length > 0,
    hasManualFaults: Boolean(before?.hasManualFaults) || entries.some(({ text }) => text.endsWith(", manual")),
  };
}

// ---- The run ----

// Thirty frames a second.
const FRAME_MS = 1000 / 30;
const TEXT_MS = 2000;

let playground;
// Only a simulation has one.
let observer;
// When the next frame is due.
let due = 0;
// Identifies the size of the canvas for which the cells are.
let version;
let told = 0;
let result = "";
const channel = new MessageChannel();
channel.port1.onmessage = turn;

function turn() {
  const wait = attempt(() => playground.turn());
  if (wait === undefined) return;
  if (socket) send();
  draw();
  const status = observer?.poll();
  if (status) postMessage({ status });
  // A message arrives at once; a timer would wait at least 4 ms.
  if (wait < 1) channel.port2.postMessage(0);
  else setTimeout(turn, Math.min(wait, due > performance.now() ? due - performance.now() : FRAME_MS));
}

function draw() {
  const now = performance.now();
  if (now < due) return;
  // A late frame does not delay the following ones.
  due = Math.max(due + FRAME_MS, now);
  const cells = playground.draw();
  if (cells.length > 0) {
    postMessage({ cells, symbols: playground.symbols(), version }, [cells.buffer]);
  }
  if (now - told >= TEXT_MS) {
    told = now;
    tell(false);
  }
  for (const [name, value] of [["copied", playground.copied()], ["preset", playground.saved_preset()]]) {
    if (value !== undefined) postMessage({ [name]: value });
  }
  const latest = playground.result();
  if (latest !== result) {
    result = latest;
    postMessage({ result: JSON.parse(latest) });
  }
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

// The engine knows its peer only by an IP address. A host with a name, as usual under HTTPS, gets that of this machine.
const numeric = (address) => (/^([\d.]+|\[.*\]):\d+$/.test(address) ? address : address.replace(/.*:/, "127.0.0.1:"));

// ---- Messages of the page ----

function runCommand(engine, text) {
  // In an open pop-up, Enter would confirm that.
  engine.key("Escape");
  engine.key(":");
  engine.paste(text);
  engine.key("Enter");
}

// The preset of a run, with its changes and manual faults.
function wholePreset(engine) {
  runCommand(engine, "save");
  return engine.saved_preset()?.replace(/^(title = .*), with manual faults/m, "$1");
}

const handlers = {
  join: ({ name, key, address, theme }) => Playground.join(name, key, numeric(address), theme),
  simulate: ({ name, text, changes, seed, speed, at, theme }) =>
    Playground.simulate(name, text, changes, seed, speed, at, theme),
  replay: ({ recording, theme }) => Playground.replay(new Uint8Array(recording), theme),
};

onmessage = async ({ data }) => {
  if (data.module) {
    await start({ module_or_path: data.module });
    if (data.catalog) postMessage({ presets: JSON.parse(presets()), lessons: JSON.parse(lessons()) });
    if (data.expand) attempt(() => postMessage({ whole: wholePreset(handlers.simulate(data.expand)) }));
    if (!data.run) return;
    playground = attempt(() => handlers[data.run](data));
    if (!playground) return;
    if (data.run === "simulate") observer = new Observer(playground);
    resize(data.size);
    postMessage({ started: true });
    if (data.address) connect(data.address);
    return turn();
  }
  if (!playground) return;
  if (data.size) resize(data.size);
  if (data.key && playground.key(...data.key)) postMessage({ left: true });
  if (data.click) playground.click(...data.click);
  if (data.wheel) playground.wheel(...data.wheel);
  if (data.paste) playground.paste(data.paste);
  if (data.command) runCommand(playground, data.command);
  if (data.record === true) postMessage({ recording: observer.beginRecording() });
  if (data.record === false) postMessage({ recorded: observer.endRecording() });
  if (data.describe) {
    const status = observer.read();
    data.describe.postMessage({ ...status, text: status.hasManualFaults ? wholePreset(playground) : undefined });
  }
  if (observer) observer.hadInput = true;
  due = 0;
  draw();
  if (data.key || data.command) tell(true);
};
