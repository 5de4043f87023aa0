/** Collects text that arrives in parts, up to a limit. */

/** Small parts are joined in groups, because each one costs more memory than its characters. */
const GROUP_PARTS = 1024;

export class TextBuffer {
  private joined = "";
  private parts: string[] = [];
  private length = 0;

  constructor(private readonly charactersMax: number) {}

  add(part: string): void {
    this.length += part.length;
    if (this.length > this.charactersMax) this.release();
    else if (this.joined === "") this.joined = part;
    else if (this.parts.push(part) === GROUP_PARTS) {
      this.joined += this.parts.join("");
      this.parts = [];
    }
  }

  /** Empties the buffer. Returns null if the text exceeded the limit. */
  take(): string | null {
    const text = this.parts.length === 0 ? this.joined : this.joined + this.parts.join("");
    const isTooLong = this.length > this.charactersMax;
    this.release();
    this.length = 0;
    return isTooLong ? null : text;
  }

  private release(): void {
    this.joined = "";
    if (this.parts.length > 0) this.parts = [];
  }
}
