/** Parses YAML. Only this file imports `@std/yaml`. */
// @ts-types="./yaml_types.d.ts"
import { parse } from "@std/yaml";

/** Scalars stay strings, so that numbers lose no precision. */
export type YamlValue = string | null | YamlValue[] | { [key: string]: YamlValue };

/** Parses a YAML document. Throws a `SyntaxError` that includes the position. */
export function parseYaml(text: string): YamlValue {
  requirePlainSpaces(text);
  return (parse(text, { schema: "failsafe" }) ?? null) as YamlValue;
}

/**
 * Rejects characters that only look like spaces. The library ignores tab indentation, which would
 * move nested keys to the top level.
 */
function requirePlainSpaces(text: string): void {
  for (const [i, line] of linesOf(text).entries()) {
    if (/^ *\t\s*[^\s#]/.test(line)) {
      throw new SyntaxError(`line ${i + 1} is indented with a tab, which YAML forbids; use spaces`);
    }
    if (/^ *(?:[^\s#"'][^:]*:)?\u00a0/.test(line)) {
      throw new SyntaxError(`line ${i + 1} has a non-breaking space; use a regular space`);
    }
  }
}

function linesOf(text: string): string[] {
  return text.split(/\r\n|\n|\r/);
}

/** Matches the indentation and an optionally quoted key. */
const KEY = /^( *)(?:"([^"]+)"|'([^']+)'|([^\s"'#{[-][^\s:]*)) *:(?=\s|$)/;

/**
 * Returns the 1-based line of each key in a block-style document. Nested keys are joined with dots.
 */
export function yamlKeyLines(text: string): Map<string, number> {
  const lines = new Map<string, number>();
  const parents: { readonly indentation: number; readonly path: string }[] = [];
  for (const [i, line] of linesOf(text).entries()) {
    const match = KEY.exec(line);
    if (match === null) continue;
    const indentation = match[1].length;
    while (parents.length > 0 && parents.at(-1)!.indentation >= indentation) parents.pop();
    const name = match[2] ?? match[3] ?? match[4];
    const path = parents.length === 0 ? name : `${parents.at(-1)!.path}.${name}`;
    parents.push({ indentation, path });
    lines.set(path, i + 1);
  }
  return lines;
}
