/** Tests the S3 store against a scripted server, for responses that MinIO does not produce. */
import { systemRandom } from "../../random.ts";
import { assert, assertEquals, assertThrows } from "../../testing/assert.ts";
import { waitUntil } from "../../testing/wait.ts";
import { StoreError, type StoreFailure } from "../object_store.ts";
import { probeConditionalWrites } from "../probe.ts";
import { GET_BYTES_MAX } from "../store_rules.ts";
import { hangUp, ignore, type Reply, reply, ScriptedServer } from "../testing/scripted_server.ts";
import { assertFails, streamed, utf8 } from "../testing/store_suite.ts";
import { IDLE_TIMEOUT_MS } from "../../net/keep_alive/connection_pool.ts";
import { INACTIVITY_TIMEOUT_MS } from "../http/transport.ts";
import { S3Store } from "./s3_store.ts";
import { bucketSettings } from "./settings.ts";

const KEYS: Record<string, string> = {
  AWS_ACCESS_KEY_ID: "made-up-key",
  AWS_SECRET_ACCESS_KEY: "made-up-secret",
  AWS_EC2_METADATA_DISABLED: "true",
};

const errorXml = (code: string, more = "") => `<Error><Code>${code}</Code>${more}</Error>`;
const IF_ABSENT = { condition: { version: null } };

function scriptedS3(replies: Reply[], scheme = "http"): ScriptedServer<S3Store> {
  return new ScriptedServer(replies, (endpoint, clock) => {
    const options = { env: (name: string) => KEYS[name], clock };
    return new S3Store({ bucket: "logs", prefix: "p/", endpoint, region: null }, options);
  }, scheme);
}

Deno.test("S3 store: a streamed PUT has a length, a checksum and no payload signature", async () => {
  using server = scriptedS3([reply(200)]);
  await server.store.put("a", streamed(utf8("123456789"), 4), { storageClass: "STANDARD_IA" });
  const lines = server.requests[0].split("\r\n");
  const expected = [
    "PUT /logs/p/a HTTP/1.1",
    "content-length: 9",
    "x-amz-checksum-crc32c: 4waSgw==",
    "x-amz-content-sha256: UNSIGNED-PAYLOAD",
    "x-amz-storage-class: STANDARD_IA",
    "123456789",
  ];
  assertEquals(expected.filter((line) => !lines.includes(line)), []);
});

Deno.test("S3 store: an error response is classified and explained", async () => {
  const cases: [string, StoreFailure, string][] = [
    [reply(403, errorXml("AccessDenied")), "misconfigured", "allow s3:GetObject"],
    [reply(400, errorXml("ExpiredToken")), "misconfigured", "token has expired"],
    [reply(301, "", "x-amz-bucket-region: eu-west-3\r\n"), "misconfigured", "region to eu-west-3"],
    [reply(404, "<html>Not found</html>"), "misconfigured", "not from an S3 API"],
    [reply(200, "<html>Welcome</html>", ""), "misconfigured", "no ETag"],
    [reply(400, errorXml("RequestTimeout")), "unavailable", "RequestTimeout"],
    [reply(500, errorXml("X", "<Message>made-up-key\n</Message>")), "unavailable", "[redacted]\\n"],
    [`HTTP/1.1 200 X\r\ncontent-length: ${GET_BYTES_MAX + 1}\r\n\r\n`, "corrupt", "larger than"],
    ["SSH-2.0\r\n\r\n", "unavailable", "check the endpoint"],
  ];
  for (const [response, failure, text] of cases) {
    using server = scriptedS3([response]);
    await assertFails(server.store.get("a"), failure, text);
  }
});

const CHUNKED = 'HTTP/1.1 200 X\r\nETag: "1"\r\nTransfer-Encoding: chunked\r\n\r\n';

const thenHangUp = (text: string): Reply => async (connection) => {
  await connection.write(utf8(text));
  connection.close();
};

