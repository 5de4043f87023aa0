import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { extractAnchors, extractPagePaths, extractRelativeLinks } from "./links.ts";

const ROOT = new URL("../../", import.meta.url);
const INDEX = "docs/README.md";

/** Directories that hold no files written for this project. */
const SKIPPED = new Set([
  ".git",
  ".cache",
  "node_modules",
  "coverage",
  "dist",
  "assets",
]);

const TEXT_FILE = /\.(md|tsx?|m?js|json|ya?ml|proto|sh|py|java|go|service)$|(^|\/)Dockerfile$/;

function* textFiles(directory = ""): Generator<string> {
  for (const { name, isDirectory, isFile } of Deno.readDirSync(new URL(directory, ROOT))) {
    const path = directory + name;
    if (isDirectory && !SKIPPED.has(name)) yield* textFiles(`${path}/`);
    else if (isFile && TEXT_FILE.test(path)) yield path;
  }
}

const FILES = [...textFiles()];
const PAGES = FILES.filter((path) => path.endsWith(".md"));

function read(path: string): string {
  return Deno.readTextFileSync(new URL(path, ROOT));
}

/** Whether the file exists and, if it is a Markdown page, has the URL's anchor. */
function resolves(url: URL): boolean {
  if (!url.href.startsWith(ROOT.href)) return false;
  try {
    Deno.statSync(url);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
  if (url.hash === "" || !url.pathname.endsWith(".md")) return true;
  return extractAnchors(Deno.readTextFileSync(url)).has(decodeURIComponent(url.hash.slice(1)));
}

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

Deno.test("links: the index lists every page of the manual", () => {
  const listed = new Set(
    extractRelativeLinks(read(INDEX)).map((link) => `docs/${link.split("#")[0]}`),
  );
  const manual = PAGES.filter((page) => page.startsWith("docs/") && page !== INDEX);
  assertEquals(manual.filter((page) => !listed.has(page)), []);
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
