/**
 * Serializes JSON in chunks, so that a long array neither blocks the event loop nor is held in
 * memory as a whole.
 */
import type { Scheduler } from "../../../lib/async/scheduler.ts";

const ITEMS_PER_CHUNK = 64;

function isList(value: unknown): value is Iterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.iterator in value;
}

function* listChunks(items: Iterable<unknown>): Generator<string> {
  let text = "[";
  let count = 0;
  for (const item of items) {
    if (count > 0) text += ",";
    text += JSON.stringify(item);
    if (++count % ITEMS_PER_CHUNK > 0) continue;
    yield text;
    text = "";
  }
  yield `${text}]`;
}

/**
 * Like `JSON.stringify`, but splits arrays at the top level, or one level below it, into chunks.
 */
function* jsonChunks(value: unknown): Generator<string> {
  if (isList(value)) return yield* listChunks(value);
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
    for (const chunk of listChunks(member)) {
      yield text + chunk;
      text = "";
    }
  }
  yield `${text}}`;
}

/** The number of chunks between yields to the event loop, which is a few milliseconds of work. */
const CHUNKS_PER_SLICE = 8;

async function* encodePaced(
  first: string,
  rest: Generator<string>,
  scheduler: Scheduler,
): AsyncGenerator<Uint8Array> {
  const encoder = new TextEncoder();
  yield encoder.encode(first);
  let chunks = 0;
  for (const chunk of rest) {
    if (++chunks % CHUNKS_PER_SLICE === 0) await scheduler.yield();
    yield encoder.encode(chunk);
  }
}

/** Returns the response body for a value: a string if it is short, otherwise a stream. */
export function jsonBody(value: unknown, scheduler: Scheduler): BodyInit {
  const chunks = jsonChunks(value);
  let text = "";
  for (let i = 0; i < CHUNKS_PER_SLICE; i++) {
    const { value: chunk, done } = chunks.next();
    if (done === true) return text;
    text += chunk;
  }
  return ReadableStream.from(encodePaced(text, chunks, scheduler));
}
