/**
 * Navigates JSON text without converting it to JavaScript values, which would round large numbers, reorder
 * integer-like member names and drop duplicate members.
 */
import { parsePlainJson } from "./plain_json.ts";
import { TextBuffer } from "./text_buffer.ts";

const DEPTH_MAX = 10_000;

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

const SCALAR = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /["\\/bfnrt]|u[\da-fA-F]{4}/y;

/** Validation records the ends of long values near the root, so that navigation need not scan them again. */
const INDEXED_CHARACTERS_MIN = 128;
const INDEXED_DEPTH_MAX = 2;

type Ends = Map<number, number>;

export type JsonKind = "object" | "array" | "string" | "number" | "boolean" | "null";

const KIND_BY_FIRST_CHARACTER: Readonly<Record<string, JsonKind | undefined>> = {
  "{": "object",
  "[": "array",
  '"': "string",
  n: "null",
  t: "boolean",
  f: "boolean",
};

/** Indexed by the code of a value's first character. */
const KINDS: readonly JsonKind[] = Array.from(
  { length: 0x80 },
  (_, code) => KIND_BY_FIRST_CHARACTER[String.fromCharCode(code)] ?? "number",
);

/** The message is a phrase for users, such as "expected a colon". */
export class JsonSyntaxError extends Error {
  override name = "JsonSyntaxError";

  constructor(readonly offset: number, message: string) {
    super(message);
  }
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}

function skipSpace(text: string, start: number): number {
  let at = start;
  while (at < text.length && isSpace(text.charCodeAt(at))) at++;
  return at;
}

function expected(text: string, at: number, what: string): JsonSyntaxError {
  return new JsonSyntaxError(at, at < text.length ? `expected ${what}` : "it is incomplete");
}

function checkString(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code < 0x20) {
      throw new JsonSyntaxError(at, "a tab or control character in a string must be escaped");
    }
    if (code !== BACKSLASH || text.charCodeAt(++at) === QUOTE) continue;
    ESCAPE.lastIndex = at;
    if (!ESCAPE.test(text)) throw new JsonSyntaxError(at - 1, "write a backslash as \\\\");
  }
  throw new JsonSyntaxError(start, "a string is not closed");
}

function checkScalar(text: string, at: number): number {
  if (text.charCodeAt(at) === QUOTE) return checkString(text, at);
  SCALAR.lastIndex = at;
  if (SCALAR.test(text)) return SCALAR.lastIndex;
  throw expected(text, at, "a value, such as a string in double quotes");
}

/** Returns the start of the member's value. */
function checkName(text: string, start: number): number {
  if (text.charCodeAt(start) !== QUOTE) throw expected(text, start, "a name in double quotes");
  const at = skipSpace(text, checkString(text, start));
  if (text.charCodeAt(at) !== COLON) throw expected(text, at, "a colon");
  return skipSpace(text, at + 1);
}

/** Returns the end of the value. It does not recurse, so that nesting cannot overflow the stack. */
function checkValue(text: string, start: number, ends: Ends): number {
  const closers: number[] = [];
  const starts: number[] = [];
  for (let at = start;;) {
    starts[closers.length] = at;
    const code = text.charCodeAt(at);
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) {
      const closer = code === OPEN_OBJECT ? CLOSE_OBJECT : CLOSE_ARRAY;
      if (closers.push(closer) > DEPTH_MAX) {
        throw new JsonSyntaxError(at, `it is nested more than ${DEPTH_MAX} levels deep`);
      }
      at = skipSpace(text, at + 1);
      if (text.charCodeAt(at) !== closer) {
        if (closer === CLOSE_OBJECT) at = checkName(text, at);
        continue;
      }
      at++;
      closers.pop();
    } else at = checkScalar(text, at);
    for (;; at++, closers.pop()) {
      const depth = closers.length;
      if (depth === 0) return at;
      if (depth <= INDEXED_DEPTH_MAX && at - starts[depth] >= INDEXED_CHARACTERS_MIN) {
        ends.set(starts[depth], at);
      }
      at = skipSpace(text, at);
      if (text.charCodeAt(at) !== closers[closers.length - 1]) break;
    }
    const isInObject = closers[closers.length - 1] === CLOSE_OBJECT;
    if (text.charCodeAt(at) !== COMMA) {
      throw expected(text, at, `a comma or ${isInObject ? "}" : "]"}`);
    }
    at = skipSpace(text, at + 1);
    if (isInObject) at = checkName(text, at);
  }
}

