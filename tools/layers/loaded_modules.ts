/** Finds the modules that the runtime loads for an entry point. */
import { type Import, parseSourceFile } from "./import_graph.ts";

const ROOT = new URL("../../", import.meta.url);

/** Entry points share most of their modules, so each file is parsed once per kind of import. */
const parsed = new Map<string, readonly Import[]>();

function importsOf(path: string, followsDynamic: boolean): readonly Import[] {
  return parsed.getOrInsertComputed(`${followsDynamic} ${path}`, () => {
    const text = Deno.readTextFileSync(new URL(path, ROOT));
    return parseSourceFile(path, followsDynamic ? text : text.replace(/\bimport\(/g, "(")).imports;
  });
}

/** Maps each module and package that `entry` loads to the chain of imports that leads to it. */
export function loadedBy(entry: string, { followsDynamic = false } = {}): Map<string, string> {
  const chains = new Map([[entry, entry]]);
  for (const [path, chain] of chains) {
    if (!path.endsWith(".ts")) continue;
    for (const { target, isTypeOnly } of importsOf(path, followsDynamic)) {
      if (!isTypeOnly && !chains.has(target)) chains.set(target, `${chain} > ${target}`);
    }
  }
  return chains;
}
