// Files with a recording

const MAX_FILE_MIB = 256;
// A recording of the page ends with the line that crosses its limit.
const MAX_FILE_BYTES = (MAX_FILE_MIB + 1) * 2 ** 20;

/**
 * Reads a file, which may be compressed with gzip. Throws as soon as it has more than the limit.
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
 * The first line of a recording. It is empty if it is not JSON in UTF-8.
 * @param {ArrayBuffer} recording
 * @returns {{preset?: string, seed?: number, engine?: string}}
 */
export function recordingHeader(recording) {
  const bytes = new Uint8Array(recording);
  try {
    return JSON.parse(new TextDecoder().decode(bytes.subarray(0, Math.max(0, bytes.indexOf(10))))) ?? {};
  } catch {
    return {};
  }
}
