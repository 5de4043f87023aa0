/** Numbers as people read them: counts are exact, sizes and durations are short. */

const plain = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** `4,102,331`: the same in all languages of the page. Takes 64-bit numbers as text. */
export function count(value: number | string | bigint): string {
  return plain.format(typeof value === "string" ? BigInt(value) : value);
}

const UNITS = ["B", "KB", "MB", "GB", "TB", "PB"];

/** `1.2 GB`, in steps of 1,000. */
export function bytes(value: number): string {
  let scaled = value;
  let unit = 0;
  while (Math.abs(scaled) >= 999.5 && unit < UNITS.length - 1) {
    scaled /= 1000;
    unit++;
  }
  return `${short.format(scaled)} ${UNITS[unit]}`;
}

/** What happens in a second; small rates keep a digit after the point. */
export function rate(value: number): string {
  if (value === 0) return "0";
  return value < 10 ? value.toFixed(1) : plain.format(value);
}

const SPANS = [["d", 86_400], ["h", 3_600], ["min", 60], ["s", 1]] as const;

/** `42 s`, `3 min 5 s`, `2 d 4 h`: the two largest parts. */
export function duration(seconds: number): string {
  if (seconds < 1) return seconds <= 0 ? "0 s" : `${Math.round(seconds * 1000)} ms`;
  const whole = Math.round(seconds);
  const first = SPANS.findIndex(([, span]) => whole >= span);
  const [unit, span] = SPANS[first];
  const next = SPANS[first + 1];
  const head = `${Math.floor(whole / span)} ${unit}`;
  const rest = next === undefined ? 0 : Math.floor((whole % span) / next[1]);
  return rest === 0 ? head : `${head} ${rest} ${next![0]}`;
}
