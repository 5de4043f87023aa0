/** Number formatting: counts are exact, and sizes and durations are rounded. */
import { currentSettings } from "./settings.ts";

const plain = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** Formats as `4,102,331` in every language. Accepts 64-bit integers as strings. */
export function count(value: number | string | bigint): string {
  return plain.format(typeof value === "string" ? BigInt(value) : value);
}

/** Formats an offset without separators, so that it can be pasted into a command. */
export function offset(value: number | string | bigint): string {
  return String(value);
}

const UNITS = ["B", "KB", "MB", "GB", "TB", "PB"];

/** Formats as `1.2 GB`, in decimal (SI) units. */
export function bytes(value: number): string {
  let scaled = value;
  let unit = 0;
  while (Math.abs(scaled) >= 999.5 && unit < UNITS.length - 1) {
    scaled /= 1000;
    unit++;
  }
  return `${short.format(scaled)} ${UNITS[unit]}`;
}

/** Formats a per-second rate. Rates below 10 get one decimal place. */
export function rate(value: number): string {
  if (value === 0) return "0";
  if (value < 0.1) return "< 0.1";
  return value < 10 ? value.toFixed(1) : plain.format(value);
}

const TIME_UNITS = {
  en: { d: "d", h: "h", min: "min", s: "s", ms: "ms" },
  zh: { d: "天", h: "小时", min: "分钟", s: "秒", ms: "毫秒" },
} as const;

const SPANS = [["d", 86_400], ["h", 3_600], ["min", 60], ["s", 1]] as const;

/** Formats the two largest units in the user's language: `42 s`, `3 min 5 s`, `2 d 4 h`. */
export function duration(seconds: number): string {
  const names = TIME_UNITS[currentSettings().language];
  if (seconds <= 0) return `0 ${names.s}`;
  if (seconds < 1) return `${Math.round(seconds * 1000)} ${names.ms}`;
  const whole = Math.round(seconds);
  const first = SPANS.findIndex(([, span]) => whole >= span);
  const [unit, span] = SPANS[first];
  const next = SPANS[first + 1];
  const head = `${Math.floor(whole / span)} ${names[unit]}`;
  const rest = next === undefined ? 0 : Math.floor((whole % span) / next[1]);
  return rest === 0 ? head : `${head} ${rest} ${names[next![0]]}`;
}

/** Formats without rounding: `3 s 600 ms`, `7 d`. */
export function exactDuration(ms: number): string {
  const names = TIME_UNITS[currentSettings().language];
  const parts: string[] = [];
  let seconds = Math.floor(ms / 1000);
  for (const [unit, span] of SPANS) {
    if (seconds >= span) parts.push(`${Math.floor(seconds / span)} ${names[unit]}`);
    seconds %= span;
  }
  if (ms % 1000 > 0 || ms === 0) parts.push(`${ms % 1000} ${names.ms}`);
  return parts.join(" ");
}

/** Formats as `1.5 GB` or `512 MiB`. Returns null if no short form is exact. */
export function exactBytes(value: number): string | null {
  if (Number(value.toPrecision(3)) === value) return bytes(value);
  const power = Math.floor(Math.log2(value) / 10);
  const scaled = value / 1024 ** power;
  if (power >= UNITS.length || !Number.isInteger(scaled * 4)) return null;
  return `${scaled} ${UNITS[power].replace(/(.)B/, "$1iB")}`;
}
