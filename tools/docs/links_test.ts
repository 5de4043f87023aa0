import { posix } from "node:path";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { extractAnchors, extractPagePaths, extractRelativeLinks } from "./links.ts";
import { FILES, PAGES, read, resolves, ROOT } from "./repository_files.ts";

const INDEX = "docs/README.md";
const ADR_INDEX = "docs/adr/README.md";

/** Such a page only keeps a released link working. */
const isForwardingPage = (page: string): boolean =>
  read(page).startsWith("# This page has moved\n");

Deno.test("links: every relative link and anchor in a Markdown file resolves", () => {
  assert(PAGES.includes("README.md") && PAGES.includes(INDEX));
  const broken = PAGES.flatMap((page) =>
    extractRelativeLinks(read(page))
      .filter((link) => !resolves(new URL(link, new URL(page, ROOT))))
      .map((link) => `${page}: ${link}`)
  );
  assertEquals(broken, []);
});

Deno.test("links: every manual page and anchor that a file mentions by path exists", () => {
  const mentions = FILES.filter((file) => !file.includes("/testdata/"))
    .flatMap((file) => extractPagePaths(read(file)).map((path) => ({ file, path })));
  assert(mentions.some(({ file }) => file.endsWith(".ts")));
  const broken = mentions.filter(({ path }) => !resolves(new URL(path, ROOT)));
  assertEquals(broken.map(({ file, path }) => `${file}: ${path}`), []);
});

Deno.test("links: an index lists every page of the manual", () => {
  const listed = new Set(
    [INDEX, ADR_INDEX].flatMap((index) =>
      extractRelativeLinks(read(index)).map((link) => posix.join(posix.dirname(index), link))
    ),
  );
  const manual = PAGES.filter((page) => page.startsWith("docs/") && page !== INDEX);
  assertEquals(manual.filter((page) => !listed.has(page) && !isForwardingPage(page)), []);
});

Deno.test("links: no page links to a forwarding page", () => {
  const links = PAGES.flatMap((page) =>
    extractRelativeLinks(read(page)).map((link) => ({
      page,
      target: posix.join(posix.dirname(page), link.split("#")[0]),
    }))
  );
  const forwardingPages = PAGES.filter(isForwardingPage);
  assertEquals(links.filter(({ target }) => forwardingPages.includes(target)), []);
});

Deno.test("links: every ADR that a file cites by number exists", () => {
  const numbers = PAGES.flatMap((page) => /^docs\/adr\/0*(\d+)-/.exec(page)?.[1] ?? []);
  const unknown = FILES.flatMap((file) =>
    Array.from(read(file).matchAll(/\bADR (\d+)\b/g))
      .filter(([, number]) => !numbers.includes(number))
      .map(([citation]) => `${file}: ${citation}`)
  );
  assertEquals(unknown, []);
});

Deno.test("resolves: rejects a missing file, a missing anchor and a path outside the repository", () => {
  const links = ["README.md", "missing.md", "README.md#no-such-heading", "../"];
  assertEquals(links.map((link) => resolves(new URL(link, ROOT))), [true, false, false, false]);
});

Deno.test("anchorsOf: numbers repeated headings and ignores comments in code blocks", () => {
  const page = "# Title\n## Verify\n   ```sh\n# comment\n   ```\n## Verify\n";
  assertEquals([...extractAnchors(page)], ["title", "verify", "verify-1"]);
});

Deno.test("relativeLinksOf: finds all link forms, and skips URLs and code", () => {
  const page = [
    '[`a`](a.md#x) ![b](b.png "title") <img src="c.png"> [d](https://example.org) `[e](e.md)`',
    "[f]: f.md",
    "```",
    "[g](g.md)",
    "```",
  ].join("\n");
  assertEquals(extractRelativeLinks(page), ["a.md#x", "b.png", "c.png", "f.md"]);
});

Deno.test("pagePathsOf: finds a path with its anchor in a sentence", () => {
  assertEquals(extractPagePaths("See docs/README.md#operate."), ["docs/README.md#operate"]);
});
