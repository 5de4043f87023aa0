/** The words, numbers and strings of a `.proto` file, without blanks and comments. */
import { InvalidSchemaError } from "../../parsed_schema.ts";
import type { ReadMode } from "./legacy.ts";
import { unescapeLegacy, unescapeLiterals } from "./strings.ts";

const BLANK = /(?:[\s\uFEFF]+|\/\/[^\n]*|\/\*[^]*?\*\/)*/y;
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

  /** Where the next word is, for messages. */
  get position(): number {
    this.#skip();
    return this.#at;
  }

  /** Says what is wrong at a position, with its line and column. */
  fail(message: string, position = this.position): never {
    const before = this.text.slice(0, position).split("\n");
    const place = `line ${before.length}, column ${before.at(-1)!.length + 1}`;
    throw new InvalidSchemaError(`${place}: ${message}`);
  }

  #skip(): void {
    BLANK.lastIndex = this.#at;
    BLANK.test(this.text);
    this.#at = BLANK.lastIndex;
  }

  isAtEnd(): boolean {
    return this.position >= this.text.length;
  }

  #found(): string {
    return this.isAtEnd() ? "the end of the file" : JSON.stringify(this.text[this.#at]);
  }

  /** The next character. */
  peek(): string {
    if (this.isAtEnd()) this.fail("the file ends too early");
    return this.text[this.#at];
  }

  /** Whether the next character is this one, which then is read. */
  take(character: string): boolean {
    if (this.peek() !== character) return false;
    this.#at++;
    return true;
  }

  expect(character: string): void {
    if (this.isAtEnd() || !this.take(character)) {
      this.fail(`expected "${character}", not ${this.#found()}`);
    }
  }

  /** If `prefix` matches the start of the word, only that part is read. */
  word(prefix?: RegExp): string {
    const start = WORD.lastIndex = this.position;
    if (!WORD.test(this.text)) this.fail(`expected a word, not ${this.#found()}`);
    const whole = this.text.slice(start, WORD.lastIndex);
    const word = prefix?.exec(whole)?.[0] ?? whole;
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

  /** The name of something new. */
  name(): string {
    const start = this.position;
    const name = this.word();
    if (!/^[A-Za-z_]\w*$/.test(name)) this.fail(`"${name}" is no name`, start);
    return name;
  }

  integer(): number {
    const start = this.position;
    const word = this.signedWord();
    const number = Number(parseInteger(word));
    if ((number | 0) !== number) this.fail(`"${word}" is no whole number of 32 bits`, start);
    return number;
  }

  /** One string, or several in a row. */
  string(): string {
    const start = this.position;
    const literals: string[] = [];
    while (!this.isAtEnd() && /["']/.test(this.peek())) {
      QUOTED.lastIndex = this.#at;
      const found = QUOTED.exec(this.text);
      if (found === null) return this.fail("the string does not end", this.#at);
      this.#at = QUOTED.lastIndex;
      literals.push(found[0].slice(1, -1));
    }
    if (this.#at === start) this.fail(`expected a string, not ${this.#found()}`);
    return this.mode.isLegacy ? literals.map(unescapeLegacy).join("") : unescapeLiterals(literals);
  }

  /** The name of a type, perhaps a map. Blanks may stand around its dots. */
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
