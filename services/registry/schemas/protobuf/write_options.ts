/** Writes options as text. */
import type { OptionElement, OptionValue } from "./syntax/elements.ts";
import { quote } from "./syntax/strings.ts";

const indent = (line: string) => `  ${line}`;

/** Indents the elements of a list, and separates them with commas. */
function list(parts: readonly (readonly string[])[]): string[] {
  return parts.flatMap((lines, i) => {
    const last = i === parts.length - 1 ? lines.at(-1)! : `${lines.at(-1)},`;
    return [...lines.slice(0, -1), last].map(indent);
  });
}

function writeValue(value: OptionValue, isLegacy: boolean): string[] {
  switch (value.kind) {
    case "string":
      return [quote(value.text, isLegacy)];
    case "option":
      return writeOptionLines(value.option, isLegacy);
    case "map": {
      const entries = [...value.entries].map(([name, each]) => {
        const [first, ...others] = writeValue(each, isLegacy);
        return [`${name}: ${first}`, ...others];
      });
      return ["{", ...list(entries), "}"];
    }
    case "list":
      return value.values.length === 0
        ? ["[", "]"]
        : ["[", ...list(value.values.map((each) => writeValue(each, isLegacy))), "]"];
    default:
      return [value.text];
  }
}

/** `name = value`. */
export function writeOptionLines(
  { name, isCustom, value }: OptionElement,
  isLegacy: boolean,
): string[] {
  const written = isCustom ? `(${name})` : name;
  if (value.kind === "option") {
    // A dotted name continues on the same line: `(a).b = 1`.
    const [first, ...others] = writeOptionLines(value.option, isLegacy);
    return [`${written}.${first}`, ...others];
  }
  const isShort = value.kind === "list" && value.values.length === 1;
  const [first, ...others] = isShort
    ? bracket(writeValue(value.values[0], isLegacy))
    : writeValue(value, isLegacy);
  return [`${written} = ${first}`, ...others];
}

function bracket(lines: readonly string[]): string[] {
  const bracketed = [`[${lines[0]}`, ...lines.slice(1)];
  return [...bracketed.slice(0, -1), `${bracketed.at(-1)}]`];
}

/** Writes the bracketed options of a field. A single option stays on the field's line. */
export function writeOptions(options: readonly OptionElement[], isLegacy: boolean): string[] {
  const written = options.map((option) => writeOptionLines(option, isLegacy));
  return written.length === 1 ? bracket(written[0]) : ["[", ...list(written), "]"];
}
