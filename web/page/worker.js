// Runs one simulation or replay. The page ends the worker to end the run.
import start, { Playground, lessons, presets } from "./rumormill.js";
import { Observer } from "./observer.js";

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

// A preset with its changes. The engine saves none without a manual fault, so one is made and taken out of the text.
function expand(settings) {
  const engine = handlers.simulate(settings);
  engine.key("x");
  engine.key("Enter");
  return wholePreset(engine)?.replace(/^\[\[timeline]]\nat = "0s"\nfault = { kill = .*\n+/m, "");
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
    if (data.expand) attempt(() => postMessage({ whole: expand(data.expand) }));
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
