/** Finds the modules that the runtime loads for an entry point. */
import { parseSourceFile } from "./import_graph.ts";

const ROOT = new URL("../../", import.meta.url);

/** Maps each module and package that `entry` loads to the chain of imports that leads to it. */
export function loadedBy(entry: string, { followsDynamic = false } = {}): Map<string, string> {
  const chains = new Map([[entry, entry]]);
  for (const [path, chain] of chains) {
    if (!path.endsWith(".ts")) continue;
    const text = Deno.readTextFileSync(new URL(path, ROOT));
    const { imports } = parseSourceFile(
      path,
      followsDynamic ? text : text.replace(/\bimport\(/g, "("),
    );
    for (const { target, isTypeOnly } of imports) {
      if (!isTypeOnly && !chains.has(target)) chains.set(target, `${chain} > ${target}`);
    }
  }
  return chains;
}
