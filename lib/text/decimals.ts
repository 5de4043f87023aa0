/** Numbers as decimal text, compared exactly: JavaScript's own have 53 bits. */

/** Digits without zeros at either end, and where the point is before them: 0.digits * 10^exponent. */
interface Decimal {
  readonly negative: boolean;
  readonly digits: string;
  readonly exponent: number;
}

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;

function decimalOf(text: string): Decimal {
  const [, sign, whole, fraction = "", exponent = "0"] = DECIMAL.exec(text)!;
  const all = whole + fraction;
  const digits = all.replace(/^0+/, "");
  if (digits === "") return { negative: false, digits, exponent: 0 };
  const leading = all.length - digits.length;
  return {
    negative: sign === "-",
    digits: digits.replace(/0+$/, ""),
    exponent: Number(exponent) + whole.length - leading,
  };
}

function compareSizes(a: Decimal, b: Decimal): number {
  if (a.digits === "" || b.digits === "") return Math.sign(a.digits.length - b.digits.length);
  if (a.exponent !== b.exponent) return a.exponent < b.exponent ? -1 : 1;
  return a.digits === b.digits ? 0 : a.digits < b.digits ? -1 : 1;
}

/** Below 0 where `a` is less than `b`, 0 where they are equal. Both are numbers as JSON writes them. */
export function compareDecimals(a: string, b: string): number {
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (x.negative !== y.negative) return x.negative ? -1 : 1;
  return x.negative ? compareSizes(y, x) : compareSizes(x, y);
}