Deno.test("S3 store: each HTTP framing is read, and reuses its connection only if it can", async () => {
  const chunked = `${CHUNKED}1;a=b\r\na\r\n2\r\nbc\r\n0\r\ntrailer: 1\r\n\r\n`;
  const bytewise: Reply = async (connection) => {
    for (const byte of utf8(chunked)) await connection.write(Uint8Array.of(byte));
  };
  const cases: [Reply, connections: number][] = [
    [chunked, 1],
    [bytewise, 1],
    [`HTTP/1.1 100 Continue\r\n\r\n${reply(200, "abc")}`, 1],
    [reply(200, "abc", 'etag: "1"\r\nConnection: close\r\n'), 2],
    [reply(200, "abc") + reply(200, "unrequested"), 2],
    [reply(200, "abc").replace("HTTP/1.1", "HTTP/1.0"), 2],
  ];
  for (const [response, connections] of cases) {
    using server = scriptedS3([response, response]);
    assertEquals(await server.store.get("a"), { bytes: utf8("abc"), version: '"1"' });
    const target = new Uint8Array(3);
    await server.store.readRange("a", 0, target);
    assertEquals([target, server.connections.length], [utf8("abc"), connections]);
  }
});

Deno.test("S3 store: a body without a length is accepted only if the caller knows it", async () => {
  const unframed = thenHangUp('HTTP/1.1 200 X\r\netag: "1"\r\n\r\nabc');
  using server = scriptedS3([unframed, unframed]);
  await assertFails(server.store.get("a"), "misconfigured", "no Content-Length");
  const target = new Uint8Array(3);
  await server.store.readRange("a", 0, target);
  assertEquals(target, utf8("abc"));
});

Deno.test("S3 store: a malformed or truncated HTTP response is an error", async () => {
  const cases: [Reply, string][] = [
    [reply(200, "a", "content-length: 2\r\n"), "invalid HTTP Content-Length"],
    [reply(200, "a", "transfer-encoding: chunked\r\n"), "invalid HTTP Transfer-Encoding"],
    [reply(200, "a", "no colon\r\n"), "invalid HTTP header"],
    [reply(200, "a", "a: b\r\n".repeat(201)), "more than 200 headers"],
    [reply(200, "a", `a: ${"b".repeat(16 * 1024)}\r\n`), "line is longer"],
    [`${CHUNKED}-1\r\n`, "invalid HTTP chunk size"],
    [`${CHUNKED}1\r\nab\r\n`, "invalid HTTP chunk"],
    [thenHangUp(`${CHUNKED}1\r\na\r\n`), "incomplete"],
    [thenHangUp("HTTP/1.1 200 X\r\n"), "incomplete"],
  ];
  for (const [response, text] of cases) {
    using server = scriptedS3([response]);
    await assertFails(server.store.get("a"), "unavailable", text);
  }
  using server = scriptedS3([`${CHUNKED}${(GET_BYTES_MAX + 1).toString(16)}\r\n`]);
  await assertFails(server.store.get("a"), "corrupt", "larger than");
});

Deno.test("S3 store: an idle connection that the server closes is not reused", async () => {
  using server = scriptedS3([reply(200), reply(200)]);
  await server.store.get("a");
  await server.connections[0].closeWrite();
  await waitUntil(() => server.closedByClient === 1);
  await server.store.put("a", streamed(utf8("x")));
  assertEquals(server.connections.length, 2);
});

Deno.test("S3 store: 404, 409 and 412 are conflicts only for a conditional PUT", async () => {
  const replies = [reply(404, errorXml("NoSuchKey")), reply(409), reply(412), reply(409)];
  using server = scriptedS3(replies);
  for (let index = 0; index < 3; index++) {
    await assertFails(server.store.put("a", utf8("x"), IF_ABSENT), "conflict");
  }
  await assertFails(server.store.put("a", utf8("x")), "unavailable");
  assertEquals(server.connections.length, 4, "a connection is not reused after a rejected body");
});

Deno.test("S3 store: a ranged read rejects a truncated body and any other range", async () => {
  const range = (text: string) => `content-range: bytes ${text}\r\n`;
  const truncated = thenHangUp(reply(206, "2345", range("2-5/10")).slice(0, -1));
  const cases: [Reply, StoreFailure, string][] = [
    [truncated, "unavailable", "incomplete"],
    [reply(206, "0123", range("0-3/10")), "unavailable", "instead of bytes 2-5"],
    [reply(206, "23456", range("2-5/10")), "unavailable", "instead of bytes 2-5"],
    [reply(200, "0123456789"), "misconfigured", "ignores the Range header"],
    [reply(200, "0123"), "missing", "shorter than 6 bytes"],
  ];
  for (const [response, failure, text] of cases) {
    using server = scriptedS3([response]);
    await assertFails(server.store.readRange("a", 2, new Uint8Array(4)), failure, text);
  }
});

