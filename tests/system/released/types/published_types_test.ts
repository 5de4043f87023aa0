/** A program that compiled against a release's npm package still compiles, and finds its imports. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { readTestText } from "../../../../lib/testing/testdata.ts";
import * as denoRoot from "../../../../mod.ts";
import * as nodeRoot from "../../../../npm/mod.js";
import * as connect from "../../../../sdk/connect/mod.ts";
import * as queue from "../../../../sdk/queue/mod.ts";
import * as streams from "../../../../sdk/streams/mod.ts";
import { breakingChanges } from "./breaking_changes.ts";
import { type Declarations, parseDeclarations } from "./declarations.ts";
import { LIBRARY_CREATED } from "./library_created.ts";
import { type PublishedTypes, readPublishedTypes } from "./published_types.ts";

const MODULES: Readonly<Record<string, readonly object[]>> = {
  "takhin": [denoRoot, nodeRoot],
  "takhin/connect": [connect],
  "takhin/queue": [queue],
  "takhin/streams": [streams],
};

async function readReleased(release: string, specifier: string): Promise<Declarations> {
  const types: PublishedTypes = JSON.parse(await readTestText(`released/${release}/types.json.gz`));
  return parseDeclarations(types[specifier]);
}

for (const release of ["260a153"]) {
  for (const [specifier, modules] of Object.entries(MODULES)) {
    Deno.test(`release ${release}: the types of ${specifier} have no breaking change`, async () => {
      const files = readPublishedTypes()[specifier];
      assert(files !== undefined, `package.json does not export ${specifier}`);
      const released = await readReleased(release, specifier);
      const current = parseDeclarations(files);
      assertEquals(breakingChanges(released, current, LIBRARY_CREATED[specifier]), []);
    });

    Deno.test(`release ${release}: ${specifier} still has its exports at run time`, async () => {
      const { values } = await readReleased(release, specifier);
      assert(values.size > 0);
      for (const module of modules) {
        assertEquals([...values].filter((name) => !(name in module)), []);
      }
    });
  }
}
