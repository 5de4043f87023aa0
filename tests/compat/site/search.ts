/**
 * Usage: `search.ts BASE QUERY...`. Types each query into the built site in Chromium, and prints
 * the links of the results as JSON. It is a program because Playwright needs all permissions.
 */
import { extname } from "node:path";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { findBrowser, openBrowser, type Page } from "../../web/browser.ts";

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
  return new Response(await Deno.readFile(`${PROJECT}.cache/site/dist/${path}`), {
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

await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, serveFile);
await using browser = await openBrowser(findBrowser() ?? "chromium");
const page = await browser.newPage();
page.setDefaultTimeout(TIMEOUT_MS);
const errors: string[] = [];
page.on("pageerror", (error) => errors.push(error.message));
page.on("console", (message) => {
  if (message.type() === "error") errors.push(message.text());
});
await page.goto(`http://127.0.0.1:${server.addr.port}${base}`);
// The button does nothing until Vue has mounted.
await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
await page.getByRole("button", { name: "Search" }).click();
const found: Record<string, unknown> = {};
for (const query of queries) found[query] = await search(page, query);
assertEquals(errors, []);
console.log(JSON.stringify(found));
