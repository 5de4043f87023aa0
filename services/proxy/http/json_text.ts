/** Writes JSON in pieces: a list of thousands must neither hold up everything else nor be in memory at once. */
import type { Pacer } from "../../../lib/async/pacer.ts";

/** So many items of a list are written in one go. */
const ITEMS_AT_ONCE = 64;

function isList(value: unknown): value is Iterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.iterator in value;
}

function* listPieces(items: Iterable<unknown>): Generator<string> {
  let text = "[";
  let count = 0;
  for (const item of items) {
    if (count > 0) text += ",";
    text += JSON.stringify(item);
    if (++count % ITEMS_AT_ONCE > 0) continue;
    yield text;
    text = "";
  }
  yield `${text}]`;
}

/** As `JSON.stringify`, for a value whose long lists are at its top or one level below. */
function* jsonPieces(value: unknown): Generator<string> {
  if (isList(value)) return yield* listPieces(value);
  if (typeof value !== "object" || value === null) return yield JSON.stringify(value);
  let text = "{";
  let separator = "";
  for (const [name, member] of Object.entries(value)) {
    if (member === undefined) continue;
    text += `${separator}${JSON.stringify(name)}:`;
    separator = ",";
    if (!isList(member)) {
      text += JSON.stringify(member);
      continue;
    }
    for (const piece of listPieces(member)) {
      yield text + piece;
      text = "";
    }
  }
  yield `${text}}`;
}

/** So many pieces are written before others have their turn: a few milliseconds' work. */
const PIECES_AT_ONCE = 8;

async function* withPauses(
  first: string,
  rest: Generator<string>,
  pacer: Pacer,
): AsyncGenerator<Uint8Array> {
  const encoder = new TextEncoder();
  yield encoder.encode(first);
  let pieces = 0;
  for (const piece of rest) {
    if (++pieces % PIECES_AT_ONCE === 0) await pacer.rest();
    yield encoder.encode(piece);
  }
}

/** A body with the value: whole where it is short, else as it is written. */
export function jsonBody(value: unknown, pacer: Pacer): BodyInit {
  const pieces = jsonPieces(value);
  let text = "";
  for (let i = 0; i < PIECES_AT_ONCE; i++) {
    const { value: piece, done } = pieces.next();
    if (done === true) return text;
    text += piece;
  }
  return ReadableStream.from(withPauses(text, pieces, pacer));
}
