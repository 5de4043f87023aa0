/** Helpers for record data that may be JSON. */
import { parseExactJson } from "../../lib/text/exact_json.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";

/** Longer text is not parsed, because parsing blocks the event loop. */
const JSON_BYTES_MAX = 1024 * 1024;

const [QUOTE, BACKSLASH, COLON] = ['"', "\\", ":"].map((character) => character.charCodeAt(0));

export function startsLikeJson(text: string): boolean {
  return /^\s*[{[]/.test(text);
}

/**
 * Parses a JSON object or array, preserving number precision. Returns undefined for any other text.
 */
export function tryParseJson(text: string): unknown {
  if (!startsLikeJson(text) || text.length > JSON_BYTES_MAX) return undefined;
  try {
    return parseExactJson(text);
  } catch (error) {
    // Very deep nesting overflows the parser's stack.
    if (error instanceof SyntaxError || error instanceof RangeError) return undefined;
    throw error;
  }
}

export function isValidJson(text: string): boolean {
  try {
    parsePlainJson(text);
    return true;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof RangeError) return false;
    throw error;
  }
}

/** Whether the text is a JSON object or array. This is faster than `tryParseJson`, which keeps numbers exact. */
export function isJsonContainer(text: string): boolean {
  return startsLikeJson(text) && text.length <= JSON_BYTES_MAX && isValidJson(text);
}

/** The number of object keys in valid JSON text, including duplicates. */
export function countKeys(text: string): number {
  let count = 0;
  let isInString = false;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === BACKSLASH) i++;
    else if (code === QUOTE) isInString = !isInString;
    else if (code === COLON && !isInString) count++;
  }
  return count;
}
