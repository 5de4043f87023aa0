/** Incrementally parses a body that contains a long array. */
import type { Steps } from "../../../lib/async/steps.ts";
import { decodeBody, parseBody } from "./body.ts";
import { JsonSpans } from "./json_spans.ts";

/** The nesting depth of the items in `{"records":[{...},...]}`. */
const ITEM_LEVEL = 2;

const SCAN_STEP_BYTES = 256 * 1024;

/**
 * Returns the array items separately from the rest of the body, in which each is replaced by 0, or
 * undefined if the body is empty. Scalar items stay in the body. Throws an `HttpError` for invalid
 * JSON.
 */
export function* parseLongBody(
  bytes: Uint8Array,
): Steps<{ readonly body: unknown; readonly items: readonly unknown[] } | undefined> {
  const spans = new JsonSpans(ITEM_LEVEL);
  const items: unknown[] = [];
  let rest = "";
  let start = 0;
  let end = 0;
  for (let from = 0; from < bytes.length; from += SCAN_STEP_BYTES) {
    const scanned = bytes.subarray(0, Math.min(from + SCAN_STEP_BYTES, bytes.length));
    for (let at = from; (at = spans.next(scanned, at)) >= 0;) {
      if (spans.isInside) {
        start = at - 1;
        rest += `${decodeBody(bytes.subarray(end, start))}0`;
      } else {
        items.push(parseBody(decodeBody(bytes.subarray(start, at))));
        end = at;
        yield;
      }
    }
    yield;
  }
  rest += decodeBody(bytes.subarray(end));
  if (rest.trim() === "") return undefined;
  const body = parseBody(rest);
  return body === null ? undefined : { body, items };
}
