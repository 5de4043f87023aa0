/**
 * Finds the boundaries of JSON objects and arrays without parsing them, so that they can be parsed
 * one at a time, yielding to the event loop, or before the whole input has arrived.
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

  /** `level` is the nesting depth of the values to find: 0 for a sequence of top-level values. */
  constructor(private readonly level: number) {}

  /** Whether the input so far ends inside a value at that level. */
  get isInside(): boolean {
    return this.depth > this.level;
  }

  /**
   * Scans from `from` to the next start or end of a value. Returns the index after its brace or
   * bracket, or -1 if the input ends first.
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
