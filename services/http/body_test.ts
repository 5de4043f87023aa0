import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { type BodyLimit, readBody } from "./body.ts";

const LIMIT: BodyLimit = { bytesMax: 4, tooLarge: () => new RangeError("too large") };

function post(chunks: number[][], headers: HeadersInit = {}): Request {
  const body = ReadableStream.from(chunks.map((chunk) => Uint8Array.from(chunk)));
  return new Request("http://localhost/", { method: "POST", headers, body });
}

Deno.test("readBody() returns a body up to the limit, and no bytes if there is none", async () => {
  assertEquals([...await readBody(post([[1, 2], [3, 4]]), LIMIT)], [1, 2, 3, 4]);
  assertEquals((await readBody(new Request("http://localhost/"), LIMIT)).length, 0);
});

Deno.test("readBody() rejects a chunked body that exceeds the limit", async () => {
  await assertRejects(() => readBody(post([[1, 2], [3, 4, 5]]), LIMIT), RangeError);
});

Deno.test("readBody() rejects an excessive Content-Length without reading", async () => {
  const request = post([[1]], { "content-length": "5" });
  await assertRejects(() => readBody(request, LIMIT), RangeError);
  assertEquals(request.bodyUsed, false);
});
