/** Assigns the same number to equal JSON values, in a single pass regardless of their depth. */
import { createHash } from "node:crypto";
import { isArray, isObject, type JsonNode, JsonNumber } from "../../../../lib/text/json_tree.ts";

/** V8 hashes a longer string by its length alone, so such keys would collide in a `Map`. */
const KEY_LENGTH_MAX = 16_383;

/** Returns the same key for numbers of the same value: `1`, `1.0` and `10e-1`. */
function numberKey(number: JsonNumber): string {
  if (/^-?\d{1,40}$/.test(number.text)) return number.text;
  const [, sign, integer, fraction = "", exponent = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:E(.+))?$/
    .exec(number.text)!;
  const digits = (integer + fraction).replace(/^0+/, "");
  const significant = digits.replace(/(?<!0)0+$/, "");
  if (significant === "") return "0";
  const power = Number(exponent) - fraction.length + digits.length - significant.length;
  // Write an integer in full unless it would be very long.
  if (power >= 0 && significant.length + power <= 40) return sign + significant + "0".repeat(power);
  return `${sign}${significant}e${power}`;
}

/** Returns the same key for equal values, even across schemas. */
export function valueKey(value: JsonNode): string {
  if (value instanceof JsonNumber) return numberKey(value);
  if (isArray(value)) return `[${value.map(valueKey).join()}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const members = [...value].map(([name, member]) => `${JSON.stringify(name)}:${valueKey(member)}`);
  return `{${members.sort().join()}}`;
}

export class Identities {
  readonly #numbers = new Map<string, number>();
  readonly #cache = new Map<JsonNode, number>();

  of(value: JsonNode): number {
    const isNested = isArray(value) || isObject(value);
    const cached = isNested ? this.#cache.get(value) : undefined;
    if (cached !== undefined) return cached;
    let key = this.#keyOf(value);
    if (key.length > KEY_LENGTH_MAX) key = `#${createHash("sha256").update(key).digest("hex")}`;
    let number = this.#numbers.get(key);
    if (number === undefined) this.#numbers.set(key, number = this.#numbers.size);
    if (isNested) this.#cache.set(value, number);
    return number;
  }

  /** Returns the indexes of the last two equal items, or null if all differ. */
  findDuplicate(items: readonly JsonNode[]): [number, number] | null {
    const indexes = new Map<number, number>();
    let pair: [number, number] | null = null;
    for (const [index, item] of items.entries()) {
      const identity = this.of(item);
      if (indexes.has(identity)) pair = [indexes.get(identity)!, index];
      indexes.set(identity, index);
    }
    return pair;
  }

  #keyOf(value: JsonNode): string {
    if (value instanceof JsonNumber) return numberKey(value);
    if (isArray(value)) return `[${value.map((each) => this.of(each)).join()}`;
    if (!isObject(value)) return JSON.stringify(value);
    const members = [...value].map(([name, member]) =>
      `${JSON.stringify(name)}:${this.of(member)}`
    );
    return `{${members.sort().join()}`;
  }
}
