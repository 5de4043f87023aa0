/** Measures text in terminal columns. */

const ASCII = /^[ -~]*$/;

/** Combining marks, and the vowels and final consonants of decomposed Hangul. */
const ZERO_WIDTH = /[\p{Mn}\p{Me}\u1160-\u11ff]/gu;

/** An emoji takes two columns, however many code points it has. */
const EMOJI = /\p{RGI_Emoji}/gv;

/** The blocks whose East Asian Width (UAX #11) is Wide or Fullwidth. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]/gu;

/** The text must not contain control characters. */
export function displayWidth(text: string): number {
  if (ASCII.test(text)) return text.length;
  return [...text.replace(EMOJI, "xx").replace(ZERO_WIDTH, "").replace(WIDE, "xx")].length;
}
