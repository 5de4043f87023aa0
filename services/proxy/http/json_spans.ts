/**
 * Finds where objects and lists begin and end in bytes of JSON, without parsing them: so that many can be
 * parsed one by one, with pauses, or before all of them have come.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const BRACE_OPEN = 0x7b;
const BRACE_CLOSE = 0x7d;
const BRACKET_OPEN = 0x5b;
const BRACKET_CLOSE = 0x5d;

export class JsonSpans {
  private depth = 0;
  private isInString = false;
  private isEscaped = false;

  /** Finds what is so deep inside of others: 0 for values that follow each other. */
  constructor(private readonly level: number) {}

  /** Whether the bytes so far end within one of those that are looked for. */
  get isInside(): boolean {
    return this.depth > this.level;
  }

  /**
   * Goes on from `from` to the next place where one begins or ends. Returns the index after its brace, or
   * -1 where the bytes end first.
   */
  next(bytes: Uint8Array, from: number): number {
    const { level } = this;
    let { depth, isInString, isEscaped } = this;
    let found = -1;
    for (let i = from; i < bytes.length; i++) {
      const byte = bytes[i];
      if (isInString) {
        if (isEscaped) isEscaped = false;
        else if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) isInString = false;
      } else if (byte === QUOTE) {
        isInString = true;
      } else if (byte === BRACE_OPEN || byte === BRACKET_OPEN) {
        if (depth++ === level) found = i + 1;
      } else if (byte === BRACE_CLOSE || byte === BRACKET_CLOSE) {
        if (--depth === level) found = i + 1;
      }
      if (found >= 0) break;
    }
    this.depth = depth;
    this.isInString = isInString;
    this.isEscaped = isEscaped;
    return found;
  }
}