Deno.test("S3 store: an invalid listing or a failed key of a batch delete is an error", async () => {
  const listing = (content: string) =>
    reply(200, `<ListBucketResult>${content}</ListBucketResult>`);
  using server = scriptedS3([
    reply(200, "<ListBucketResult><Contents>"),
    listing("<IsTruncated>true</IsTruncated>"),
    listing("<Contents><Key>other/a</Key></Contents>"),
    reply(200, `<DeleteResult>${errorXml("AccessDenied", "<Key>p/b</Key>")}</DeleteResult>`),
    reply(200, `<DeleteResult>${errorXml("InternalError", "<Key>p/b</Key>")}</DeleteResult>`),
    reply(200, '<DeleteResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"/>'),
  ]);
  const { store } = server;
  await assertFails(store.list(""), "misconfigured", "not from an S3 API");
  await assertFails(store.list(""), "unavailable", "continuation token");
  await assertFails(store.list(""), "unavailable", "outside the prefix");
  await assertFails(store.delete(["a", "b"]), "misconfigured", "s3://logs/p/b failed: access");
  await assertFails(store.delete(["a", "b"]), "unavailable", "InternalError");
  await store.delete(["a", "b"]);
});

Deno.test("S3 store: the probe rejects a server that ignores conditions", async () => {
  using server = scriptedS3([reply(200), reply(200), reply(200, "<DeleteResult/>")]);
  const probe = probeConditionalWrites(server.store, systemRandom);
  await assertFails(probe, "misconfigured", "ignores If-None-Match");
  assert(server.requests[2].includes("<Key>p/probe/"));
});

Deno.test("S3 store: a request is retried once, only if a reused connection breaks", async () => {
  using server = scriptedS3([hangUp]);
  const { store, replies, requests } = server;
  await assertFails(store.get("new connection"), "unavailable");
  replies.push(reply(200), hangUp, reply(200, "x"), hangUp, reply(412));
  await store.get("a");
  assertEquals((await store.get("a"))?.bytes, utf8("x"));
  await assertFails(store.put("a", utf8("x"), IF_ABSENT), "unavailable", "may have taken effect");
  replies.push(hangUp);
  await assertFails(store.put("a", streamed(utf8("x"))), "unavailable");
  assertEquals(requests.length, 7);
});

Deno.test("S3 store: an idle connection is not reused after its timeout", async () => {
  using server = scriptedS3([reply(200), reply(200)]);
  await server.store.get("a");
  server.clock.advance(IDLE_TIMEOUT_MS);
  await server.store.put("a", streamed(utf8("x")));
  assertEquals(server.connections.length, 2);
});

Deno.test("S3 store: a request or TLS handshake without a response times out", async () => {
  for (const scheme of ["http", "https"]) {
    using server = scriptedS3([ignore], scheme);
    const failed = assertFails(server.store.get("a"), "unavailable", "timed out after 30000 ms");
    await waitUntil(() => server.connections.length === 1);
    server.clock.advance(INACTIVITY_TIMEOUT_MS);
    await failed;
  }
});

Deno.test("S3 store: a PUT that is received but gets no response times out", async () => {
  using server = scriptedS3([ignore]);
  const put = server.store.put("a", utf8("body"));
  const failed = assertFails(put, "unavailable", "timed out after 30000 ms");
  await waitUntil(() => server.requests.length === 1);
  server.clock.advance(INACTIVITY_TIMEOUT_MS);
  await failed;
});

Deno.test("S3 store: a slow response times out only when it stops making progress", async () => {
  using server = scriptedS3([reply(206, "1234").slice(0, -4)]);
  const target = new Uint8Array(4);
  const failed = assertFails(server.store.readRange("a", 0, target), "unavailable", "timed out");
  await waitUntil(() => server.requests.length === 1);
  for (let index = 0; index < 3; index++) {
    await server.connections[0].write(Uint8Array.of(1));
    // The byte can appear in the target one event loop iteration before its read resolves.
    let sightings = 0;
    await waitUntil(() => target[index] === 1 && ++sightings === 2);
    server.clock.advance(INACTIVITY_TIMEOUT_MS - 1);
  }
  server.clock.advance(1);
  await failed;
});

