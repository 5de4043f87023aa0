/** Tokenizes a `.proto` file, skipping whitespace and comments. */
import { InvalidSchemaError } from "../../parsed_schema.ts";
import type { ReadMode } from "./legacy.ts";
import { unescapeLegacy, unescapeLiterals } from "./strings.ts";

const WHITESPACE_AND_COMMENTS = /(?:[\s\uFEFF]+|\/\/[^\n]*|\/\*[^]*?\*\/)*/y;
const WORD = /[\w.-]+/y;
const QUOTED = /"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'/y;
const INTEGER = /^(?:0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/;

/** The value of a decimal, hexadecimal or octal literal; undefined for other text. */
export function parseInteger(text: string): bigint | undefined {
  const digits = text.replace(/^[-+]/, "");
  if (!INTEGER.test(digits)) return undefined;
  const value = BigInt(digits.replace(/^0(?=\d)/, "0o"));
  return text.startsWith("-") ? -value : value;
}

export class ProtoReader {
  #at = 0;

  constructor(readonly text: string, readonly mode: ReadMode) {}

  /** The offset of the next token, for error messages. */
  get position(): number {
    this.#skip();
    return this.#at;
  }

  /** Throws `InvalidSchemaError` with the line and column of `position`. */
  fail(message: string, position = this.position): never {
    const before = this.text.slice(0, position).split("\n");
    const location = `line ${before.length}, column ${before.at(-1)!.length + 1}`;
    throw new InvalidSchemaError(`${location}: ${message}`);
  }

  #skip(): void {
    WHITESPACE_AND_COMMENTS.lastIndex = this.#at;
    WHITESPACE_AND_COMMENTS.test(this.text);
    this.#at = WHITESPACE_AND_COMMENTS.lastIndex;
  }

  isAtEnd(): boolean {
    return this.position >= this.text.length;
  }

  #found(): string {
    return this.isAtEnd() ? "end of file" : JSON.stringify(this.text[this.#at]);
  }

  /** Returns the next character without consuming it. */
  peek(): string {
    if (this.isAtEnd()) this.fail("unexpected end of file");
    return this.text[this.#at];
  }

  /** Consumes the next character if it matches, and returns whether it did. */
  take(character: string): boolean {
    if (this.peek() !== character) return false;
    this.#at++;
    return true;
  }

  expect(character: string): void {
    if (this.isAtEnd() || !this.take(character)) {
      this.fail(`expected "${character}", got ${this.#found()}`);
    }
  }

  /** If `prefix` matches the start of the word, only that part is read. */
  word(prefix?: RegExp): string {
    const start = WORD.lastIndex = this.position;
    if (!WORD.test(this.text)) this.fail(`expected an identifier or number, got ${this.#found()}`);
    const token = this.text.slice(start, WORD.lastIndex);
    const word = prefix?.exec(token)?.[0] ?? token;
    this.#at = start + word.length;
    return word;
  }

  /** Reads a keyword if it is next, even if a dot or a minus sign follows without whitespace. */
  takeKeyword(keyword: string): boolean {
    const end = this.position + keyword.length;
    if (!this.text.startsWith(keyword, this.#at) || /\w/.test(this.text[end] ?? "")) return false;
    this.#at = end;
    return true;
  }

  /** Whether the next tokens are one of these keywords, a name and an opening brace. Consumes nothing. */
  isAtDeclaration(keywords: readonly string[]): boolean {
    const start = this.position;
    const isFound = keywords.some((keyword) => this.takeKeyword(keyword)) &&
      /\w/.test(this.peek()) && this.word() !== "" && this.peek() === "{";
    this.#at = start;
    return isFound;
  }

  /** A dotted name. Whitespace and comments may surround its dots. */
  qualifiedName(first = this.word()): string {
    const parts = [first];
    while (parts.at(-1)!.endsWith(".") || this.text[this.position] === ".") parts.push(this.word());
    return parts.join("");
  }

  /** A word, with its minus sign even if whitespace separates the two. */
  signedWord(): string {
    const word = this.word();
    return word === "-" ? word + this.word() : word;
  }

  /** Reads the identifier of a declaration. */
  name(): string {
    const start = this.position;
    const name = this.word();
    if (!/^[A-Za-z_]\w*$/.test(name)) this.fail(`"${name}" is not a valid identifier`, start);
    return name;
  }

  integer(): number {
    const start = this.position;
    const word = this.signedWord();
    const number = Number(parseInteger(word));
    if ((number | 0) !== number) this.fail(`"${word}" is not a 32-bit integer`, start);
    return number;
  }

  /** Reads a string literal, concatenating adjacent literals. */
  string(): string {
    const start = this.position;
    const literals: string[] = [];
    while (!this.isAtEnd() && /["']/.test(this.peek())) {
      QUOTED.lastIndex = this.#at;
      const found = QUOTED.exec(this.text);
      if (found === null) return this.fail("unterminated string", this.#at);
      this.#at = QUOTED.lastIndex;
      literals.push(found[0].slice(1, -1));
    }
    if (this.#at === start) this.fail(`expected a string, got ${this.#found()}`);
    return this.mode.isLegacy ? literals.map(unescapeLegacy).join("") : unescapeLiterals(literals);
  }

  /** Reads a type name or a map type. Whitespace may surround the dots. */
  type(first = this.word()): string {
    if (first === "map" && this.peek() === "<") {
      this.expect("<");
      const key = this.qualifiedName();
      this.expect(",");
      const value = this.qualifiedName();
      this.expect(">");
      return `map<${key}, ${value}>`;
    }
    return this.qualifiedName(first);
  }
}
