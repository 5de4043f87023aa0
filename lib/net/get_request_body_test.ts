import { assertEquals } from "../testing/assert.ts";
import { withBody } from "./get_request_body.ts";

/**
 * Returns the method and body that the server sees. The request is written by hand, because `fetch`
 * rejects a GET with a body.
 */
async function bodyOfGet(head: string, body: string): Promise<string> {
  let seen = "";
  const options = { hostname: "127.0.0.1", port: 0, onListen() {} };
  await using server = Deno.serve(options, async (request) => {
    seen = `${request.method} ${await withBody(request).text()}`;
    return new Response();
  });
  using connection = await Deno.connect({ port: (server.addr as Deno.NetAddr).port });
  const text = `GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n${head}\r\n\r\n${body}`;
  await connection.write(new TextEncoder().encode(text));
  await new Response(connection.readable).text().catch(() => {});
  return seen;
}

Deno.test("withBody() exposes the body of an incoming GET request", async () => {
  assertEquals(await bodyOfGet("content-length: 2", "{}"), "GET {}");
  assertEquals(await bodyOfGet("transfer-encoding: chunked", "2\r\n{}\r\n0\r\n\r\n"), "GET {}");
  assertEquals(await bodyOfGet("accept: */*", ""), "GET ");
});

Deno.test("withBody() leaves a locally created request unchanged", async () => {
  assertEquals(await withBody(new Request("http://localhost")).text(), "");
});
