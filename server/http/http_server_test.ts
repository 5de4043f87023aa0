import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { ListenError } from "../../broker/network/server.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { httpPolicy } from "./http_policy.ts";
import { type HttpHandler, type HttpRoutes, HttpServer } from "./http_server.ts";
import { isAllowedHost, parseAllowedHost } from "./allowed_hosts.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

interface Settings {
  readonly port?: number;
  readonly configs?: Readonly<Record<string, string>>;
  readonly connectionsMax?: number;
}

function serve(
  routes: HttpRoutes,
  { port = 0, configs = {}, connectionsMax = 100 }: Settings = {},
) {
  const logger = new LogRecorder();
  const config = new BrokerConfig(new Map(Object.entries(configs)));
  const limits = new ConnectionLimits({
    config,
    logger,
    clock: systemClock,
    descriptors: connectionsMax,
    throttled: () => 0,
  });
  const server = new HttpServer({
    key: "takhin.http.address",
    address: { host: "127.0.0.1", port },
    encrypt: null,
    routes,
    policy: httpPolicy(config, () => ["kafka-1.example.org"], limits),
    clock: systemClock,
    logger,
  });
  return { server, logger, [Symbol.asyncDispose]: () => server.close() };
}

/**
 * Sends a raw HTTP request, because the runtime's client would override some headers and drop
 * others.
 */
async function rawRequest(
  url: string,
  headers: Readonly<Record<string, string>>,
  { method = "GET", path = "/", body = "" } = {},
): Promise<string> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
  const lines = Object.entries({ ...headers, Connection: "close" }).map((each) => each.join(": "));
  const request = [`${method} ${path} HTTP/1.1`, ...lines, "", body].join("\r\n");
  await connection.write(new TextEncoder().encode(request));
  return await new Response(connection.readable).text();
}

const statusOf = (response: string) => Number(/^HTTP\/1.1 (\d+)/.exec(response)?.[1]);

Deno.test("http: allowed hostnames and IP addresses are accepted with any port", () => {
  const isAllowed = (host: string) =>
    isAllowedHost(host, [parseAllowedHost("Kafka-1.example.org")]);
  const allowedHosts = [
    ...["localhost", "LOCALHOST:8080", "a.localhost", "127.0.0.1:8080", "10.0.0.7", "[::1]:8080"],
    ...["kafka-1.example.org", "KAFKA-1.example.org:80"],
  ];
  assertEquals(allowedHosts.filter((host) => !isAllowed(host)), []);
  const disallowed = [
    ...["evil.example", "evil.example:8080", "127.0.0.1.evil.example", "localhost.evil.example"],
    ...["notlocalhost", "kafka-1.example.org.evil.example", "", ":8080", "1.2.3.4.5", "[::1].evil"],
  ];
  assertEquals(disallowed.filter(isAllowed), []);
});

Deno.test("http: a request for another hostname is rejected, with the key to set", async () => {
  await using served = serve(new Map([["/", () => new Response("here")]]));
  const { server: { url } } = served;
  assertMatch(await rawRequest(url, { Host: "kafka-1.example.org" }), /^HTTP\/1.1 200 OK[^]*here$/);
  assertMatch(
    await rawRequest(url, { Host: "evil.example" }),
    /^HTTP\/1.1 403 [^]*takhin.http.names/,
  );
});

Deno.test("http: a path is routed by exact match, or else by its longest prefix", async () => {
  const response = (text: string) => () => new Response(text);
  await using served = serve(
    new Map([["/a", response("a")], ["/api/", response("api")], ["/api/v1/", response("v1")]]),
  );
  const get = async (path: string) => {
    const response = await fetch(served.server.url + path);
    return [response.status, await response.text()] as const;
  };
  assertEquals(await get("/a"), [200, "a"]);
  assertEquals((await get("/a/b"))[0], 404);
  assertEquals((await get("/"))[0], 404);
  assertEquals(await get("/api/x/y"), [200, "api"]);
  assertEquals(await get("/api/v1/topics"), [200, "v1"]);
});

Deno.test("http: an unexpected error is logged, and not included in the response", async () => {
  const fail = () => {
    throw new Error("a secret");
  };
  await using served = serve(new Map([["/", fail]]));
  const response = await fetch(served.server.url);
  assertEquals([response.status, /secret/.test(await response.text())], [500, false]);
  assertEquals(served.logger.of("HTTP request failed unexpectedly").length, 1);
});

