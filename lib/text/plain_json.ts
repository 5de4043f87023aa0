/**
 * `JSON.parse` without a V8 bug in Deno 2.9 and Node.js 24 (https://issues.chromium.org/issues/521080746).
 * V8 compares the source of a name with the names of earlier objects before it resolves escape
 * sequences. After `{"a":1,"\\":2}`, it therefore reads `{"a":1,"\n":2}` as the same object.
 */
import { setOwnProperty } from "../collections/own_property.ts";

type Holder = Record<string, unknown>;
type Parsed = ReturnType<typeof JSON.parse>;

/** `source` is the text of a number. Older runtimes pass no context. */
type Reviver = (
  this: Holder,
  name: string,
  value: unknown,
  context?: { readonly source: string },
) => unknown;

/** Matches at least the last escape sequence of each name. */
const ESCAPED_NAME = /\\.[^"\\]*"\s*:/;
// deno-lint-ignore no-control-regex
const PERCENT_ENCODED = /[\0-\x1f"\\%]/g;

export function mayHaveEscapedName(text: string): boolean {
  return text.includes("\\") && ESCAPED_NAME.test(text);
}

/** Throws `SyntaxError`. Like `JSON.parse`, it converts other arguments, such as null, to text. */
export function parsePlainJson(text: string, reviver?: Reviver): Parsed {
  if (!mayHaveEscapedName(String(text))) return JSON.parse(text, reviver);
  // The message of a syntax error must refer to the original text.
  const value = JSON.parse(text);
  // A wrong name is a prefix of the right name's source, up to at least its first backslash.
  if (reviver === undefined && !hasNameWithBackslash(value)) return value;
  try {
    return JSON.parse(encodeNames(text), function (name, member, ...context: []) {
      if (isContainer(member)) decodeNames(member);
      return reviver ? reviver.call(this, decodeURIComponent(name), member, ...context) : member;
    });
  } catch (error) {
    // With a reviver, the runtime's parser recurses.
    throw error instanceof RangeError ? new SyntaxError("The JSON is nested too deeply") : error;
  }
}

function isContainer(value: unknown): value is Holder {
  return typeof value === "object" && value !== null;
}

function hasNameWithBackslash(root: unknown): boolean {
  const pending = isContainer(root) ? [root] : [];
  for (let holder; (holder = pending.pop()) !== undefined;) {
    if (!Array.isArray(holder) && Object.keys(holder).some((name) => name.includes("\\"))) {
      return true;
    }
    for (const member of Object.values(holder)) if (isContainer(member)) pending.push(member);
  }
  return false;
}

/** Returns JSON whose names need no escape sequences. The text must be valid. */
function encodeNames(text: string): string {
  return text
    .replace(/\\["\\]/g, (escape) => escape === '\\"' ? "\\u0022" : "\\u005c")
    .replace(/("[^"]*")(\s*:)?/g, (found, literal, colon) => {
      if (colon === undefined) return found;
      return `"${JSON.parse(literal).replace(PERCENT_ENCODED, encodeURIComponent)}":`;
    });
}

/** Keeps the order of the members, and the identity of the object, which a reviver has seen. */
function decodeNames(holder: Holder): void {
  if (Array.isArray(holder) || !Object.keys(holder).some((name) => name.includes("%"))) return;
  const members = Object.entries(holder);
  for (const [name] of members) delete holder[name];
  for (const [name, value] of members) setOwnProperty(holder, decodeURIComponent(name), value);
}
