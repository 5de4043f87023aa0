/** Strings, numbers and fixed values. */
import type { EnumNode, Limit, NumberNode, StringNode } from "../model.ts";
import { writeJson } from "../json_text.ts";
import type { Comparison, Finding } from "./comparison.ts";

/** `MAX_LENGTH` for `maxLength`. */
export function kindOf(keyword: string): string {
  return keyword.replace(/[A-Z]/g, "_$&").toUpperCase();
}

type Bound = number | Limit | undefined;

/** An upper or lower bound may go, or leave more room. */
export function compareBound(
  comparison: Comparison,
  keyword: string,
  side: "upper" | "lower",
  original: Bound,
  update: Bound,
): readonly Finding[] {
  if (update === undefined) return [];
  const [before, after] = [Number(valueOf(original)), Number(valueOf(update))];
  const text = typeof update === "number" ? update : update.text;
  if (original === undefined) {
    const says = `is ${text} in the %reader schema, and there is no such limit in the %writer one`;
    return comparison.finding(`${kindOf(keyword)}_ADDED`, keyword, says);
  }
  if (side === "upper" ? after >= before : after <= before) return [];
  const change = side === "upper" ? "DECREASED" : "INCREASED";
  const said = typeof original === "number" ? original : original.text;
  const says = `is ${text} in the %reader schema, and ${said} in the %writer one`;
  return comparison.finding(`${kindOf(keyword)}_${change}`, keyword, says);
}

function valueOf(bound: Bound): number | undefined {
  return typeof bound === "object" ? bound.value : bound;
}

export function compareStrings(
  comparison: Comparison,
  original: StringNode,
  update: StringNode,
): readonly Finding[] {
  const findings = [
    ...compareBound(comparison, "maxLength", "upper", original.maxLength, update.maxLength),
    ...compareBound(comparison, "minLength", "lower", original.minLength, update.minLength),
  ];
  const { pattern } = update;
  if (pattern === undefined || pattern === original.pattern) return findings;
  const isNew = original.pattern === undefined;
  const says = isNew
    ? `is ${JSON.stringify(pattern)} in the %reader schema, and there is none in the %writer one`
    : `is another one in the %reader schema: strings for ${
      JSON.stringify(original.pattern)
    } may not match`;
  const kind = isNew ? "PATTERN_ADDED" : "PATTERN_CHANGED";
  return [...findings, ...comparison.finding(kind, "pattern", says)];
}

export function compareNumbers(
  comparison: Comparison,
  original: NumberNode,
  update: NumberNode,
): readonly Finding[] {
  const findings = (["maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum"] as const)
    .flatMap((keyword) => {
      const side = keyword.toLowerCase().includes("max") ? "upper" : "lower";
      return compareBound(comparison, keyword, side, original[keyword], update[keyword]);
    });
  findings.push(...compareSteps(comparison, original.multipleOf, update.multipleOf));
  if (!original.isInteger && update.isInteger) {
    const says = "is an integer in the %reader schema, and any number in the %writer one";
    findings.push(...comparison.finding("TYPE_NARROWED", "", says));
  }
  return findings;
}

/** `multipleOf` may only become a divisor of what it was. */
function compareSteps(
  comparison: Comparison,
  original: Limit | undefined,
  update: Limit | undefined,
): readonly Finding[] {
  if (update === undefined) return [];
  if (original === undefined) {
    const says = `is ${update.text} in the %reader schema, and there is none in the %writer one`;
    return comparison.finding("MULTIPLE_OF_ADDED", "multipleOf", says);
  }
  if (isMultiple(original, update)) return [];
  const kind = isMultiple(update, original) ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED";
  const says =
    `is ${update.text} in the %reader schema, which does not divide the ${original.text} of the %writer one`;
  return comparison.finding(kind, "multipleOf", says);
}

/** Exact, as 0.3 is a multiple of 0.1 but not in floating point. */
function isMultiple(number: Limit, of: Limit): boolean {
  const [digits, exponent] = decimalOf(number);
  const [ofDigits, ofExponent] = decimalOf(of);
  const smallest = Math.min(exponent, ofExponent);
  const scaled = digits * 10n ** BigInt(exponent - smallest);
  return scaled % (ofDigits * 10n ** BigInt(ofExponent - smallest)) === 0n;
}

/** A number as `digits` times ten to the power of `exponent`. */
function decimalOf({ text }: Limit): [digits: bigint, exponent: number] {
  const [mantissa, exponent = "0"] = text.split("E");
  const [whole, fraction = ""] = mantissa.split(".");
  return [BigInt(whole + fraction), Number(exponent) - fraction.length];
}

/** Values may be added, and none may go. */
export function compareEnums(
  comparison: Comparison,
  original: EnumNode,
  update: EnumNode,
): readonly Finding[] {
  const gone = [...original.values].filter(([key]) => !update.values.has(key));
  if (gone.length === 0) return [];
  const isNarrowed = [...update.values.keys()].every((key) => original.values.has(key));
  const named = gone.slice(0, 5).map(([, value]) => writeJson(value).slice(0, 100)).join(", ");
  const more = gone.length > 5 ? ` and ${gone.length - 5} more` : "";
  const says = `no longer has ${named}${more} in the %reader schema, which the %writer one allows`;
  return comparison.finding(
    isNarrowed ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED",
    "enum",
    says,
  );
}
