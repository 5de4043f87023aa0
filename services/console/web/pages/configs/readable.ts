/** What a setting's value means, where its number says little. */
import { bytes, duration } from "../../format.ts";

/** `7 d` for 604800000 of `retention.ms`; null where the value is clear by itself. */
export function readable(name: string, value: string | null): string | null {
  if (value === null || !/^\d{4,19}$/.test(value)) return null;
  const number = Number(value);
  // Kafka's way to say "without a limit".
  if (number >= Number.MAX_SAFE_INTEGER) return "∞";
  if (/[._]ms$/.test(name)) return duration(number / 1000);
  if (/[._]seconds$/.test(name)) return duration(number);
  if (/[._]minutes$/.test(name)) return duration(number * 60);
  if (/[._](bytes|size)([._]|$)|bytes$/.test(name)) return bytes(number);
  return null;
}
