/**
 * A streaming CSV parser. It extends RFC 4180 with what spreadsheets accept: any separator, CR or LF line endings,
 * a quote inside an unquoted cell, and spaces around a quoted cell. Line breaks inside quotes are preserved.
 */
import { TextBuffer } from "./text_buffer.ts";

/** The number of columns in an Excel sheet. */
export const CELLS_MAX = 16_384;

const QUOTE = 0x22;
const SPACE = 0x20;
const TAB = 0x09;
const CR = 0x0d;
const LF = 0x0a;

const QUOTING_RULE = 'Enclose the whole cell in quotes, and double each quote inside it ("").';

export interface CsvRow {
  /** The physical line on which the row starts, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
  /** Whether each cell was enclosed in quotes. */
  readonly quoted: readonly boolean[];
  /** Why the cells are unreliable, or null. The following rows are not affected. */
  readonly problem: string | null;
  /** False for a last row without a line break, which may have been truncated. */
  readonly isTerminated: boolean;
}

/** The end of the row that starts on `line` cannot be determined. */
export class CsvSyntaxError extends Error {
  override name = "CsvSyntaxError";

  constructor(readonly line: number, message: string) {
    super(message);
  }
}

/** `quote` follows a quote inside a quoted cell, which either closes the cell or is the first of a pair. */
type State = "start" | "unquoted" | "quoted" | "quote" | "closed";

export class CsvParser {
  private readonly separator: number;
  private readonly cell: TextBuffer;
  private state: State = "start";
  private cells: string[] = [];
  private quoted: boolean[] = [];
  private problem: string | null = null;
  private rowCharacters = 0;
  private line = 1;
  private rowLine = 1;
  private quoteLine = 1;
  /** The last character of the previous chunk. */
  private previous = 0;

  /** If `separator` is null, each row has one cell. */
  constructor(separator: string | null, private readonly rowCharactersMax: number) {
    this.separator = separator?.charCodeAt(0) ?? -1;
    this.cell = new TextBuffer(rowCharactersMax);
  }

  /** Yields the rows that end in this chunk. Throws `CsvSyntaxError`. */
  *push(text: string): Generator<CsvRow> {
    for (let at = 0; at < text.length;) {
      if (this.state === "quoted") {
        at = this.readQuoted(text, at);
        continue;
      }
      const code = text.charCodeAt(at);
      if (code === this.separator) this.endCell();
      else if (code === CR || code === LF) {
        if (this.isLineBreak(text, at)) yield this.endRow(true);
      } else {
        at = this.readOutsideQuotes(text, at);
        continue;
      }
      at++;
    }
    if (text !== "") this.previous = text.charCodeAt(text.length - 1);
  }

  /** Yields the last row if no line break follows it. Throws `CsvSyntaxError`. */
  *end(): Generator<CsvRow> {
    if (this.state === "quoted") {
      throw new CsvSyntaxError(
        this.rowLine,
        `A quoted cell is never closed. Check whether the file is truncated. ${QUOTING_RULE}`,
      );
    }
    if (this.state !== "start" || this.cells.length > 0) yield this.endRow(false);
  }

  /** The LF of a CRLF is not a second line break. */
  private isLineBreak(text: string, at: number): boolean {
    const before = at === 0 ? this.previous : text.charCodeAt(at - 1);
    return text.charCodeAt(at) === CR || before !== CR;
  }

  private readQuoted(text: string, start: number): number {
    let at = start;
    let hasPairs = false;
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === QUOTE) {
        if (at + 1 === text.length || text.charCodeAt(at + 1) !== QUOTE) break;
        hasPairs = true;
        at++;
      } else if ((code === CR || code === LF) && this.isLineBreak(text, at)) this.line++;
    }
    const part = text.slice(start, at);
    this.add(hasPairs ? part.split('""').join('"') : part);
    if (at < text.length) this.state = "quote";
    return at + 1;
  }

  private readOutsideQuotes(text: string, start: number): number {
    const code = text.charCodeAt(start);
    if (this.state === "start") {
      if (code === QUOTE) {
        this.cell.take();
        this.quoteLine = this.line;
        this.state = "quoted";
        return start + 1;
      }
      if (code === SPACE || code === TAB) {
        this.add(text[start]);
        return start + 1;
      }
    } else if (this.state === "quote" && code === QUOTE) {
      this.add('"');
      this.state = "quoted";
      return start + 1;
    } else if (this.state !== "unquoted") {
      this.state = "closed";
      if (code === SPACE || code === TAB) return start + 1;
      this.reportTextAfterQuote();
    }
    this.state = "unquoted";
    let at = start + 1;
    for (; at < text.length; at++) {
      const next = text.charCodeAt(at);
      if (next === this.separator || next === CR || next === LF) break;
    }
    this.add(text.slice(start, at));
    return at;
  }

  private reportTextAfterQuote(): void {
    if (this.line > this.quoteLine) {
      throw new CsvSyntaxError(
        this.rowLine,
        `A quoted cell runs on to line ${this.line}, where text follows its closing quote. ${QUOTING_RULE}`,
      );
    }
    this.problem ??= `Cell ${
      this.cells.length + 1
    } has text after its closing quote. ${QUOTING_RULE}`;
  }

  private add(part: string): void {
    this.rowCharacters += part.length;
    if (this.rowCharacters > this.rowCharactersMax) {
      throw new CsvSyntaxError(
        this.rowLine,
        `The row has more than ${this.rowCharactersMax} characters. Shorten it, or check for a quote that is never closed.`,
      );
    }
    this.cell.add(part);
  }

  private endCell(): void {
    const text = this.cell.take()!;
    if (this.cells.length < CELLS_MAX) {
      this.cells.push(text);
      this.quoted.push(this.state === "quote" || this.state === "closed");
    } else this.problem ??= `The row has more than ${CELLS_MAX} cells. Check its line endings.`;
    this.state = "start";
  }

  private endRow(isTerminated: boolean): CsvRow {
    this.endCell();
    const { rowLine: line, cells, quoted, problem } = this;
    this.cells = [];
    this.quoted = [];
    this.problem = null;
    this.rowCharacters = 0;
    this.rowLine = ++this.line;
    return { line, cells, quoted, problem, isTerminated };
  }
}
