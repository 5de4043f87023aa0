/** YAML: the one place that imports `@std/yaml`. */
// @ts-types="./yaml_types.d.ts"
import { parse } from "@std/yaml";

/** Scalars stay text, so that no number loses digits. */
export type YamlValue = string | null | YamlValue[] | { [key: string]: YamlValue };

/** Reads a YAML document. Throws a `SyntaxError` that says where it is wrong. */
export function parseYaml(text: string): YamlValue {
  requirePlainBlanks(text);
  return (parse(text, { schema: "failsafe" }) ?? null) as YamlValue;
}

/**
 * Refuses characters that only look like spaces. The library ignores indentation by tabs, so that nested
 * keys would move to the top.
 */
function requirePlainBlanks(text: string): void {
  for (const [i, line] of linesOf(text).entries()) {
    if (/^ *\t\s*[^\s#]/.test(line)) {
      throw new SyntaxError(`line ${i + 1} is indented with a tab, which YAML forbids; use spaces`);
    }
    if (/^ *(?:[^\s#"'][^:]*:)?\u00a0/.test(line)) {
      throw new SyntaxError(`line ${i + 1} has a non-breaking space where a plain one belongs`);
    }
  }
}

function linesOf(text: string): string[] {
  return text.split(/\r\n|\n|\r/);
}

/** Indentation, and the key in quotes or not. */
const KEY = /^( *)(?:"([^"]+)"|'([^']+)'|([^\s"'#{[-][^\s:]*)) *:(?=\s|$)/;

/**
 * The line of each key of a document in block style, counted from 1; keys of nested mappings are
 * joined by dots.
 */
export function yamlKeyLines(text: string): Map<string, number> {
  const lines = new Map<string, number>();
  const open: { readonly indentation: number; readonly path: string }[] = [];
  for (const [i, line] of linesOf(text).entries()) {
    const match = KEY.exec(line);
    if (match === null) continue;
    const indentation = match[1].length;
    while (open.length > 0 && open.at(-1)!.indentation >= indentation) open.pop();
    const name = match[2] ?? match[3] ?? match[4];
    const path = open.length === 0 ? name : `${open.at(-1)!.path}.${name}`;
    open.push({ indentation, path });
    lines.set(path, i + 1);
  }
  return lines;
}
