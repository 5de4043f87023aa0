/** Shows how bytes that are not UTF-8 read in common legacy encodings, so that the user can recognize the right one. */

export interface EncodingCandidate {
  readonly encoding: string;
  readonly text: string;
}

/** In these, non-ASCII letters mostly appear one at a time. */
const LATIN = ["windows-1252", "macintosh", "windows-1250"];

/** In these, whole words consist of non-ASCII bytes. */
const NON_LATIN = ["gbk", "shift_jis", "windows-1251", "euc-kr", "big5"];

/** Invalid bytes, control characters other than a tab, and private use characters. */
const IMPLAUSIBLE = /[\ufffd\p{Co}]|(?!\t)\p{Cc}/u;

/** Returns the distinct plausible readings of part of a line, the most likely one first. */
export function encodingCandidates(bytes: Uint8Array): EncodingCandidate[] {
  const isHigh = (i: number) => bytes[i] >= 0x80;
  const high = bytes.filter((_, i) => isHigh(i)).length;
  const isolated = bytes.filter((_, i) => isHigh(i) && !isHigh(i - 1) && !isHigh(i + 1)).length;
  const encodings = isolated * 2 >= high ? [...LATIN, ...NON_LATIN] : [...NON_LATIN, ...LATIN];
  const candidates: EncodingCandidate[] = [];
  for (const encoding of encodings) {
    // A streaming decoder omits an incomplete character at the end of the excerpt.
    const text = new TextDecoder(encoding).decode(bytes, { stream: true });
    if (IMPLAUSIBLE.test(text) || candidates.some((other) => other.text === text)) continue;
    candidates.push({ encoding, text });
  }
  return candidates;
}
