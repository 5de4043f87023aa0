/** Reads the declaration files that the npm package publishes. */
import { posix } from "node:path";
import packageJson from "../../../../package.json" with { type: "json" };

/** By specifier, such as `takhin/queue`: the text of its declaration file, then of the files that it imports. */
export type PublishedTypes = Readonly<Record<string, readonly string[]>>;

const ROOT = new URL("../../../../", import.meta.url);

function* readWithImports(entry: string): Generator<string> {
  const paths = new Set([entry]);
  for (const path of paths) {
    const text = Deno.readTextFileSync(new URL(path, ROOT));
    yield text;
    for (const [, specifier] of text.matchAll(/^(?:import|export|\}).* from "(\.[^"]+)";$/gm)) {
      paths.add(posix.join(posix.dirname(path), specifier));
    }
  }
}

export function readPublishedTypes(): PublishedTypes {
  const types: Record<string, string[]> = {};
  for (const [subpath, target] of Object.entries(packageJson.exports)) {
    if (typeof target === "string") continue;
    // The build publishes each declaration file under the same path in `dist/`.
    const entry = target.types.replace("./dist/", "");
    types[posix.join(packageJson.name, subpath)] = [...readWithImports(entry)];
  }
  return types;
}
