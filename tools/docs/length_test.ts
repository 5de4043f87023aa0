import { sumOf } from "../../lib/collections/sum.ts";
import { assert } from "../../lib/testing/assert.ts";
import { withoutGenerated } from "./generate.ts";
import { PAGES, read } from "./repository_files.ts";

/** One limit for all pages, because a limit for some of them only moves text to the others. */
const HANDWRITTEN_WORDS_MAX = 119_200;

/** `deno task bench` generates these pages. */
const BENCHMARK_PAGE = /^bench\/[A-Z]+\.md$/;

const wordCount = (text: string): number => text.match(/\S+/g)?.length ?? 0;

Deno.test("manual: the handwritten Markdown stays within its word limit", () => {
  const pages = PAGES.filter((path) => !BENCHMARK_PAGE.test(path));
  const count = sumOf(pages, (path) => wordCount(withoutGenerated(read(path))));
  assert(
    count <= HANDWRITTEN_WORDS_MAX,
    `The handwritten pages have ${count} words, but the limit is ${HANDWRITTEN_WORDS_MAX}. ` +
      "Delete text that is repeated or gives the reader nothing to do, and do not compress the rest.",
  );
});
