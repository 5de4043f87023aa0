/**
 * Finds the records in JSON Lines, arrays and sequences of indented objects, without validating them.
 * A broken line of JSON Lines becomes one fragment. In an array or an indented object, broken brackets or quotes
 * stop the read, because a nested object such as a header could be mistaken for the next record.
 */
import { TextBuffer } from "../../../lib/text/text_buffer.ts";
import { RecordFileError } from "../types.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const CR = 0x0d;
const LF = 0x0a;

/** Concatenated files repeat the byte-order mark and may end with U+001A. RFC 7464 puts U+001E before each record. */
const IGNORED_BETWEEN = " \t,\ufeff\x1a\x1e";
const VALUE_STARTS = '{["-0123456789tfn';

export interface JsonFragment {
  readonly line: number;
  /** Null if it exceeds the size limit. */
  readonly text: string | null;
  /** Whether it is a line of JSON Lines. */
  readonly isLine: boolean;
}

type State =
  | "between"
  /** After a `[` that may start the array of records. */
  | "bracket"
  /** After the `{` that starts a record outside an array. */
  | "brace"
  | "value"
  /** At the start of a line within a record that may be a truncated line of JSON Lines. */
  | "wrapped"
  /** After the last `}` of a record outside an array. */
  | "after"
  /** Within a line that is not a record. */
  | "junk";

export class JsonSplitter {
  private readonly buffer: TextBuffer;
  private state: State = "between";
  private line = 1;
  /** The offsets in the whole text of the current chunk and the current line. */
  private chunkOffset = 0;
  private lineOffset = 0;
  private endsWithCr = false;
  /** The line of the `[` that encloses the records, or null outside an array. */
  private arrayLine: number | null = null;
  private followsJunk = false;
  private ready: JsonFragment | null = null;

  private startLine = 1;
  private startColumn = 0;
  /** The start of the part of the fragment that is in the current chunk. */
  private start = 0;
  private isObject = false;
  private isIndented = false;
  private braces = 0;
  private brackets = 0;
  private isInString = false;
  private isEscaped = false;

  constructor(charactersMax: number) {
    this.buffer = new TextBuffer(charactersMax);
  }

  /** Throws `RecordFileError`. */
  *push(text: string): Generator<JsonFragment> {
    this.start = 0;
    for (let at = 0; at < text.length;) {
      if (this.state === "value") at = this.scanValue(text, at);
      if (at < text.length && this.ready === null) at = this.step(text, at);
      if (this.ready === null) continue;
      yield this.ready;
      this.ready = null;
    }
    if (this.state !== "between") this.buffer.add(text.slice(this.start));
    if (text !== "") this.endsWithCr = text.endsWith("\r");
    this.chunkOffset += text.length;
  }

  /** Throws `RecordFileError`. */
  *end(): Generator<JsonFragment> {
    if (this.state === "value" && this.isStrict) {
      throw this.error("The record is never closed. Check whether the file is truncated.");
    }
    if (this.arrayLine !== null) {
      throw new RecordFileError(
        this.line,
        `The array that starts on line ${this.arrayLine} has no closing ]. Check whether the file is truncated.`,
      );
    }
    if (this.state === "between") return;
    this.start = 0;
    this.finish("", 0);
    yield this.ready!;
  }

  /** Whether a line break cannot end the current record. */
  private get isStrict(): boolean {
    return this.isIndented || this.arrayLine !== null;
  }