/** The text must be valid. */
function endOfString(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1);; quote = text.indexOf('"', quote + 1)) {
    let before = quote - 1;
    while (text.charCodeAt(before) === BACKSLASH) before--;
    // An even number of backslashes escape each other, and not the quote.
    if ((quote - before) % 2 === 1) return quote + 1;
  }
}

/** The text must be valid. */
function endOfValue(text: string, start: number): number {
  const first = text.charCodeAt(start);
  if (first === QUOTE) return endOfString(text, start);
  if (first !== OPEN_OBJECT && first !== OPEN_ARRAY) return checkScalar(text, start);
  for (let at = start, depth = 0;; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = endOfString(text, at) - 1;
    else if (code === OPEN_OBJECT || code === OPEN_ARRAY) depth++;
    else if ((code === CLOSE_OBJECT || code === CLOSE_ARRAY) && --depth === 0) return at + 1;
  }
}

function stringAt(text: string, start: number, end: number): string {
  const inner = text.slice(start + 1, end - 1);
  return inner.includes("\\") ? parsePlainJson(text.slice(start, end)) : inner;
}

/** A value within valid JSON text. */
export class JsonSource {
  private constructor(
    private readonly text: string,
    private readonly ends: Ends,
    readonly start: number,
    private readonly end: number,
  ) {}

  /** Throws `JsonSyntaxError`. */
  static parse(text: string): JsonSource {
    const start = skipSpace(text, 0);
    const ends: Ends = new Map();
    const end = checkValue(text, start, ends);
    const rest = skipSpace(text, end);
    if (rest < text.length) throw new JsonSyntaxError(rest, "more text follows the value");
    return new JsonSource(text, ends, start, end);
  }

  get kind(): JsonKind {
    return KINDS[this.text.charCodeAt(this.start)];
  }

  get source(): string {
    return this.text.slice(this.start, this.end);
  }

  /** The content of a string, or the source of any other value. */
  toString(): string {
    return this.kind === "string" ? stringAt(this.text, this.start, this.end) : this.source;
  }

  /** The members of an object in their order, including duplicates. */
  *members(): Generator<readonly [name: string, value: JsonSource]> {
    const { text } = this;
    for (let at = skipSpace(text, this.start + 1); at < this.end - 1;) {
      const nameEnd = endOfString(text, at);
      const value = this.child(skipSpace(text, nameEnd) + 1);
      yield [stringAt(text, at, nameEnd), value];
      at = this.after(value);
    }
  }

  *elements(): Generator<JsonSource> {
    for (let at = skipSpace(this.text, this.start + 1); at < this.end - 1;) {
      const value = this.child(at);
      yield value;
      at = this.after(value);
    }
  }

  /** The source without whitespace between tokens, and with strings escaped as `JSON.stringify` does. */
  minified(): string {
    const { text, end } = this;
    const result = new TextBuffer(Infinity);
    let copied = this.start;
    for (let at = this.start; at < end;) {
      const code = text.charCodeAt(at);
      if (code === QUOTE) {
        const stringEnd = endOfString(text, at);
        const literal = text.slice(at, stringEnd);
        if (literal.includes("\\u") || literal.includes("\\/")) {
          result.add(text.slice(copied, at) + JSON.stringify(parsePlainJson(literal)));
          copied = stringEnd;
        }
        at = stringEnd;
      } else if (isSpace(code)) {
        result.add(text.slice(copied, at));
        copied = at = skipSpace(text, at);
      } else at++;
    }
    result.add(text.slice(copied, end));
    return result.take()!;
  }

  private child(from: number): JsonSource {
    const { text, ends } = this;
    const start = skipSpace(text, from);
    return new JsonSource(text, ends, start, ends.get(start) ?? endOfValue(text, start));
  }

  /** Skips the comma or the closing bracket after a child. */
  private after(child: JsonSource): number {
    return skipSpace(this.text, skipSpace(this.text, child.end) + 1);
  }
}
