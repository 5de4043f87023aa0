/** Parses a plugin's config keys, for the runtime and the test harness alike. */
import type { Config, ConfigKey, ConfigKeys } from "./api.d.ts";

/** The message completes "Invalid value V for configuration KEY: ". */
export class InvalidConfigValue extends Error {
  override name = "InvalidConfigValue";
}

function parseInteger(text: string, min: number, max: number): number {
  if (!/^[+-]?\d+$/.test(text)) throw new InvalidConfigValue("Not an integer");
  if (Number(text) < min) throw new InvalidConfigValue(`Value must be at least ${min}`);
  if (Number(text) > max) throw new InvalidConfigValue(`Value must be no more than ${max}`);
  return Number(text);
}

function parseChoice(text: string, choices: readonly string[]): string {
  const choice = choices.find((choice) => choice.toLowerCase() === text.toLowerCase());
  if (choice !== undefined) return choice;
  throw new InvalidConfigValue(`String must be one of: ${choices.join(", ")}`);
}

/** Throws `InvalidConfigValue`. */
export function parseValue(key: ConfigKey, original: string): unknown {
  const text = original.trim();
  switch (key.type) {
    case "string":
    case "password":
      if (key.choices !== undefined) return parseChoice(text, key.choices);
      return key.trim === false ? original : text;
    case "int":
      return parseInteger(
        text,
        key.min ?? Number.MIN_SAFE_INTEGER,
        key.max ?? Number.MAX_SAFE_INTEGER,
      );
    case "boolean":
      if (/^(true|false)$/i.test(text)) return text.toLowerCase() === "true";
      throw new InvalidConfigValue("Expected value to be either true or false");
    case "list":
      return text === "" ? [] : text.split(",").map((item) => item.trim());
  }
}

function parseKey(name: string, key: ConfigKey, config: Readonly<Record<string, string>>): unknown {
  if (!Object.hasOwn(config, name)) {
    if (key.default !== undefined) return key.default;
    throw new TypeError(`Missing required configuration "${name}" which has no default value.`);
  }
  try {
    return parseValue(key, config[name]);
  } catch (error) {
    if (!(error instanceof InvalidConfigValue)) throw error;
    const shown = key.type === "password" ? "[hidden]" : config[name];
    throw new TypeError(`Invalid value ${shown} for configuration ${name}: ${error.message}`);
  }
}

/** Ignores unknown keys. Throws `TypeError` for the first invalid key. */
export function parseValues<K extends ConfigKeys>(
  keys: K | undefined,
  config: Readonly<Record<string, string>>,
): Config<K> {
  const entries = Object.entries(keys ?? {});
  return Object.fromEntries(
    entries.map(([name, key]) => [name, parseKey(name, key, config)]),
  ) as Config<K>;
}
