/** Parses JSON, keeping the text of numbers and the order of members. `JSON.parse` keeps neither. */
import { DataError } from "../../data/errors.ts";

/** These are Jackson's limits. */
export const DEPTH_MAX = 1000;
const NUMBER_CHARACTERS_MAX = 1000;

/** Java's JsonConverter accepts leading zeros. */
const INTEGER = /-?\d+/y;
const FRACTION_AND_EXPONENT = /(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

export class JsonNumber {
  /** `isInteger` is set if the text has no fraction and no exponent. */
  constructor(readonly text: string, readonly isInteger: boolean) {}
}

export type JsonNode = null | boolean | string | JsonNumber | JsonNode[] | Map<string, JsonNode>;

/** Names a node's type for an error message. */
export function nodeType(node: JsonNode): string {
  if (node === null) return "null";
  if (typeof node !== "object") return typeof node;
  return node instanceof JsonNumber ? "number" : Array.isArray(node) ? "array" : "object";
}

/** Its methods throw `DataError`. */
export class JsonParser {
  constructor(private readonly text: string, public position = 0) {}

  /** Skips white space, and then a character if it is the given one. */
  accept(character: string): boolean {
    if (this.peek() !== character.charCodeAt(0)) return false;
    this.position++;
    return true;
  }

  isAtEnd(): boolean {
    return Number.isNaN(this.peek());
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

  private invalid(expected: string): DataError {
    return new DataError(`invalid JSON at character ${this.position}: expected ${expected}`);
  }

  private peek(): number {
    let code = this.text.charCodeAt(this.position);
    while (code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09) {
      code = this.text.charCodeAt(++this.position);
    }
    return code;
  }

  private number(): JsonNumber {
    const { text, position: start } = this;
    INTEGER.lastIndex = start;
    if (!INTEGER.test(text)) throw this.invalid("a value");
    FRACTION_AND_EXPONENT.lastIndex = INTEGER.lastIndex;
    FRACTION_AND_EXPONENT.test(text);
    const end = FRACTION_AND_EXPONENT.lastIndex;
    if (end - start > NUMBER_CHARACTERS_MAX) {
      throw this.invalid(`a number of at most ${NUMBER_CHARACTERS_MAX} characters`);
    }
    this.position = end;
    return new JsonNumber(text.slice(start, end), end === INTEGER.lastIndex);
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
      value = isEscaped ? JSON.parse(text.slice(start, end + 1)) : text.slice(start + 1, end);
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

/** Blank text is null, as in Java. Throws `DataError`. */
export function parseJson(text: string): JsonNode {
  const parser = new JsonParser(text);
  const node = parser.isAtEnd() ? null : parser.value();
  parser.expectEnd();
  return node;
}
