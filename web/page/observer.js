// The status of a simulation, for the controls of the page
//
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

export class Observer {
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
