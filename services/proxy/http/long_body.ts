/** Parses a body whose list is long, in steps. */
import type { Steps } from "../../../lib/async/pacer.ts";
import { decodeBody, parseBody } from "./body.ts";
import { JsonSpans } from "./json_spans.ts";

/** The items of a list that is a member of the body: `{"records":[{...},...]}`. */
const ITEM_LEVEL = 2;

/** So many bytes are looked through in one step. */
const SCANNED_AT_ONCE = 256 * 1024;

/**
 * The body without the items of its lists, and these; undefined where there is no body. Items that are no
 * objects stay in the body. Throws an `HttpError` for what is no JSON.
 */
export function* parseLongBody(
  bytes: Uint8Array,
): Steps<{ readonly body: unknown; readonly items: readonly unknown[] } | undefined> {
  const spans = new JsonSpans(ITEM_LEVEL);
  const items: unknown[] = [];
  let rest = "";
  let begin = 0;
  let end = 0;
  for (let from = 0; from < bytes.length; from += SCANNED_AT_ONCE) {
    const piece = bytes.subarray(0, Math.min(from + SCANNED_AT_ONCE, bytes.length));
    for (let at = from; (at = spans.next(piece, at)) >= 0;) {
      if (spans.isInside) {
        begin = at - 1;
        rest += `${decodeBody(bytes.subarray(end, begin))}0`;
      } else {
        items.push(parseBody(decodeBody(bytes.subarray(begin, at))));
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
