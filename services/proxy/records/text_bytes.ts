/** Turns texts into bytes, many into one buffer: to allocate one for each takes longer than to write it. */

const BUFFER_BYTES = 64 * 1024;

/** Longer texts, in characters, have a buffer of their own. */
const SHORT_CHARS_MAX = 1024;

/** What a character takes in UTF-8, at most. */
const CHAR_BYTES_MAX = 3;

const encoder = new TextEncoder();

export class TextBytes {
  private buffer = new Uint8Array(0);
  private used = 0;

  /** The text in UTF-8. */
  of(text: string): Uint8Array {
    if (text.length > SHORT_CHARS_MAX) return encoder.encode(text);
    if (this.buffer.length - this.used < text.length * CHAR_BYTES_MAX) {
      this.buffer = new Uint8Array(BUFFER_BYTES);
      this.used = 0;
    }
    const begin = this.used;
    this.used += this.write(text, begin);
    return this.buffer.subarray(begin, this.used);
  }

  /** Returns how many bytes were written. */
  private write(text: string, begin: number): number {
    const { buffer } = this;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) return encoder.encodeInto(text, buffer.subarray(begin)).written;
      buffer[begin + i] = code;
    }
    return text.length;
  }
}
