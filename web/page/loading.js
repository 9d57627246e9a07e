// Loads the program, and shows what the visitor waits for
import { element, setText } from "./elements.js";

const bar = /** @type {HTMLProgressElement} */ (element("progress"));

/** @param {string} activity What goes on for an unknown time. Empty if nothing does. */
export function showActivity(activity) {
  element("loading").hidden = !activity;
  setText("activity", activity);
  bar.removeAttribute("value");
}

/** Compiles the program while it arrives. */
export async function loadProgram() {
  const response = await fetch("rumormill_bg.wasm");
  // Browsers keep the compiled code only for the response itself, so a copy is counted.
  const counted = showProgress(response.clone());
  const [program] = await Promise.all([WebAssembly.compileStreaming(response), counted]);
  return program;
}

/** @param {Response} response */
async function showProgress(response) {
  if (!response.ok || !response.body) return;
  // scripts/web fills it in.
  const total = Number(bar.dataset.bytes);
  const reader = response.body.getReader();

  let received = 0;
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    received += part.value.length;
    if (total > 0) bar.value = received / total;
  }
}
