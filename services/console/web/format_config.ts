/** Human-readable forms of config and quota values that are durations, sizes or byte rates. */
import { configUnit, isRetentionKey, isTimeUnit, TIME_UNIT_MS } from "../../../config/units.ts";
import { bytes, exactBytes, exactDuration } from "./format.ts";
import { currentSettings } from "./settings.ts";

const UNLIMITED = { en: "unlimited", zh: "无限制" } as const;

/** Returns `7 d` for `retention.ms=604800000`, or null if the value has no such form. */
export function formatConfigValue(name: string, value: string | number | null): string | null {
  const unit = configUnit(name);
  const number = value === null || value === "" ? NaN : Number(value);
  if (unit === null || Number.isNaN(number)) return null;
  // Kafka uses -1 or `Long.MAX_VALUE` for no limit.
  if (number >= Number.MAX_SAFE_INTEGER || (number < 0 && isRetentionKey(name))) {
    return UNLIMITED[currentSettings().language];
  }
  if (number < 0 || !Number.isInteger(number)) return null;
  if (isTimeUnit(unit)) return exactDuration(number * TIME_UNIT_MS[unit]);
  const size = exactBytes(number) ?? `≈ ${bytes(number)}`;
  return unit === "bytes" ? size : `${size}/s`;
}
