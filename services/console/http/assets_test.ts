import { pathToFileURL } from "node:url";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { Assets } from "./assets.ts";

/** Runs a test against the assets of a temporary directory with these files. */
async function withAssets(
  files: Readonly<Record<string, string>>,
  run: (get: (path: string, headers?: HeadersInit) => Promise<Response | null>) => Promise<void>,
): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "takhin_assets_" });
  try {
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(`${directory}/${name}`, text);
    }
    const assets = new Assets(pathToFileURL(`${directory}/`));
    await run((path, headers) => assets.serve(new Request("http://a/", { headers }), path));
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("assets: are served compressed and with caching headers", async () => {
  const script = "let a = 1;\n".repeat(100);
  await withAssets({ "index.html": "<p>", "main-4RBGSRK3.js": script }, async (get) => {
    const page = (await get("/"))!;
    assertEquals(await page.text(), "<p>");
    assertEquals(page.headers.get("cache-control"), "no-cache");
    assertMatch(page.headers.get("content-security-policy")!, /default-src 'none'/);

    const gzipped = (await get("/main-4RBGSRK3.js", { "accept-encoding": "br, gzip" }))!;
    assertEquals(gzipped.headers.get("content-encoding"), "gzip");
    assertMatch(gzipped.headers.get("cache-control")!, /immutable/);
    const stream = gzipped.body!.pipeThrough(new DecompressionStream("gzip"));
    assertEquals(await new Response(stream).text(), script);

    const plain = (await get("/main-4RBGSRK3.js", { "accept-encoding": "gzip;q=0" }))!;
    assertEquals([plain.headers.get("content-encoding"), await plain.text()], [null, script]);
    const etag = plain.headers.get("etag")!;
    const known = await get("/main-4RBGSRK3.js", { "if-none-match": `"x", W/${etag}` });
    assertEquals(known!.status, 304);
  });
});

Deno.test("assets: files outside the directory are not served", async () => {
  await withAssets({ "a.txt": "a" }, async (get) => {
    assertEquals(await (await get("/a.txt"))!.text(), "a");
    for (const path of ["/", "/b.txt", "/../a.txt", "/%2e%2e/etc/passwd", "//etc/passwd"]) {
      assertEquals(await get(path), null);
    }
  });
});
