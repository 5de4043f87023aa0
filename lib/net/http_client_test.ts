import { gzipSync } from "node:zlib";
import { assertEquals, assertRejects, assertThrows } from "../testing/assert.ts";
import { HttpCertificateError, HttpClientError, httpRequest } from "./http_client.ts";
import { basicCredentials, openSocksTunnel, openTunnel, proxyFor } from "./http_proxy.ts";
import type { Socket } from "./sockets.ts";
import { altNames, authority, certificate } from "../testing/certificates.ts";

const root = authority({ name: "Root" });
const serverCertificate = certificate({
  name: "server",
  issuer: root,
  extensions: [altNames("127.0.0.1")],
});
const truststore = root.pem;

function serve(scheme: string, handler: (request: Request) => Response | Promise<Response>) {
  const tls = scheme === "https" ? { key: serverCertificate.key, cert: serverCertificate.pem } : {};
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {}, ...tls }, handler);
  return {
    url: `${scheme}://127.0.0.1:${server.addr.port}`,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

const redirect = (location: string) => new Response(null, { status: 307, headers: { location } });

for (const scheme of ["http", "https"]) {
  Deno.test(`http client: sends headers and a body, and returns the response (${scheme})`, async () => {
    await using server = serve(scheme, async (request) => {
      const text = `${request.method} ${request.url} ${
        request.headers.get("authorization")
      } ${await request.text()}`;
      // A stream is sent in chunks.
      return new Response(new Blob([text, " ".repeat(300_000)]).stream(), {
        status: 201,
        headers: { a: "b" },
      });
    });
    const request = {
      method: "POST",
      headers: { Authorization: "ü" },
      body: "é",
      truststore,
    } as const;
    const response = await httpRequest(`${server.url}/a?b`, request);
    assertEquals([response.status, response.headers.get("a")], [201, "b"]);
    assertEquals(await response.text(), `POST ${server.url}/a?b ü é${" ".repeat(300_000)}`);
  });

  Deno.test(`http client: follows redirects only without credentials (${scheme})`, async () => {
    let arrived = 0;
    await using server = serve(scheme, ({ url }) => {
      if (url.endsWith("/loop")) return redirect("/loop");
      return url.endsWith("/new") ? new Response(String(++arrived)) : redirect("/new");
    });
    for (
      const options of [{ headers: { Authorization: "x" } }, { method: "POST", body: "x" }] as const
    ) {
      await assertRejects(
        () => httpRequest(server.url, { truststore, ...options }),
        HttpClientError,
        "redirects to",
      );
    }
    assertEquals(await (await httpRequest(server.url, { truststore })).text(), "1");
    await assertRejects(
      () => httpRequest(`${server.url}/loop`, { truststore }),
      HttpClientError,
      "more than 5",
    );
  });

  Deno.test(`http client: rejects a response that is too large (${scheme})`, async () => {
    await using server = serve(scheme, () => new Response("x".repeat(11)));
    await assertRejects(
      () => httpRequest(server.url, { truststore, bodyBytesMax: 10 }),
      HttpClientError,
      "larger than 10 bytes",
    );
  });

  Deno.test(`http client: returns a large error body, and any header bytes (${scheme})`, async () => {
    const init = { status: 400, headers: { a: "\x80\xe9" } };
    await using server = serve(scheme, () => new Response("x".repeat(100_000), init));
    const response = await httpRequest(server.url, { truststore });
    assertEquals([(await response.text()).length, response.headers.get("a")], [
      100_000,
      "\x80\xe9",
    ]);
    const dropped = await httpRequest(server.url, {
      truststore,
      bodyBytesMax: 9,
      dropsLargeBody: true,
    });
    assertEquals([dropped.status, await dropped.text()], [400, ""]);
  });

  Deno.test(`http client: decompresses gzip, up to the size limit (${scheme})`, async () => {
    const headers = { "content-encoding": "gzip", "content-security-policy": "x".repeat(20_000) };
    const body = new Uint8Array(gzipSync("x".repeat(1000)));
    await using server = serve(scheme, () => new Response(body, { headers }));
    assertEquals(await (await httpRequest(server.url, { truststore })).text(), "x".repeat(1000));
    await assertRejects(
      () => httpRequest(server.url, { truststore, bodyBytesMax: 999 }),
      HttpClientError,
      "larger than 999 bytes",
    );
  });

  Deno.test(`http client: times out, and errors omit credentials and query (${scheme})`, async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const urlOf = (port: number) => `${scheme}://user:secret@127.0.0.1:${port}/a?secret`;
    const timedOut = await assertRejects(
      () => httpRequest(urlOf(listener.addr.port), { truststore, timeoutMs: 20 }),
      HttpClientError,
      "timed out after 20 ms",
    );
    // Nothing listens on a connection's local port. A closed listener's port may still accept, if
    // another test is forking a process or has reused it.
    using connection = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
    const refused = await assertRejects(
      () => httpRequest(urlOf(connection.localAddr.port), { truststore }),
      HttpClientError,
      "refused",
    );
    assertEquals(`${timedOut}${refused}`.includes("secret"), false);
  });
}

