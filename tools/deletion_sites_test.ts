/** Keeps `docs/internals/deletion.md` complete. It recognizes calls by their conventional receiver names. */
import { existsSync } from "node:fs";
import { assert, assertEquals } from "../lib/testing/assert.ts";
import { readSourceFiles, type SourceFile } from "./layers/import_graph.ts";

const ROOT = new URL("../", import.meta.url);
const PAGE = "docs/internals/deletion.md";

const NOT_SHIPPED = /^(?:tests|tools|bench|examples)\/|\/testing\/|_test\.tsx?$/;
/** `FileSystem.remove` is recursive. */
const REMOVES_FILES =
  /(?:[fF]iles|Deno)\s*\.remove(?:Sync|InBackground)?\(|\brm(?:dir)?(?:Sync)?\(|\bunlinkSync\(/;
const CHANGES_OBJECTS =
  /(?:[sS]tore|\bio|objects|bucket)\s*\.(?:put|delete\w*|upload)\(|\bwriteOwner\(|\.write(?:Manifest|Page)\(/;

function isDeletionSite({ path, text }: SourceFile): boolean {
  if (NOT_SHIPPED.test(path)) return false;
  // In the streams library, a store is a state store.
  return REMOVES_FILES.test(text) || (!path.startsWith("sdk/") && CHANGES_OBJECTS.test(text));
}

/** Expands `a/{b,c}.ts`. */
function listedPaths(): string[] {
  const page = Deno.readTextFileSync(new URL(PAGE, ROOT));
  return [...page.matchAll(/`([\w/]+\/)\{?([\w,]+)\}?(\.[jt]s)`/g)].flatMap(
    ([, directory, names, extension]) =>
      names.split(",").map((name) => directory + name + extension),
  );
}

Deno.test("every source file that deletes files or changes objects is listed with its proof", () => {
  const sites = readSourceFiles(ROOT).filter(isDeletionSite).map(({ path }) => path);
  assert(sites.includes("storage/manager/deleted_logs.ts"));
  assert(sites.includes("cluster/tiering/topic_sweeper.ts"));
  const listed = listedPaths();
  assertEquals(sites.filter((path) => !listed.includes(path)), [], `add them to ${PAGE}`);
  assertEquals(
    listed.filter((path) => !existsSync(new URL(path, ROOT))),
    [],
    `remove them from ${PAGE}`,
  );
});
