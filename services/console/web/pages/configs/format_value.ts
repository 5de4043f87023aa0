/** Human-readable forms of numeric config values. */
import { bytes, duration } from "../../format.ts";

/** Returns `7 d` for `retention.ms=604800000`, or null if the value needs no explanation. */
export function formatConfigValue(name: string, value: string | null): string | null {
  if (value === null || !/^\d{4,19}$/.test(value)) return null;
  const number = Number(value);
  // Kafka uses `Long.MAX_VALUE` for "unlimited".
  if (number >= Number.MAX_SAFE_INTEGER) return "∞";
  if (/[._]ms$/.test(name)) return duration(number / 1000);
  if (/[._]seconds$/.test(name)) return duration(number);
  if (/[._]minutes$/.test(name)) return duration(number * 60);
  if (/[._](bytes|size)([._]|$)|bytes$/.test(name)) return bytes(number);
  return null;
}
