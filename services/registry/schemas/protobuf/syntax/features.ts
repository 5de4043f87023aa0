/** The edition features that affect whether a schema is valid or compatible. */
import type { FileElement, OptionElement, OptionValue, Syntax } from "./elements.ts";

/** The supported editions and their numbers in descriptors. */
export const EDITIONS = { "2023": 1000, "2024": 1001 } as const;

/** The numbers of `SymbolVisibility` in descriptors. */
export const VISIBILITIES = { local: 1, export: 2 } as const;

export function isEdition(syntax: Syntax | undefined): syntax is keyof typeof EDITIONS {
  return syntax !== undefined && Object.hasOwn(EDITIONS, syntax);
}

function memberOf(value: OptionValue, name: string): OptionValue | undefined {
  if (value.kind === "map") return value.entries.get(name);
  return value.kind === "option" && value.option.name === name ? value.option.value : undefined;
}

/** The values of the features that are read here, in the order of their numbers from 1. */
const VALUES = {
  field_presence: ["EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED"],
  enum_type: ["OPEN", "CLOSED"],
  message_encoding: ["LENGTH_PREFIXED", "DELIMITED"],
} as const;

/** The value of a feature that an element sets or inherits from its file; undefined for the edition's default. */
export function featureOf(
  name: keyof typeof VALUES,
  options: readonly OptionElement[],
  file: FileElement,
): string | undefined {
  if (!isEdition(file.syntax)) return undefined;
  for (const option of [...options, ...file.options]) {
    if (option.isCustom) continue;
    const value = option.name === "features"
      ? memberOf(option.value, name)
      : option.name === `features.${name}`
      ? option.value
      : undefined;
    if (value === undefined || !("text" in value)) continue;
    return value.kind === "number" ? VALUES[name][Number(value.text) - 1] : value.text;
  }
  return undefined;
}