  /** Scans up to a line break or the end of the value. */
  private scanValue(text: string, from: number): number {
    let { isInString, isEscaped } = this;
    let at = from;
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === LF || code === CR) break;
      if (isInString) {
        if (isEscaped) isEscaped = false;
        else if (code === BACKSLASH) isEscaped = true;
        else if (code === QUOTE) isInString = false;
      } else if (code === QUOTE) isInString = true;
      else if (code === OPEN_OBJECT) this.braces++;
      else if (code === OPEN_ARRAY) this.brackets++;
      else if (this.braces === 0 && this.brackets === 0) {
        if (code !== CLOSE_ARRAY && text[at] !== ",") continue;
        this.finish(text, at); // A scalar in the array of records.
        break;
      } else if (code === CLOSE_OBJECT || code === CLOSE_ARRAY) {
        if (this.close(code, text, at + 1)) return at + 1;
      }
    }
    this.isInString = isInString;
    this.isEscaped = isEscaped;
    return at;
  }

  /** Returns whether the bracket ends the value. */
  private close(code: number, text: string, end: number): boolean {
    const open = code === CLOSE_OBJECT ? --this.braces : --this.brackets;
    if (open < 0 || (this.isObject && this.braces === 0 && this.brackets > 0)) {
      if (this.isStrict) throw this.unbalanced();
      this.state = "junk";
    } else if (this.braces > 0 || this.brackets > 0) return false;
    else if (this.arrayLine === null) this.state = "after";
    else this.finish(text, end);
    return true;
  }

  /** Handles one character outside `scanValue`, and returns the next position. */
  private step(text: string, at: number): number {
    const character = text[at];
    if (character === "\n" || character === "\r") {
      this.endLine(text, at);
      return at + 1;
    }
    if (this.state === "between") return this.startFragment(text, at);
    if (this.state === "junk" || character === " " || character === "\t") return at + 1;
    switch (this.state) {
      case "bracket":
        if (character === "{" || character === "]") this.openArray();
        else this.state = "junk";
        return at;
      case "brace":
        if (this.line === this.startLine) this.state = "value";
        else if (character === "{") this.finish(text, at);
        else this.openIndented();
        return at;
      case "wrapped":
        if ('"}],'.includes(character) || this.column(at) > this.startColumn) this.state = "value";
        else this.finish(text, at);
        return at;
      default:
        if (character === "{" || character === "\ufeff") this.finish(text, at);
        else if (character === ",") {
          // A comma may separate records, but is not part of one.
          this.buffer.add(text.slice(this.start, at));
          return this.start = at + 1;
        } else if (this.isIndented) throw this.unbalanced();
        else this.state = "junk";
        return at;
    }
  }

  private startFragment(text: string, at: number): number {
    const character = text[at];
    if (IGNORED_BETWEEN.includes(character)) return at + 1;
    this.start = at;
    this.startLine = this.line;
    this.startColumn = this.column(at);
    this.isIndented = this.isInString = this.isEscaped = false;
    this.isObject = character === "{";
    this.braces = this.brackets = 0;
    if (this.arrayLine === null) {
      this.state = character === "{" ? "brace" : character === "[" ? "bracket" : "junk";
      this.braces = 1;
      return at + 1;
    }
    if (character === "]") {
      this.arrayLine = null;
      return at + 1;
    }
    if (!VALUE_STARTS.includes(character)) {
      throw this.error(
        `The array of records has ${JSON.stringify(character)} where a record should start. ` +
          "Remove comments, and check the brackets of the previous record.",
      );
    }
    this.state = "value";
    return at;
  }

  private endLine(text: string, at: number): void {
    if (this.state === "bracket") this.openArray();
    else if (this.state === "after" || this.state === "junk") this.finish(text, at);
    else if (this.state === "value") {
      if (this.isInString && this.isStrict) {
        throw this.error(
          `A string on line ${this.line} is not closed. Add the quote, or write a line break as \\n.`,
        );
      }
      if (this.isInString || this.braces + this.brackets === 0) this.finish(text, at);
      else if (!this.isStrict) this.state = "wrapped";
    }
    const followsCr = at === 0 ? this.endsWithCr : text[at - 1] === "\r";
    if (text[at] === "\r" || !followsCr) this.line++;
    this.lineOffset = this.chunkOffset + at + 1;
  }

  private openArray(): void {
    this.buffer.take();
    this.arrayLine = this.startLine;
    this.state = "between";
  }

  private openIndented(): void {
    if (this.followsJunk && this.startColumn > 0) {
      throw this.error(
        "This object seems to be nested in a record whose start is missing or broken. Fix the lines above it.",
      );
    }
    this.isIndented = true;
    this.state = "value";
  }

  private column(at: number): number {
    return this.chunkOffset + at - this.lineOffset;
  }

  private finish(text: string, end: number): void {
    this.buffer.add(text.slice(this.start, end));
    this.ready = { line: this.startLine, text: this.buffer.take(), isLine: !this.isStrict };
    this.followsJunk = this.state === "junk";
    this.state = "between";
  }

  private unbalanced(): RecordFileError {
    return this.error(
      `The brackets of the record do not match. Check them up to line ${this.line}.`,
    );
  }

  private error(reason: string): RecordFileError {
    return new RecordFileError(this.startLine, reason);
  }
}
