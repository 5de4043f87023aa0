import { useSettings } from "./settings.ts";
import { formatTime } from "./time.ts";

/** Returns a formatter for the selected time zone. */
export function useTime(): (timestamp: number, withMs?: boolean) => string {
  const { zone } = useSettings();
  return (timestamp, withMs) => formatTime(timestamp, zone, withMs);
}
