import { assertEquals } from "../../lib/testing/assert.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { PARTS } from "./parts.ts";
import { SYSTEM_TESTS } from "./parts/packages.ts";
import { filesBelow } from "./paths.ts";

/** Returns whether any file's project-relative path starts with the prefix. */
async function matchesFile(prefix: string): Promise<boolean> {
  const parent = PROJECT + prefix.slice(0, prefix.lastIndexOf("/") + 1);
  try {
    for await (const { name, isDirectory } of Deno.readDir(parent)) {
      const path = parent + name;
      if (!path.startsWith(PROJECT + prefix)) continue;
      if (!isDirectory || (await filesBelow(path)).length > 0) return true;
    }
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return false;
}

async function unmatched(prefixes: readonly string[]): Promise<string[]> {
  const matches = await Promise.all(prefixes.map(matchesFile));
  return prefixes.filter((_, i) => !matches[i]);
}

Deno.test("PARTS: every protected prefix matches a file", async () => {
  assertEquals(await unmatched(Object.values(PARTS).flatMap(({ protects }) => protects)), []);
});

Deno.test("SYSTEM_TESTS: every test file exists", async () => {
  assertEquals(await unmatched(SYSTEM_TESTS), []);
});
