/**
 * Generates inputs as templates, which stay short enough to print however large the input is.
 * A part in `⟦⟧` is pumped, that is, repeated. Within it, `⓪` is the repetition's index and `①` the next index.
 * Two pumped parts can nest: `⟦[⟧1⟦]⟧`. For a binary parser, each character is one byte.
 */
import type { SeededRandom } from "../../lib/testing/seeded_random.ts";

const MUTATIONS_MAX = 3;
const SLICE_TOKENS_MAX = 12;
const TOKEN = /[A-Za-z_]+|\d+|[^]/g;
const JSON_SCALAR = /"[^"\\]*"(?!:)|\b\d+\b/g;

const SPECIAL_TOKENS = [
  ..."\0\x01\x7f\x80\xff\t\r\n \"'\\/*()[]{}<>,.:;=$-0\u2028\ufeff\ud800é😀",
  ..."__proto__ constructor toString -1 2147483648 99999999999999999999 1e999999999".split(" "),
  "\xff\xff\xff\xff",
  "\x7f\xff\xff\xff",
  "\xfe\xff\xff\xff\x0f",
];

/** Valid JSON of an unexpected type reaches the code behind the JSON parser. */
const JSON_VALUES = [
  ...'null true "" [] {} [null] [[]] -1 1.0 1e999999999 2147483647 "__proto__"'.split(" "),
  '{"toString":1}',
  '{"rawJSON":1}',
];

const pick = <T>(random: SeededRandom, items: readonly T[]): T => items[random.below(items.length)];
const tokensOf = (text: string): string[] => text.match(TOKEN) ?? [];

/** Repeats all pumped parts equally often, so that together they have about `size` characters. */
export function expand(template: string, size: number): string {
  const parts = template.split(/[⟦⟧]/);
  const unit = parts.filter((_, index) => index % 2 === 1).join("").replace(/[⓪①]/g, "00000");
  const count = Math.ceil(size / Math.max(1, unit.length));
  return parts.map((part, index) => {
    if (index % 2 === 0) return part;
    if (!/[⓪①]/.test(part)) return part.repeat(count);
    const numbered = (i: number) => part.replaceAll("⓪", `${i}`).replaceAll("①", `${i + 1}`);
    return Array.from({ length: count }, (_, i) => numbered(i)).join("");
  }).join("");
}

function sliceLength(random: SeededRandom): number {
  return 1 + random.below(1 + random.below(SLICE_TOKENS_MAX));
}

function replaceScalar(random: SeededRandom, text: string, value: string): string {
  const found = pick(random, [...text.matchAll(JSON_SCALAR)]);
  if (found === undefined) return text + value;
  return text.slice(0, found.index) + value + text.slice(found.index + found[0].length);
}

function mutateOnce(random: SeededRandom, text: string, donor: string): string {
  const tokens = tokensOf(text);
  const at = random.below(tokens.length + 1);
  const splice = (count: number, ...added: string[]) =>
    tokens.toSpliced(at, count, ...added).join("");
  const donated = tokensOf(donor);
  const from = random.below(donated.length);
  return pick(random, [
    () => splice(sliceLength(random)),
    () => splice(Infinity),
    () => splice(1, String.fromCharCode(random.below(256))),
    () => splice(random.below(2), pick(random, SPECIAL_TOKENS)),
    () => splice(1, donated[from]),
    () => splice(0, ...donated.slice(from, from + sliceLength(random))),
    () => replaceScalar(random, text, pick(random, JSON_VALUES)),
    () => replaceScalar(random, text, pick(random, donor.match(JSON_SCALAR) ?? JSON_VALUES)),
  ])();
}

/** Returns a sample with a few random changes. */
export function mutated(random: SeededRandom, samples: readonly string[]): string {
  let text = expand(pick(random, samples), 1);
  for (let left = random.below(MUTATIONS_MAX); left >= 0; left--) {
    text = mutateOnce(random, text, expand(pick(random, samples), 1));
  }
  return text;
}

/** Returns a template that pumps one or two random parts of a sample, which may also be mutated. */
export function pumped(random: SeededRandom, samples: readonly string[]): string {
  const text = random.below(2) === 0 ? expand(pick(random, samples), 1) : mutated(random, samples);
  if (random.below(8) === 0) {
    return replaceScalar(
      random,
      text,
      pick(random, ["⟦[⟧1.0⟦]⟧", '⟦{"a":⟧1⟦}⟧', "1⟦0⟧1", "1.⟦0⟧1"]),
    );
  }
  const tokens = tokensOf(text);
  let template = "";
  for (let left = random.below(2); left >= 0; left--) {
    template += tokens.splice(0, random.below(tokens.length)).join("");
    const part = random.below(4) === 0
      ? pick(random, SPECIAL_TOKENS)
      : tokens.splice(0, sliceLength(random)).join("");
    template += `⟦${random.below(4) === 0 ? part.replace(/\w\b/, "$&⓪") : part}⟧`;
  }
  return random.below(4) === 0 ? template : template + tokens.join("");
}
