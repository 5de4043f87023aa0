/** Numbers by which equal JSON values are told, found in one pass however deep they are. */
import { isArray, isObject, JsonNumber, type JsonValue } from "./json_text.ts";

/** Equal for numbers of the same value: `1`, `1.0` and `10e-1`. */
function numberKey(number: JsonNumber): string {
  if (/^-?\d+$/.test(number.text)) return number.text;
  const [, sign, whole, fraction = "", exponent = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:E([+-]?\d+))?$/
    .exec(number.text)!;
  const digits = (whole + fraction).replace(/^0+/, "");
  const significant = digits.replace(/0+$/, "");
  if (significant === "") return "0";
  const power = Number(exponent) - fraction.length + digits.length - significant.length;
  // A whole number is written as such, unless that were a very long one.
  if (power >= 0 && power < 1000) return sign + significant + "0".repeat(power);
  return `${sign}${significant}e${power}`;
}

/** Equal for values that are the same, in whatever schema they stand. */
export function valueKey(value: JsonValue): string {
  if (value instanceof JsonNumber) return numberKey(value);
  if (isArray(value)) return `[${value.map(valueKey).join()}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const members = [...value].map(([name, member]) => `${JSON.stringify(name)}:${valueKey(member)}`);
  return `{${members.sort().join()}}`;
}

export class Identities {
  readonly #numbers = new Map<string, number>();
  readonly #known = new Map<JsonValue, number>();

  of(value: JsonValue): number {
    const isNested = isArray(value) || isObject(value);
    const known = isNested ? this.#known.get(value) : undefined;
    if (known !== undefined) return known;
    const key = this.#keyOf(value);
    let number = this.#numbers.get(key);
    if (number === undefined) this.#numbers.set(key, number = this.#numbers.size);
    if (isNested) this.#known.set(value, number);
    return number;
  }

  #keyOf(value: JsonValue): string {
    if (value instanceof JsonNumber) return numberKey(value);
    if (isArray(value)) return `[${value.map((each) => this.of(each)).join()}`;
    if (!isObject(value)) return JSON.stringify(value);
    const members = [...value].map(([name, member]) =>
      `${JSON.stringify(name)}:${this.of(member)}`
    );
    return `{${members.sort().join()}`;
  }
}
