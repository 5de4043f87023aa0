/** Checks what actionlint cannot: that the workflows agree with the rest of the project. */
import { assertEquals, assertGreater, assertMatch } from "../../lib/testing/assert.ts";
import project from "../../deno.json" with { type: "json" };
import packageJson from "../../package.json" with { type: "json" };
import { ARTIFACTS } from "./artifacts.ts";

const GITHUB = new URL("../../.github/", import.meta.url);

const namesIn = (directory: string) =>
  [...Deno.readDirSync(new URL(directory, GITHUB))].map(({ name }) => directory + name);

const TEXT = [...namesIn("workflows/"), ...namesIn("actions/").map((path) => `${path}/action.yml`)]
  .map((path) => Deno.readTextFileSync(new URL(path, GITHUB))).join("\n");

/** Returns the first group of each match. Fails if there is no match. */
function findAll(pattern: RegExp): string[] {
  const found = [...TEXT.matchAll(pattern)].map(([, group]) => group);
  assertGreater(found.length, 0, `no workflow matches ${pattern}`);
  return found;
}

Deno.test("workflows: CI builds every artifact of a release", () => {
  assertEquals(findAll(/\{ artifact: ([^,]+),/g), ARTIFACTS.map(({ name }) => name));
});

Deno.test("workflows: the Deno version is that of the npm package", () => {
  const expected = packageJson.optionalDependencies["@deno/linux-x64-glibc"];
  assertEquals(findAll(/deno-version: (\S+)/g), [expected]);
});

Deno.test("workflows: every task that they run exists", () => {
  assertEquals(findAll(/deno task ([\w:]+)/g).filter((task) => !(task in project.tasks)), []);
});

Deno.test("workflows: every third-party action is pinned to a commit", () => {
  for (const action of findAll(/uses: ([^.].*)/g)) assertMatch(action, /@[0-9a-f]{40} # v[\d.]+$/);
});
