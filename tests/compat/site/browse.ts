/**
 * Usage: `browse.ts BASE QUERY...`. Opens the built site in Chromium, and prints `Observed` as JSON.
 * It is a program because Playwright needs all permissions.
 */
import { readdirSync } from "node:fs";
import { extname } from "node:path";
import { assertEquals, assertGreater } from "../../../lib/testing/assert.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { findBrowser, openBrowser, type Page } from "../../web/browser.ts";

export interface Observed {
  readonly title: string;
  /** The links of the search results, by query. */
  readonly found: Readonly<Record<string, (string | null)[]>>;
  /** The pages with a table that is wider than the text. */
  readonly cutOff: readonly string[];
}

const OUTPUT = `${PROJECT}.cache/site/dist/`;
/** In pixels. In a narrower window, a wide table scrolls sideways. */
const WINDOW_WIDTHS = [1024, 1280, 1440];
const TIMEOUT_MS = 120_000;
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css",
  ".html": "text/html",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

const [base, ...queries] = Deno.args;

async function serveFile(request: Request): Promise<Response> {
  const path = new URL(request.url).pathname.replace(/\/$/, "/index.html").slice(base.length);
  return new Response(await Deno.readFile(OUTPUT + path), {
    headers: { "content-type": MEDIA_TYPES[extname(path)] ?? "application/octet-stream" },
  });
}

async function search(page: Page, query: string): Promise<(string | null)[]> {
  const input = page.locator("#localsearch-input");
  const results = page.locator(".VPLocalSearchBox a.result");
  await input.clear();
  await results.first().waitFor({ state: "detached" });
  await input.fill(query);
  await results.or(page.locator(".no-results")).first().waitFor();
  return await results.evaluateAll((links) => links.map((link) => link.getAttribute("href")));
}

async function findCutOffTables(page: Page, root: string): Promise<string[]> {
  const paths = readdirSync(OUTPUT, { recursive: true, encoding: "utf8" }).filter((path) =>
    path.endsWith(".html") && Deno.readTextFileSync(OUTPUT + path).includes("<table")
  );
  assertGreater(paths.length, 0);
  const cutOff: string[] = [];
  for (const path of paths) {
    await page.goto(root + path);
    for (const width of WINDOW_WIDTHS) {
      await page.setViewportSize({ width, height: 900 });
      const hidden = await page.locator("table").evaluateAll((tables) =>
        Math.max(...tables.map((table) => table.scrollWidth - table.clientWidth))
      );
      if (hidden > 0) cutOff.push(`${path}: ${hidden} px at ${width} px`);
    }
  }
  return cutOff;
}

await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, serveFile);
await using browser = await openBrowser(findBrowser() ?? "chromium");
const page = await browser.newPage();
page.setDefaultTimeout(TIMEOUT_MS);
const errors: string[] = [];
page.on("pageerror", (error) => errors.push(error.message));
page.on("console", (message) => {
  if (message.type() === "error") errors.push(message.text());
});
const root = `http://127.0.0.1:${server.addr.port}${base}`;
await page.goto(root);
// The button does nothing until Vue has mounted.
await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
await page.getByRole("button", { name: "Search" }).click();
const found: Record<string, (string | null)[]> = {};
for (const query of queries) found[query] = await search(page, query);
assertEquals(errors, []);
const title = await page.locator(".VPNavBarTitle").innerText();
// The layout needs no scripts, and pages load much faster without them.
const cutOff = await findCutOffTables(await browser.newPage({ javaScriptEnabled: false }), root);
console.log(JSON.stringify({ title, found, cutOff } satisfies Observed));