Deno.test("http client: does not follow a redirect from https to http", async () => {
  await using server = serve("https", ({ url }) => redirect(url.replace("https", "http")));
  await assertRejects(
    () => httpRequest(server.url, { truststore }),
    HttpClientError,
    "does not use TLS",
  );
});

Deno.test("http client: rejects a truncated response", async () => {
  using listener = Deno.listenTls({
    hostname: "127.0.0.1",
    port: 0,
    key: serverCertificate.key,
    cert: serverCertificate.pem,
  });
  const respond = async (rest: string) => {
    using connection = await listener.accept();
    await connection.read(new Uint8Array(4096));
    await connection.write(new TextEncoder().encode(`HTTP/1.1 200 OK\r\n${rest}`));
    await connection.closeWrite();
  };
  const request = () => httpRequest(`https://127.0.0.1:${listener.addr.port}`, { truststore });
  for (
    const rest of ["content-length: 2\r\n\r\nx", "transfer-encoding: chunked\r\n\r\n1\r\nx\r\n"]
  ) {
    await Promise.all([respond(rest), assertRejects(request, HttpClientError, "is incomplete")]);
  }
});

Deno.test("http client: without a truststore, a private CA is not trusted", async () => {
  await using server = serve("https", () => new Response());
  await assertRejects(
    () => httpRequest(server.url),
    HttpCertificateError,
    "certificate is rejected",
  );
});

Deno.test("http proxy: applies to the hosts that NO_PROXY does not list", () => {
  const variables = new Map([["https_proxy", "127.0.0.1:3128"], [
    "NO_PROXY",
    ".a.test, b.test,127.0.0.0/8,::1",
  ]]);
  const isProxied = (host: string) => proxyFor(host, (name) => variables.get(name)) !== null;
  const hosts = ["a.test", "x.a.test", "x.b.test", "127.1.2.3", "::1", "xb.test", "::2"];
  assertEquals(hosts.filter(isProxied), ["xb.test", "::2"]);
  variables.set("HTTPS_PROXY", "socks5://127.0.0.1");
  assertThrows(() => isProxied("c.test"), Error, "must be an http: or https: URL");
});

function readOneByte(unread: number[], target: Uint8Array): Promise<number | null> {
  if (unread.length === 0) return Promise.resolve(null);
  target[0] = unread.shift()!;
  return Promise.resolve(1);
}

Deno.test("http proxy: a tunnel opens only if the proxy accepts CONNECT", async () => {
  let sent = "";
  const responding = (text: string) => {
    const bytes = [...new TextEncoder().encode(text)];
    return {
      write(request: Uint8Array) {
        sent = new TextDecoder().decode(request);
        return Promise.resolve(sent.length);
      },
      read: (target: Uint8Array) => readOneByte(bytes, target),
    } as unknown as Socket;
  };
  const open = (response: string) =>
    openTunnel(responding(response), new URL("http://a:b@127.0.0.1"), "localhost:443");
  await open("HTTP/1.1 200 OK\r\n\r\n");
  assertEquals(
    sent,
    "CONNECT localhost:443 HTTP/1.1\r\nHost: localhost:443\r\nProxy-Authorization: Basic YTpi\r\n\r\n",
  );
  await assertRejects(() => open("HTTP/1.1 407 No\r\n\r\n"), Error, "status 407");
  await assertRejects(() => open("HTTP/1.1 200"), Error, "no valid response");
});

Deno.test("http proxy: a SOCKS tunnel authenticates, and consumes exactly the proxy's responses", async () => {
  const open = async (responses: string) => {
    const unread = [...Uint8Array.fromHex(responses)];
    const sent: string[] = [];
    const socket = {
      write(bytes: Uint8Array) {
        sent.push(bytes.toHex());
        return Promise.resolve(bytes.length);
      },
      read: (target: Uint8Array) => readOneByte(unread, target),
    } as unknown as Socket;
    await openSocksTunnel(socket, new URL("socks5://a:b@127.0.0.1"), "c", 8080);
    return { sent, unread };
  };
  assertEquals(await open("05020100050000017f000001000109"), {
    sent: ["05020002", "0101610162", "0501000301631f90"],
    unread: [9],
  });
  for (const responses of ["05ff", "05020101", "05000505000100", "0500"]) {
    await assertRejects(() => open(responses), Error, "rejected the connection");
  }
});

Deno.test("basicCredentials() decodes escapes to bytes, and keeps any other percent sign", () => {
  const passwords = { "100%": "100%", "%zz%40": "%zz@", "%E9": "\xe9", "é": "\xc3\xa9" };
  for (const [given, sent] of Object.entries(passwords)) {
    const url = new URL(`http://a:${given}@127.0.0.1`);
    assertEquals(basicCredentials(url), `Basic ${btoa(`a:${sent}`)}`);
  }
});
