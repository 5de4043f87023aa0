/** A JSON tree that keeps the text of numbers and the order of members. `JSON.parse` keeps neither. */
import { parsePlainJson } from "./plain_json.ts";

/** This is Jackson's limit. */
export const DEPTH_MAX = 1000;

/** Above every UTF-16 code unit. */
const END = 0x10000;

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

export class JsonNumber {
  /** `isInteger` is set if the text has no fraction and no exponent. */
  constructor(readonly text: string, readonly isInteger = !/[.eE]/.test(text)) {}

  get value(): number {
    return Number(this.text);
  }
}

export type JsonNode = null | boolean | string | JsonNumber | JsonNode[] | JsonObject;
export type JsonObject = Map<string, JsonNode>;

export const isObject = (node: JsonNode | undefined): node is JsonObject => node instanceof Map;
export const isArray = (node: JsonNode | undefined): node is JsonNode[] => Array.isArray(node);

export function integerOf(node: JsonNode | undefined): bigint | undefined {
  return node instanceof JsonNumber && node.isInteger ? BigInt(node.text) : undefined;
}

/** Parses RFC 8259, and throws `SyntaxError`. A subclass can change the errors and the syntax of numbers. */
export class JsonTreeParser {
  constructor(protected readonly text: string, public position = 0) {}

  /** Parses the rest of the text as one value. */
  parse(): JsonNode {
    const node = this.value();
    this.expectEnd();
    return node;
  }

  /** Skips white space, and then a character if it is the given one. */
  accept(character: string): boolean {
    if (this.peek() !== character.charCodeAt(0)) return false;
    this.position++;
    return true;
  }

  isAtEnd(): boolean {
    return this.peek() === END;
  }

  expectEnd(): void {
    if (!this.isAtEnd()) throw this.invalid("the end of the text");
  }

  value(depth = 0): JsonNode {
    const code = this.peek();
    if (code === 0x22) return this.string();
    if (code === 0x7b || code === 0x5b) {
      if (depth >= DEPTH_MAX) throw this.invalid(`at most ${DEPTH_MAX} levels of nesting`);
      this.position++;
      return code === 0x7b ? this.object(depth + 1) : this.array(depth + 1);
    }
    if (code <= 0x39) return this.number();
    const word = code === 0x6e ? "null" : code === 0x74 ? "true" : "false";
    if (!this.text.startsWith(word, this.position)) throw this.invalid("a value");
    this.position += word.length;
    return word === "null" ? null : word === "true";
  }

  protected invalid(expected: string): Error {
    return new SyntaxError(`invalid JSON at character ${this.position}: expected ${expected}`);
  }

  private peek(): number {
    // One read past the end would stop V8 from inlining `charCodeAt`.
    for (; this.position < this.text.length; this.position++) {
      const code = this.text.charCodeAt(this.position);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return code;
    }
    return END;
  }

  protected number(): JsonNumber {
    NUMBER.lastIndex = this.position;
    if (!NUMBER.test(this.text)) throw this.invalid("a value");
    return new JsonNumber(this.text.slice(this.position, this.position = NUMBER.lastIndex));
  }

  private string(): string {
    const { text, position: start } = this;
    let isEscaped = false;
    let end = start + 1;
    for (let code; (code = text.charCodeAt(end)) !== 0x22; end++) {
      if (!(code >= 0x20)) throw this.invalid("a terminated string without control characters");
      if (code !== 0x5c) continue;
      isEscaped = true;
      end++;
    }
    let value: string;
    try {
      value = isEscaped ? parsePlainJson(text.slice(start, end + 1)) : text.slice(start + 1, end);
    } catch {
      throw this.invalid("a string with valid escape sequences");
    }
    this.position = end + 1;
    return value;
  }

  private array(depth: number): JsonNode[] {
    const items: JsonNode[] = [];
    if (this.accept("]")) return items;
    do items.push(this.value(depth)); while (this.accept(","));
    if (!this.accept("]")) throw this.invalid("',' or ']'");
    return items;
  }

  private object(depth: number): Map<string, JsonNode> {
    const members = new Map<string, JsonNode>();
    if (this.accept("}")) return members;
    do {
      if (this.peek() !== 0x22) throw this.invalid("a quoted name");
      const name = this.string();
      if (!this.accept(":")) throw this.invalid("':'");
      members.set(name, this.value(depth));
    } while (this.accept(","));
    if (!this.accept("}")) throw this.invalid("',' or '}'");
    return members;
  }
}

/** Writes compact JSON. Members are sorted by name if `isSorted` is set. */
export function formatJson(
  node: JsonNode,
  isSorted = false,
  formatNumber = (number: JsonNumber) => number.text,
): string {
  if (node instanceof JsonNumber) return formatNumber(node);
  const format = (member: JsonNode) => formatJson(member, isSorted, formatNumber);
  if (isArray(node)) return `[${node.map(format).join()}]`;
  if (!isObject(node)) return JSON.stringify(node);
  const names = [...node.keys()];
  // Java and JavaScript both compare strings by UTF-16 code units.
  if (isSorted) names.sort();
  return `{${names.map((name) => `${format(name)}:${format(node.get(name)!)}`).join()}}`;
}

export function withoutComments(text: string): string {
  return text.replace(
    // Match unterminated strings and comments to the end of the input, to avoid quadratic
    // rescanning.
    /"(?:[^"\\]|\\[\s\S]?)*(?:"|$)|\/\*[\s\S]*?(\*\/|$)|\/\/[^\n]*/g,
    (found, end) => found.startsWith('"') || end === "" ? found : " ",
  );
}
