import { readdirSync } from "node:fs";
import { assert } from "../../lib/testing/assert.ts";

const GUIDES = ["start", "concepts", "develop", "streams", "connect", "operate", "security"];
const GUIDE_WORDS_MAX = 65_500;

function wordsOf(guide: string): string[] {
  const directory = new URL(`../../docs/${guide}/`, import.meta.url);
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".md"))
    .flatMap((path) => Deno.readTextFileSync(new URL(path, directory)).match(/\S+/g) ?? []);
}

Deno.test("manual: the guides stay within their word limit", () => {
  const count = GUIDES.flatMap(wordsOf).length;
  assert(
    count <= GUIDE_WORDS_MAX,
    `The guides have ${count} words, but the limit is ${GUIDE_WORDS_MAX}. ` +
      "Delete repeated text, or move rare cases to the reference.",
  );
});
