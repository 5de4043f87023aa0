import { assertEquals, assertGreater } from "../../../lib/testing/assert.ts";
import { extractRelativeLinks } from "../links.ts";
import { findBrokenLinks } from "./broken_links.ts";
import { parseContents } from "./contents.ts";
import { siteLink } from "./routes.ts";
import { boostDocument, processTerm, tokenize } from "./search.ts";

Deno.test("parseContents: the sidebar has every page that the index links to", () => {
  const index = Deno.readTextFileSync(new URL("../../../docs/README.md", import.meta.url));
  const paths = parseContents(index).flatMap(({ entries }) => entries.map(({ path }) => path));
  const linked = extractRelativeLinks(index).map((link) => link.split("#")[0]);
  assertEquals(paths.sort(), [...new Set(linked)].sort());
});

Deno.test("siteLink: maps pages, index pages and files outside the manual", () => {
  const cases = {
    "b.md#x": "/start/b.html#x",
    "../README.md": "/",
    "../connect/README.md#x": "/connect/#x",
    "#x": "#x",
    "https://example.org/README.md": "https://example.org/README.md",
    "../../README.md#x": "/source/README.md.txt",
    "../../CHANGELOG.md#x": "/project/CHANGELOG.html#x",
    "../../.github/": "/source/github.txt",
  };
  for (const [link, route] of Object.entries(cases)) {
    assertEquals(siteLink("start/a.md", link), route);
  }
  assertEquals(siteLink("project/bench/RESULTS.md", "../docs/README.md"), "/");
  const source = "https://example.org/blob/main";
  assertEquals(siteLink("start/a.md", "../../README.md#x", source), `${source}/README.md#x`);
});

Deno.test("findBrokenLinks: reports a missing page, anchor, image or base path", () => {
  const valid = ["./", "#top", "a.html#caf%C3%A9", "/base/a.png", "https://example.org/"];
  const broken = ["b.html", "a.html#top", "/a.html"];
  const links = [...valid, ...broken].map((link) => `<a class="x" href="${link}">`).join("");
  const files = new Map([
    ["/base/index.html", `<h1 id="top">${links}<img src="b.png"> href="text"`],
    ["/base/a.html", '<h1 id="café" data-id="top">'],
    ["/base/a.png", ""],
  ]);
  const expected = [...broken, "b.png"].map((link) => `/base/index.html: ${link}`);
  assertEquals(findBrokenLinks(files), expected);
});

Deno.test("search: a name is indexed with its parts, and queried whole", () => {
  assertEquals(tokenize("&quot;log.dirs&quot;.", "text"), ["log.dirs", "log", "dirs"]);
  assertEquals(tokenize("log.dirs NOT_CONTROLLER"), ["log.dirs", "NOT_CONTROLLER"]);
});

Deno.test("search: the inflections of a word are one term", () => {
  for (const words of ["migrate Migrating migrations", "retry retries", "ACL ACLs"]) {
    assertEquals(new Set(words.split(" ").map(processTerm)).size, 1, words);
  }
});

Deno.test("search: guides rank above references, and references above internals", () => {
  const boost = (directory: string) => boostDocument(`/${directory}/a.html#b`, "c", { titles: [] });
  assertGreater(boost("operate"), boost("reference"));
  assertGreater(boost("reference"), Math.max(boost("adr"), boost("internals")));
});
