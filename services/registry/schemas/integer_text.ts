/** Exact integers from JSON numbers such as `1.0` and `1e3`. */

/** The number of digits of the largest 64-bit integer. */
const INTEGER_DIGITS_MAX = 20;
const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([-+]?\d+))?$/;

/** The integer that a JSON number denotes, in plain digits; undefined if it has a fraction or is too large. */
export function integerText(source: string): string | undefined {
  const match = NUMBER.exec(source);
  if (match === null) return undefined;
  const [, sign, integer, fraction = "", exponent = "0"] = match;
  const all = integer + fraction;
  const start = all.search(/[1-9]/);
  if (start === -1) return "0";
  const end = integer.length + Number(exponent);
  if (end <= start || end - start > INTEGER_DIGITS_MAX || /[1-9]/.test(all.slice(end))) {
    return undefined;
  }
  return sign + all.slice(start, end).padEnd(end - start, "0");
}