Deno.test("S3 store: close() aborts an upload and releases its body", async () => {
  using server = scriptedS3([]);
  let chunks = 0;
  let isReleased = false;
  async function* read() {
    try {
      for (;; chunks++) yield new Uint8Array(1);
    } finally {
      isReleased = true;
    }
  }
  const upload = server.store.put("a", { size: 2 ** 30, crc32c: 0, read });
  await waitUntil(() => chunks > 2);
  server.store.close();
  await assertFails(upload, "unavailable", "closed");
  await waitUntil(() => isReleased);
});

Deno.test("S3 settings: AWS uses virtual-hosted style, and an endpoint uses path style", () => {
  const urlOf = (
    bucket: string,
    variables: Record<string, string>,
    endpoint: string | null = null,
  ) =>
    bucketSettings({ bucket, prefix: "", endpoint, region: null }, (name) => variables[name]).url;
  assertEquals(urlOf("logs", {}), "https://logs.s3.us-east-1.amazonaws.com");
  assertEquals(urlOf("a.b", { AWS_REGION: "eu-west-3" }), "https://s3.eu-west-3.amazonaws.com/a.b");
  const both = { AWS_ENDPOINT_URL: "http://any", AWS_ENDPOINT_URL_S3: "http://s3:9000/" };
  assertEquals(urlOf("logs", both), "http://s3:9000/logs");
  assertEquals(urlOf("logs", both, "https://own/base"), "https://own/base/logs");
  assertThrows(() => urlOf("logs", { AWS_REGION: "a/b" }), StoreError, "invalid S3 region");
  assertThrows(() => urlOf("logs", {}, "s3:9000"), StoreError, "invalid S3 endpoint");
});

const redirectTo = (url: string) => reply(307, "", `location: ${url}\r\n`);

Deno.test("S3: a temporary redirect is followed, also by the retry of a streamed upload", async () => {
  using target = scriptedS3([reply(200), reply(200)]);
  const redirect = redirectTo(`${target.endpoint}/logs/p/a`);
  using first = scriptedS3([redirect]);
  await first.store.put("a", utf8("x"));
  using second = scriptedS3([redirect]);
  await assertFails(second.store.put("a", streamed(utf8("y"))), "unavailable");
  await second.store.put("a", streamed(utf8("y")));
  assertEquals(target.requests.map((text) => text.at(-1)), ["x", "y"]);
});

Deno.test("S3: a redirect loop, or a redirect to another key or domain, is reported", async () => {
  using loop = scriptedS3(Array(10).fill(redirectTo("/logs/p/a")));
  await assertFails(loop.store.get("a"), "unavailable", "redirect");
  const otherHost = loop.endpoint.replace("127.0.0.1", "localhost");
  for (const location of ["/logs/p/b", `${otherHost}/logs/p/a`]) {
    using server = scriptedS3([redirectTo(location)]);
    await assertFails(server.store.get("a"), "misconfigured", "redirect");
  }
});

Deno.test("S3: a write uses HTTP_PROXY, virtual-hosted addressing and server-side encryption", async () => {
  using proxy = scriptedS3([reply(200)]);
  const host = `s3.localhost:${new URL(proxy.endpoint).port}`;
  const variables: Record<string, string> = {
    ...KEYS,
    HTTP_PROXY: proxy.endpoint.replace("//", "//user:secret@"),
  };
  const store = new S3Store({
    bucket: "logs",
    prefix: "",
    endpoint: `http://${host}`,
    region: null,
    addressingStyle: "virtual",
    kmsKeyId: "alias/logs",
  }, { env: (name) => variables[name], clock: proxy.clock });
  await store.put("a", utf8("x")).finally(() => store.close());
  const lines = proxy.requests[0].split("\r\n");
  const expected = [
    `PUT http://logs.${host}/a HTTP/1.1`,
    `proxy-authorization: Basic ${btoa("user:secret")}`,
    "x-amz-server-side-encryption: aws:kms",
    "x-amz-server-side-encryption-aws-kms-key-id: alias/logs",
  ];
  assertEquals(expected.filter((line) => !lines.includes(line)), []);
});
