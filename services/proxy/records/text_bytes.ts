/**
 * Encodes many strings into a shared buffer, because allocating one per string costs more than
 * encoding it.
 */

const BUFFER_BYTES = 64 * 1024;

/** Longer strings get a dedicated buffer. */
const SHORT_CHARS_MAX = 1024;

/** The maximum UTF-8 size of one UTF-16 code unit. */
const CHAR_BYTES_MAX = 3;

const encoder = new TextEncoder();

export class TextBytes {
  private buffer = new Uint8Array(0);
  private used = 0;

  /** Encodes a string as UTF-8. */
  of(text: string): Uint8Array {
    if (text.length > SHORT_CHARS_MAX) return encoder.encode(text);
    if (this.buffer.length - this.used < text.length * CHAR_BYTES_MAX) {
      this.buffer = new Uint8Array(BUFFER_BYTES);
      this.used = 0;
    }
    const start = this.used;
    this.used += this.write(text, start);
    return this.buffer.subarray(start, this.used);
  }

  /** Returns the number of bytes written. */
  private write(text: string, start: number): number {
    const { buffer } = this;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) return encoder.encodeInto(text, buffer.subarray(start)).written;
      buffer[start + i] = code;
    }
    return text.length;
  }
}
