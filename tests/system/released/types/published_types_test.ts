/** A program that compiled against a release's npm package still compiles. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { breakingChanges } from "./breaking_changes.ts";
import { COMPATIBLE_REWRITES } from "./compatible_rewrites.ts";
import { LIBRARY_CREATED } from "./library_created.ts";
import { readPublishedTypes } from "./published_types.ts";
import { declarationsOf, RELEASED_TYPES } from "./released_types.ts";

const CURRENT_TYPES = readPublishedTypes();

for (const { release, specifier, files } of RELEASED_TYPES) {
  Deno.test(`release ${release}: the types of ${specifier} have no breaking change`, () => {
    assert(specifier in CURRENT_TYPES, `package.json does not export ${specifier}`);
    assert(specifier in LIBRARY_CREATED, `add ${specifier} to library_created.ts`);
    const [released, current] = [files, CURRENT_TYPES[specifier]].map(declarationsOf);
    const changes = breakingChanges(released, current, LIBRARY_CREATED[specifier]);
    assertEquals(changes.filter((change) => !COMPATIBLE_REWRITES.has(change)), []);
  });
}
