/** Shows and reads config values. Durations and sizes can have units. */
import {
  type ConfigUnit,
  configUnit,
  convertConfigValue,
  isRetentionKey,
  isTimeUnit,
} from "../../../../config/units.ts";
import { formatConfigValue } from "../format_config.ts";
import { texts } from "../text.ts";

const useText = texts({
  duration: "For example, 90s, 12h or 3d.",
  size: "For example, 1.5GB or 512MiB.",
  unlimited: " -1 means unlimited.",
  notDuration: "Enter a duration, such as 90s, 12h or 3d.",
  notSize: "Enter a size, such as 1.5GB or 512MiB.",
  noUnit: (amount: string, input: string) =>
    `No unit, so this is ${amount}. For days, enter ${input}d.`,
  fraction: (unit: string) => `Enter a whole number of ${unit}.`,
  milliseconds: "ms",
  seconds: "seconds",
  minutes: "minutes",
  hours: "hours",
  bytes: "bytes",
  "bytes per second": "bytes/s",
}, {
  duration: "例如 90s、12h 或 3d。",
  size: "例如 1.5GB 或 512MiB。",
  unlimited: "-1 表示无限制。",
  notDuration: "请输入时长，例如 90s、12h 或 3d。",
  notSize: "请输入大小，例如 1.5GB 或 512MiB。",
  noUnit: (amount: string, input: string) =>
    `未写单位，即 ${amount}。如需按天计，请输入 ${input}d。`,
  fraction: (unit: string) => `换算成${unit}后必须是整数。`,
  milliseconds: "毫秒",
  seconds: "秒",
  minutes: "分钟",
  hours: "小时",
  bytes: "字节",
  "bytes per second": "字节/秒",
});

interface ConfigValueProps {
  readonly name: string;
  readonly value: string | number;
}

/** The exact value, and its form with a unit. */
export function ConfigValue({ name, value }: ConfigValueProps) {
  const meaning = formatConfigValue(name, value);
  if (meaning === null) return <span className="mono">{value}</span>;
  return (
    <>
      <span className="unbroken">{meaning}</span>{" "}
      <span className="mono muted raw-value">{value}</span>
    </>
  );
}

/** Returns the text with which an input starts: `7 d` if that is exactly the value. */
export function initialInput(name: string, value: string): string {
  const meaning = formatConfigValue(name, value);
  return meaning !== null && convertConfigValue(name, meaning).value === value ? meaning : value;
}

/** The note below an input. */
export interface InputNote {
  readonly hint?: string;
  readonly error?: string;
}

/** Returns a function that gives the exact value of an input, or says how to correct it. */
export function useInputNote(): (name: string, input: string) => InputNote {
  const text = useText();
  const exact = (name: string, value: string, unit: ConfigUnit) => {
    const meaning = formatConfigValue(name, value);
    const isAmount = Number(value) >= 0 && Number(value) < Number.MAX_SAFE_INTEGER;
    const amount = isAmount ? `${value} ${text[unit]}` : value;
    if (meaning === null || meaning === amount) return amount;
    return meaning.startsWith("≈") ? `${amount} ${meaning}` : `${amount} = ${meaning}`;
  };
  return (name, input) => {
    const unit = configUnit(name);
    if (unit === null) return {};
    const { value, problem } = convertConfigValue(name, input);
    if (problem === "fraction") return { error: text.fraction(text[unit]) };
    if (value === null) return { error: isTimeUnit(unit) ? text.notDuration : text.notSize };
    // A retention below one second is almost always a number of days without its unit.
    if (unit === "milliseconds" && isRetentionKey(name) && /^[1-9]\d{0,2}$/.test(input.trim())) {
      return { hint: text.noUnit(exact(name, value, unit), value) };
    }
    if (value !== "") return { hint: exact(name, value, unit) };
    const example = isTimeUnit(unit) ? text.duration : text.size;
    return { hint: isRetentionKey(name) ? example + text.unlimited : example };
  };
}
