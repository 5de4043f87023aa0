import { posix } from "node:path";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import * as library from "./mod.ts";

const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));

function filesLoadedBy(imports: RegExp): string[] {
  const paths = new Set(["sdk/streams/mod.ts"]);
  for (const path of paths) {
    const source = read(path).replace(/^(?:import|export) type [^;]*;/gm, "");
    for (const [, specifier] of source.matchAll(imports)) {
      paths.add(posix.join(posix.dirname(path), specifier));
    }
  }
  return [...paths];
}

Deno.test("takhin/streams exports exactly the values that its types declare", () => {
  const declared = (read("sdk/streams/api.d.ts") + read("sdk/codecs.d.ts")).matchAll(
    /^export (?:class|const|function) (\w+)/gm,
  );
  assertEquals(new Set(Object.keys(library)), new Set(Array.from(declared, ([, name]) => name)));
});

Deno.test("takhin/streams loads neither the runtime nor lmdb for the test driver", () => {
  const paths = filesLoadedBy(/from "(\.[^"]+)"/g);
  assert(paths.includes("sdk/streams/processing/test_driver.ts"));
  assertEquals(paths.filter((path) => /streams\/(runtime|cluster)\/|lmdb|connect/.test(path)), []);
});
