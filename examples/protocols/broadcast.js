// Broadcast by flooding, on the line protocol itself and without packages. It has the same messages as the version in Python.
// The argument is the number of messages that each node starts per second (default: 0.2).
"use strict";

const { createHash } = require("node:crypto");
const { createInterface } = require("node:readline");

const RATE = Number(process.argv[2] ?? 0.2);
if (!(RATE > 0)) throw new Error(`the rate must be a number above 0, not ${process.argv[2]}`);

/** @typedef {{ id: string, sent: number }} Rumor */
/**
 * The fields that this protocol reads. Which of them an event has depends on `event`.
 * @typedef {{ event: string, node: string, time: number, seed: number, peer: string, from: string, data: Rumor }} NodeEvent
 */

/** The actions of the current event. They are written together, which is much faster. @type {object[]} */
const actions = [];

class Broadcast {
  /** @param {number} seed */
  constructor(seed) {
    this.seed = seed;
    this.draws = 0;
    /** @type {Set<string>} */
    this.peers = new Set();
    /** @type {Set<string>} */
    this.seen = new Set();
    this.received = 0;
    this.delivered = 0;
    this.delay = 0;
  }

  /** Returns 32 random bytes. `Math.random` cannot be seeded, so a run that used it would not repeat. */
  randomBytes() {
    return createHash("sha256").update(`${this.seed} ${this.draws++}`).digest();
  }

  setTimer() {
    const uniform = this.randomBytes().readUInt32BE() / 2 ** 32;
    actions.push({ do: "timer", after: -Math.log(1 - uniform) / RATE, name: "start" });
  }

  /** Ignores the events that it does not know, as every program must. @param {NodeEvent} event */
  handle(event) {
    switch (event.event) {
      case "start":
        this.setTimer();
        break;
      case "peer-connected":
        this.peers.add(event.peer);
        break;
      case "peer-disconnected":
        this.peers.delete(event.peer);
        break;
      case "timer":
        this.flood({ id: this.randomBytes().toString("hex", 0, 8), sent: event.time }, event.node);
        this.setTimer();
        break;
      case "message":
        this.receive(event);
        break;
    }
  }

  /** @param {NodeEvent} event */
  receive({ from, data: rumor, time }) {
    this.received += 1;
    if (this.seen.has(rumor.id)) return;
    this.delivered += 1;
    this.delay += time - rumor.sent;
    actions.push({ do: "set", name: "messages_per_delivery", value: Math.round((100 * this.received) / this.delivered) / 100 });
    actions.push({ do: "set", name: "latency_ms", value: Math.round((1000 * this.delay) / this.delivered) });
    this.flood(rumor, from);
  }

  /**
   * @param {Rumor} rumor
   * @param {string} source
   */
  flood(rumor, source) {
    this.seen.add(rumor.id);
    for (const peer of this.peers) {
      if (peer !== source) actions.push({ do: "send", to: peer, kind: "rumor", data: rumor });
    }
  }
}

/** One process serves all nodes of a run. @type {Map<string, Broadcast>} */
const nodes = new Map();

// Nothing else keeps the process alive, so it exits when its input closes.
createInterface({ input: process.stdin }).on("line", (line) => {
  /** @type {NodeEvent} */
  const event = JSON.parse(line);
  if (event.event === "start") nodes.set(event.node, new Broadcast(event.seed));
  nodes.get(event.node)?.handle(event);
  actions.push({ do: "done" });
  process.stdout.write(actions.map((action) => `${JSON.stringify(action)}\n`).join(""));
  actions.length = 0;
});