Deno.test("http: the error for a port in use names the config key", async () => {
  await using served = serve(new Map());
  const port = Number(new URL(served.server.url).port);
  const { message } = assertThrows(() => serve(new Map(), { port }), ListenError);
  assertMatch(message, /^takhin.http.address: port \d+ is in use/);
});

Deno.test("http: cross-origin requests of every kind are rejected", async () => {
  await using served = serve(new Map([["/", () => new Response("here")]]), {
    configs: {
      "takhin.http.names": "tools.example.org/kafka",
      "takhin.http.origins": "https://portal.example.org",
    },
  });
  const { url } = served.server;
  const Host = new URL(url).host;
  const status = async (headers: Record<string, string>, method = "GET") =>
    statusOf(await rawRequest(url, { Host, ...headers }, { method }));
  const upgrade = { Connection: "Upgrade", Upgrade: "websocket" };
  const rejected: Record<string, string>[] = [
    { Origin: "http://evil.example" },
    { Origin: "null" },
    // Another program on the same machine.
    { Origin: "http://localhost:3000" },
    { Origin: "http://evil.example", ...upgrade },
    { "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors", "Sec-Fetch-Dest": "image" },
    { "Sec-Fetch-Site": "same-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "iframe" },
  ];
  for (const headers of rejected) assertEquals(await status(headers), 403, JSON.stringify(headers));
  const allowed: Record<string, string>[] = [
    { Origin: `http://${Host}` },
    { Origin: "https://tools.example.org" },
    { Origin: "https://portal.example.org" },
    { "Sec-Fetch-Site": "same-origin", "Sec-Fetch-Mode": "cors" },
    { "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "document" },
  ];
  for (const headers of allowed) assertEquals(await status(headers), 200, JSON.stringify(headers));
});

Deno.test("http: a configured origin passes the preflight and may read the response", async () => {
  const configs = { "takhin.http.origins": "https://portal.example.org" };
  await using served = serve(new Map([["/", () => new Response("here")]]), { configs });
  const { url } = served.server;
  const Origin = "https://portal.example.org";
  const preflightHeaders = { Host: "localhost", Origin, "Access-Control-Request-Method": "PUT" };
  const before = await rawRequest(url, preflightHeaders, { method: "OPTIONS" });
  assertMatch(before, /^HTTP\/1.1 204 [^]*access-control-allow-methods: .*PUT/i);
  const response = await rawRequest(url, { Host: "localhost", Origin });
  assertMatch(response, /access-control-allow-origin: https:\/\/portal.example.org\r\n/i);
  const other = await rawRequest(url, { ...preflightHeaders, Origin: "https://evil.example" }, {
    method: "OPTIONS",
  });
  assertEquals([statusOf(other), /access-control/i.test(other)], [403, false]);
});

Deno.test("http: URLs keep the path prefix under which a proxy exposes the node", async () => {
  const configs = {
    "takhin.http.names": "tools.example.org/kafka",
    "takhin.http.proxies": "127.0.0.0/8",
  };
  const echo: HttpHandler = (request, { url, base, remote: { host, isLocal } }) =>
    Response.json({ seen: request.url, url: url.href, base, host, isLocal });
  await using served = serve(new Map([["/api/", echo]]), { configs });
  const get = async (path: string, headers: Record<string, string>) =>
    JSON.parse((await rawRequest(served.server.url, headers, { path })).split("\r\n\r\n")[1]);
  const url = "https://tools.example.org/kafka/api/topics?q=1";
  const Host = "tools.example.org";
  const proxied = {
    "X-Forwarded-For": "203.0.113.9, 10.0.0.7",
    "X-Forwarded-Proto": "https",
  };
  const seen = { seen: url, url, base: "/kafka", host: "10.0.0.7", isLocal: false };
  // A proxy may strip the prefix or keep it.
  assertEquals(await get("/api/topics?q=1", { Host, ...proxied }), seen);
  assertEquals(await get("/kafka/api/topics?q=1", { Host, ...proxied }), seen);
  const standard = {
    Host: "127.0.0.1",
    Forwarded: `for="[2001:db8::1]:7";proto=https;host=${Host}`,
  };
  assertEquals(await get("/api/topics?q=1", standard), { ...seen, host: "2001:db8::1" });
  const bare = await rawRequest(served.server.url, { Host }, { path: "/kafka" });
  assertMatch(bare, /^HTTP\/1.1 308 [^]*location: \/kafka\/\r\n/i);
});

Deno.test("http: takhin.http.proxy.headers selects the headers of a trusted proxy", async () => {
  const echo: HttpHandler = (_, { remote }) => new Response(remote.host);
  const headers = { "X-Forwarded-For": "192.0.2.7", "Forwarded": "for=10.0.0.5" };
  const get = async (trusted: string) => {
    const configs = { "takhin.http.proxies": "127.0.0.1", "takhin.http.proxy.headers": trusted };
    await using served = serve(new Map([["/", echo]]), { configs });
    const response = await fetch(served.server.url, { headers });
    const text = await response.text();
    return response.ok ? text : response.status;
  };
  assertEquals([await get(""), await get("X-Forwarded-For")], [400, "192.0.2.7"]);
});

Deno.test("http: forwarding headers from an untrusted peer are ignored, but make the request non-local", async () => {
  const echo: HttpHandler = (_, { remote: { host, isLocal } }) => Response.json({ host, isLocal });
  await using served = serve(new Map([["/", echo]]));
  const get = async (headers: HeadersInit) =>
    await (await fetch(served.server.url, { headers })).json();
  assertEquals(await get({}), { host: "127.0.0.1", isLocal: true });
  const viaProxy = { host: "127.0.0.1", isLocal: false };
  assertEquals(await get({ "X-Forwarded-For": "10.0.0.1" }), viaProxy);
  assertEquals(await get({ Via: "1.1 proxy" }), viaProxy);
});

Deno.test("http: an oversized body is rejected, with or without Content-Length", async () => {
  const count: HttpHandler = async (request) =>
    new Response(String((await request.arrayBuffer()).byteLength));
  const configs = { "socket.request.max.bytes": "1024" };
  await using served = serve(new Map([["/", count]]), { configs });
  const post = async (bytes: number, isStream: boolean) => {
    const body = new Uint8Array(bytes);
    const response = await fetch(served.server.url, {
      method: "POST",
      body: isStream ? ReadableStream.from([body.subarray(1), body.subarray(0, 1)]) : body,
    });
    return [response.status, await response.text()];
  };
  for (const isStream of [false, true]) {
    assertEquals(await post(1024, isStream), [200, "1024"]);
    const [status, text] = await post(1025, isStream);
    assertEquals([status, /socket.request.max.bytes/.test(String(text))], [413, true]);
  }
});

Deno.test("http: at the connection limit, a new client waits until another disconnects", async () => {
  await using served = serve(new Map([["/", () => new Response("here")]]), { connectionsMax: 1 });
  const { url } = served.server;
  const first = await Deno.connect({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
  await first.write(new TextEncoder().encode("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  await first.read(new Uint8Array(1024));
  const second = rawRequest(url, { Host: "localhost" });
  const isFull = () =>
    served.logger.of("connection limit reached; new clients must wait").length === 1;
  await waitUntil(() => Promise.resolve(isFull()));
  first.close();
  assertEquals(statusOf(await second), 200);
});

Deno.test("http: the inner loopback port rejects direct connections", async () => {
  await using served = serve(new Map([["/", () => new Response("here")]]));
  const { addr } = (served.server as unknown as { server: Deno.HttpServer<Deno.NetAddr> }).server;
  assertEquals((await fetch(`http://127.0.0.1:${addr.port}`)).status, 403);
});

Deno.test("http: a handler sees the method and body of a request that `Request` cannot construct", async () => {
  const echo: HttpHandler = async (request) =>
    new Response(`${request.method} ${await request.text()}`);
  await using served = serve(new Map([["/", echo]]));
  const headers = { "Host": "localhost", "Content-Length": "2" };
  for (const method of ["TRACE", "TRACK", "PATCH"]) {
    const response = await rawRequest(served.server.url, headers, { method, body: "{}" });
    assertEquals([statusOf(response), response.endsWith(`${method} {}`)], [200, true], response);
  }
});
