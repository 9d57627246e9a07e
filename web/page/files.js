// The files that the page opens: recordings and presets

const MAX_FILE_MIB = 256;
// A recording of the page ends with the line that crosses its limit.
const MAX_FILE_BYTES = (MAX_FILE_MIB + 1) * 2 ** 20;
// The address holds the text of a preset, and Chromium allows it 2 MiB.
const MAX_PRESET_KIB = 512;

/**
 * Reads a recording, which may be compressed with gzip. Throws as soon as it has more than the limit.
 * @param {Blob} file
 */
export async function readRecording(file) {
  const tooLong = new Error(`it has more than ${MAX_FILE_MIB} MiB: play it with \`rumormill replay\``);
  if (file.size > MAX_FILE_BYTES) throw tooLong;
  const magic = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  if (magic[0] !== 0x1f || magic[1] !== 0x8b) return file.arrayBuffer();
  let size = 0;
  const limit = new TransformStream({
    transform(chunk, output) {
      size += chunk.length;
      if (size > MAX_FILE_BYTES) throw tooLong;
      output.enqueue(chunk);
    },
  });
  try {
    return await new Response(file.stream().pipeThrough(new DecompressionStream("gzip")).pipeThrough(limit)).arrayBuffer();
  } catch {
    // A response does not pass on why its stream failed.
    throw size > MAX_FILE_BYTES ? tooLong : new Error("its compressed data is damaged");
  }
}

/**
 * Reads the text of a preset. Unlike `Blob.text`, a FileReader also decodes UTF-16, which editors on Windows save.
 * @param {Blob} file
 * @returns {Promise<string>}
 */
export async function readPreset(file) {
  if (file.size === 0) throw new Error("it is empty");
  if (file.size > MAX_PRESET_KIB * 2 ** 10) {
    throw new Error(`it has more than ${MAX_PRESET_KIB} KiB: run it with \`rumormill cluster\``);
  }

  const reader = new FileReader();
  reader.readAsText(file);
  await new Promise((resolve) => { reader.onloadend = resolve; });
  if (reader.error) throw reader.error;
  return String(reader.result);
}
