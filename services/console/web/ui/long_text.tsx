/** Text of any length. The browser lays out only the chunks that are in view. */

const CHUNK_LENGTH = 8_192;

/** Splits after a line break if there is one, and never inside a surrogate pair. */
function chunksOf(text: string): string[] {
  const chunks: string[] = [];
  for (let start = 0; start < text.length;) {
    let chunk = text.slice(start, start + CHUNK_LENGTH);
    if (start + chunk.length < text.length) {
      const lineEnd = chunk.lastIndexOf("\n") + 1;
      if (lineEnd > 0) chunk = chunk.slice(0, lineEnd);
      else if (/[\ud800-\udbff]/.test(chunk.at(-1)!)) chunk = chunk.slice(0, -1);
    }
    chunks.push(chunk);
    start += chunk.length;
  }
  return chunks;
}

export function LongText({ text }: { readonly text: string }) {
  if (text.length <= CHUNK_LENGTH) return text;
  return chunksOf(text).map((chunk, i) => <span key={i} className="chunk">{chunk}</span>);
}
