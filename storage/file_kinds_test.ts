import { assertEquals } from "../lib/testing/assert.ts";
import { FILE_KINDS, globPattern, kindOf } from "./file_kinds.ts";
import { priorityOf } from "./space/file_priority.ts";

const DIRECTORIES = {
  data: "/d",
  metadata: "/d/__cluster_metadata-0",
  partition: "/d/t-0",
  cache: "/d/remote-log-index-cache",
};

const KINDS = Object.values(FILE_KINDS);

const exampleOf = (glob: string): string =>
  glob.replace("OFFSET", "0".repeat(20)).replace("ID", "a".repeat(16)).replaceAll("*", "1");

Deno.test("file kinds: each glob selects its own kind and priority", () => {
  for (const kind of KINDS) {
    for (const [glob, priority] of Object.entries(kind.names)) {
      const name = exampleOf(glob);
      assertEquals(kindOf(kind.location, name), kind, glob);
      assertEquals(priorityOf(`${DIRECTORIES[kind.location]}/${name}`), priority, glob);
    }
  }
});

Deno.test("file kinds: no deletable glob matches another kind of file, in any directory", () => {
  const globsOf = (isDeletable: true | undefined) =>
    KINDS.filter((kind) => kind.isDeletable === isDeletable)
      .flatMap(({ names }) => Object.keys(names));
  const needed = globsOf(undefined).map(exampleOf);
  const quarantined = needed.map((name) => `damaged-10-${name}.kept`);
  const deletable = globPattern(globsOf(true));
  assertEquals([...needed, ...quarantined].filter((name) => deletable.test(name)), []);
});
