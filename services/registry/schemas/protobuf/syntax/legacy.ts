/**
 * Schemas that earlier versions, or Confluent's registry, stored in a form that protoc rejects. They must stay
 * readable, because their subjects and records refer to them.
 */
import type { FieldElement, OptionElement } from "./elements.ts";
import { quote } from "./strings.ts";

export interface ReadMode {
  /** Accept the invalid constructs that stored schemas may contain. */
  readonly isStored?: boolean;
  /** Reproduce the mistakes of earlier versions, to compute the text that they stored for a source. */
  readonly isLegacy?: boolean;
}

const BYTES_FIELD = /^ *(?:optional |required |repeated )?bytes \w+ = \d+ \[/gm;
const DEFAULT_OR_END = /(?:(?<=\[)|\n +)default = |\];\n/g;
const END_OF_ONLY_OPTION = /\];\n/g;
const END_OF_LISTED_OPTION = /,\n +[\w(]|\n *\];\n/g;

function search(pattern: RegExp, text: string, from: number): RegExpExecArray | null {
  pattern.lastIndex = from;
  return pattern.exec(text);
}

/** Restores the quotes of `bytes` defaults in a canonical text that was written without them. */
export function quoteBytesDefaults(text: string): string {
  let repaired = "";
  let copied = 0;
  for (let from = 0;;) {
    const field = search(BYTES_FIELD, text, from);
    const option = field && search(DEFAULT_OR_END, text, field.index + field[0].length);
    if (option === null) break;
    from = option.index + option[0].length;
    if (option[0].startsWith("]")) continue;
    const isListed = option[0].startsWith("\n");
    const end = search(isListed ? END_OF_LISTED_OPTION : END_OF_ONLY_OPTION, text, from);
    if (end === null) break;
    repaired += text.slice(copied, from) + quote(text.slice(from, end.index));
    copied = from = end.index;
  }
  return repaired + text.slice(copied);
}

export function featureOption(name: string, text: string): OptionElement {
  return { name: `features.${name}`, isCustom: false, value: { kind: "enum", text } };
}

/** Editions express `optional` and `required` as features, not as labels. */
export function withoutPresenceLabel(field: FieldElement): FieldElement {
  if (field.label === "repeated") return field;
  const required = field.label === "required"
    ? [featureOption("field_presence", "LEGACY_REQUIRED")]
    : [];
  return { ...field, label: undefined, options: [...field.options, ...required] };
}
