/** Recognizes files that decode without an error, but probably in the wrong encoding. */

/** Finds out whether a file is valid UTF-8 that is not only ASCII. Legacy text almost never is. */
export class Utf8Check {
  private readonly decoder = new TextDecoder("utf-8", { fatal: true });
  private isValid = true;
  private isAscii = true;

  get isUtf8(): boolean {
    return this.isValid && !this.isAscii;
  }

  async *watch(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      if (this.isValid) this.check(chunk);
      yield chunk;
    }
  }

  private check(chunk: Uint8Array): void {
    try {
      const text = this.decoder.decode(chunk, { stream: true });
      this.isAscii &&= !/\P{ASCII}/u.test(text);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      this.isValid = false;
    }
  }
}

/** Both bytes of a common Chinese character are at least 0xA1. As UTF-8, the second one is the low six bits. */
function mayBeGbkPair(code: number): boolean {
  return code < 0x800 && (code & 0x3f) >= 0x21;
}

/** Extended Latin and Cyrillic letters and modifiers, which real text uses only within words. */
const UNUSUAL = /[\u0100-\u036f\u0460-\u05bf]/;
const WITHIN_LATIN_WORD = /[a-z]\P{ASCII}|\P{ASCII}[a-z]/u;

/** About one in six Chinese characters in GBK is also valid UTF-8, so a file with few of them may decode as UTF-8. */
export class GbkCheck {
  private isPossible = true;
  private hasUnusual = false;
  private lastCharacter = "";

  get mayBeGbk(): boolean {
    return this.isPossible && this.hasUnusual;
  }

  /** `text` is the next part of the file, decoded as UTF-8. */
  add(text: string): void {
    if (!this.isPossible) return;
    const joined = this.lastCharacter + text;
    this.lastCharacter = joined.slice(-1);
    const nonAscii = joined.match(/[\u0080-\uffff]/g);
    if (nonAscii === null) return;
    this.isPossible = nonAscii.every((each) => mayBeGbkPair(each.charCodeAt(0))) &&
      !WITHIN_LATIN_WORD.test(joined);
    this.hasUnusual ||= UNUSUAL.test(joined);
  }
}
