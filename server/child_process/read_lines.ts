/** Splits the output of a child process into lines. */

/** Longer lines are truncated to this many characters, to bound memory use. */
const LINE_LENGTH_MAX = 1 << 20;

export async function readLines(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  onLine: (line: string) => void,
): Promise<void> {
  let rest = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!.slice(0, LINE_LENGTH_MAX);
    lines.forEach(onLine);
  }
  if (rest !== "") onLine(rest);
}
