/**
 * JSON as Confluent Schema Registry stores it: members keep their source order, even if their names
 * are numeric, and numbers keep their precision.
 */

export type JsonValue = null | boolean | string | JsonNumber | readonly JsonValue[] | JsonObject;
export type JsonObject = ReadonlyMap<string, JsonValue>;

/**
 * A number formatted like Java's `BigDecimal` and `BigInteger`: `1e2` becomes `1E+2`, and `1.50` is
 * unchanged.
 */
export class JsonNumber {
  constructor(readonly text: string) {}

  get value(): number {
    return Number(this.text);
  }
}

/** The maximum nesting depth of arrays and objects. */
export const NESTING_MAX = 500;

export function isObject(value: JsonValue | undefined): value is JsonObject {
  return value instanceof Map;
}

export function isArray(value: JsonValue | undefined): value is readonly JsonValue[] {
  return Array.isArray(value);
}

const WHITESPACE = /[ \t\r\n]*/y;
// deno-lint-ignore no-control-regex -- JSON forbids them in strings.
const PLAIN_STRING = /"[^"\\\x00-\x1f]*"/y;
// deno-lint-ignore no-control-regex
const STRING = /"(?:[^"\\\x00-\x1f]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*"/y;
const NUMBER = /-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y;
const LITERALS = { t: ["true", true], f: ["false", false], n: ["null", null] } as const;

/** Throws `SyntaxError` with line and column. */
export function parseJson(text: string): JsonValue {
  return new JsonParser(text).parse();
}

class JsonParser {
  private at = 0;

  constructor(private readonly text: string) {}

  parse(): JsonValue {
    const value = this.readValue(0);
    this.skipWhitespace();
    if (this.at < this.text.length) this.fail("expected end of input");
    return value;
  }

  private fail(message: string): never {
    const before = this.text.slice(0, this.at).split("\n");
    const found = this.at < this.text.length ? JSON.stringify(this.text[this.at]) : "end of input";
    const location = `line ${before.length}, column ${before.at(-1)!.length + 1}`;
    throw new SyntaxError(`${message}, got ${found} (${location})`);
  }

  private take(expression: RegExp): string | undefined {
    expression.lastIndex = this.at;
    const found = expression.exec(this.text);
    if (found === null) return undefined;
    this.at = expression.lastIndex;
    return found[0];
  }

  private skipWhitespace(): void {
    if (this.text.charCodeAt(this.at) <= 32) this.take(WHITESPACE);
  }

  private readString(): string {
    const plain = this.take(PLAIN_STRING);
    if (plain !== undefined) return plain.slice(1, -1);
    const escaped = this.take(STRING);
    return escaped === undefined ? this.fail("expected a string") : JSON.parse(escaped);
  }

  private readObject(depth: number): JsonObject {
    const members = new Map<string, JsonValue>();
    this.at++;
    this.skipWhitespace();
    if (this.text[this.at] === "}") this.at++;
    else {
      while (true) {
        const name = this.readString();
        this.skipWhitespace();
        if (this.text[this.at] !== ":") this.fail("expected a colon");
        this.at++;
        members.set(name, this.readValue(depth + 1));
        this.skipWhitespace();
        const next = this.text[this.at];
        if (next !== "," && next !== "}") this.fail("expected a comma or }");
        this.at++;
        if (next === "}") break;
        this.skipWhitespace();
      }
    }
    return members;
  }

  private readArray(depth: number): JsonValue[] {
    const elements: JsonValue[] = [];
    this.at++;
    this.skipWhitespace();
    if (this.text[this.at] === "]") this.at++;
    else {
      while (true) {
        elements.push(this.readValue(depth + 1));
        this.skipWhitespace();
        const next = this.text[this.at];
        if (next !== "," && next !== "]") this.fail("expected a comma or ]");
        this.at++;
        if (next === "]") break;
      }
    }
    return elements;
  }

  private readValue(depth: number): JsonValue {
    if (depth > NESTING_MAX) throw new SyntaxError(`nested more than ${NESTING_MAX} levels deep`);
    this.skipWhitespace();
    const first = this.text[this.at];
    if (first === "{") return this.readObject(depth);
    if (first === "[") return this.readArray(depth);
    if (first === '"') return this.readString();
    const literal = LITERALS[first as keyof typeof LITERALS];
    if (literal !== undefined && this.text.startsWith(literal[0], this.at)) {
      this.at += literal[0].length;
      return literal[1];
    }
    const number = this.take(NUMBER);
    return number === undefined
      ? this.fail("expected a value")
      : new JsonNumber(asJavaNumber(number));
  }
}

/** Like `BigDecimal.toString`, or `BigInteger.toString` for integers. */
function asJavaNumber(text: string): string {
  if (!/[.eE]/.test(text)) return text === "-0" ? "0" : text;
  const [, sign, whole, fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text)!;
  const digits = (whole + fraction).replace(/^0+(?=\d)/, "");
  const scale = fraction.length - Number(exponent);
  const magnitude = digits.length - 1 - scale;
  const minus = digits === "0".repeat(digits.length) ? "" : sign;
  if (scale >= 0 && magnitude >= -6) {
    if (scale === 0) return minus + digits;
    const padded = digits.padStart(scale + 1, "0");
    return `${minus}${padded.slice(0, -scale)}.${padded.slice(-scale)}`;
  }
  const mantissa = digits.length > 1 ? `${digits[0]}.${digits.slice(1)}` : digits;
  if (magnitude === 0) return minus + mantissa;
  return `${minus}${mantissa}E${magnitude > 0 ? "+" : ""}${magnitude}`;
}

/** Escapes a string like Jackson. */
function writeString(text: string): string {
  const written = JSON.stringify(text);
  if (!written.includes("\\u00")) return written;
  return written.replace(/\\(?:u(00[01][0-9a-f])|.)/g, (whole, code) => {
    return code === undefined ? whole : `\\u${code.toUpperCase()}`;
  });
}

/** Writes compact JSON. Object members are sorted by name if `isSorted` is set. */
export function writeJson(value: JsonValue, isSorted = false): string {
  if (typeof value === "string") return writeString(value);
  if (value instanceof JsonNumber) return value.text;
  if (isArray(value)) return `[${value.map((element) => writeJson(element, isSorted)).join(",")}]`;
  if (!isObject(value)) return String(value);
  let members = [...value];
  // Java and JavaScript both compare strings by UTF-16 code units.
  if (isSorted) members = members.sort(([a], [b]) => a < b ? -1 : 1);
  const written = members.map(([name, member]) => {
    return `${writeString(name)}:${writeJson(member, isSorted)}`;
  });
  return `{${written.join(",")}}`;
}
