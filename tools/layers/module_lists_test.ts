import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { parseSourceFile } from "./import_graph.ts";
import { loadedBy } from "./loaded_modules.ts";
import { listPath, MODULE_LISTS, modulesOf, partPaths } from "./module_lists.ts";

/** An unlisted module only loads a little more slowly, so not every new file needs a new list. */
const UNLISTED_MODULES_MAX = 20;

/** An import blocks the event loop for about a millisecond per module. */
const PART_MODULES_MAX = 32;

const REMEDY = "run `deno task modules`";

function importsOf(path: string): string[] {
  const text = Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));
  return parseSourceFile(path, text).imports.map(({ target }) => target);
}

Deno.test("module lists: each is imported first, loads nothing extra, and lacks few modules", () => {
  for (const list of MODULE_LISTS) {
    assertEquals(importsOf(list.entry)[0], listPath(list));
    const listed = [...partPaths(list), listPath(list)].flatMap(importsOf);
    const loaded = loadedBy(list.entry);
    assertEquals(listed.filter((path) => !loaded.has(path)), [], REMEDY);
    const unlisted = modulesOf(list).filter((path) => !listed.includes(path));
    assert(unlisted.length <= UNLISTED_MODULES_MAX, `${REMEDY} to add ${unlisted.join(", ")}`);
  }
});

Deno.test("module lists: a running node imports few modules at a time", () => {
  for (const list of MODULE_LISTS.filter(({ parts }) => parts !== undefined)) {
    const size = Math.ceil(modulesOf(list).length / (list.parts! + 1));
    assert(size <= PART_MODULES_MAX, `${list.entry} has ${size} modules per part; add a part`);
  }
});
