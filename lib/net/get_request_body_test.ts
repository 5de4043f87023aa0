import { assertEquals } from "../testing/assert.ts";
import { withBody } from "./get_request_body.ts";

/** What a server reads of a GET request that is written by hand, for clients of the runtime refuse to. */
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

Deno.test("the body of a GET request can be read", async () => {
  assertEquals(await bodyOfGet("content-length: 2", "{}"), "GET {}");
  assertEquals(await bodyOfGet("transfer-encoding: chunked", "2\r\n{}\r\n0\r\n\r\n"), "GET {}");
  assertEquals(await bodyOfGet("accept: */*", ""), "GET ");
});

Deno.test("a request that was made here is left as it is", async () => {
  assertEquals(await withBody(new Request("http://localhost")).text(), "");
});
