/** Tests the Google Cloud Storage store against a scripted server, for what its emulator does not do. */
import { assert, assertEquals, assertStringIncludes } from "../../testing/assert.ts";
import { waitUntil } from "../../testing/wait.ts";
import type { StoreFailure } from "../object_store.ts";
import { hangUp, type Reply, reply, ScriptedServer } from "../testing/scripted_server.ts";
import { assertFails, listAll, streamed, utf8 } from "../testing/store_suite.ts";
import { THROTTLE_BACKOFF_MS, THROTTLE_RETRIES_MAX } from "./gcs_client.ts";
import { BUCKET_TRUST_MS, GcsStore } from "./gcs_store.ts";

const json = (status: number, body: object) => reply(status, JSON.stringify(body));
const rejection = (status: number, reason: string, message = "text") =>
  json(status, { error: { message, errors: [{ reason }] } });
const listing = (page: object = {}) => json(200, { kind: "storage#objects", ...page });

const TOKEN = json(200, { access_token: "made-up-token", expires_in: 3600 });
const WRITTEN = json(200, { generation: "1700000000000000001" });
const DOWNLOAD = reply(200, "x", "x-goog-generation: 7\r\n");
const THROTTLED = rejection(429, "rateLimitExceeded");
const CONDITION_NOT_MET = rejection(412, "conditionNotMet");
const NO_OBJECT = reply(404, "No such object: logs/p/a");
const NO_BUCKET = rejection(404, "notFound", "The specified bucket does not exist.");
const NOT_FOUND = reply(404, "Not Found");
const LISTED = listing({ items: [{ name: "p/a", size: "1" }] });
const IF_ABSENT = { condition: { version: null } };

type Server = ScriptedServer<GcsStore>;

/** The server is also the metadata server, so its first request is for a token. */
function scriptedGcs(replies: readonly Reply[]): Server {
  return new ScriptedServer([TOKEN, ...replies], (endpoint, clock) => {
    const variables: Record<string, string> = { GCE_METADATA_HOST: new URL(endpoint).host };
    const location = { bucket: "logs", prefix: "p/", endpoint, usesMetadataService: true };
    return new GcsStore(location, { env: (name) => variables[name], clock });
  });
}

/** Returns the delays of the backoffs, each of which ends immediately unless `isSkipped` is false. */
function recordBackoffs({ clock }: Server, isSkipped = true): number[] {
  const delaysMs: number[] = [];
  const schedule = clock.schedule.bind(clock);
  clock.schedule = (delayMs, run) => {
    // The timeouts of requests and idle connections are longer.
    if (delayMs <= THROTTLE_BACKOFF_MS * 2 ** (THROTTLE_RETRIES_MAX - 1)) {
      delaysMs.push(delayMs);
      if (isSkipped) queueMicrotask(() => clock.advance(Math.ceil(delayMs)));
    }
    return schedule(delayMs, run);
  };
  return delaysMs;
}

Deno.test("GCS store: an upload is multipart, with a checksum, a condition and a storage class", async () => {
  using server = scriptedGcs([WRITTEN]);
  const options = { condition: { version: "7" }, storageClass: "NEARLINE" };
  const version = await server.store.put("a", streamed(utf8("123456789"), 4), options);
  assertEquals(version, "1700000000000000001");
  const request = server.requests[1];
  assertStringIncludes(
    request,
    "POST /upload/storage/v1/b/logs/o?uploadType=multipart&ifGenerationMatch=7 ",
  );
  const boundary = /multipart\/related; boundary=(\w+)/.exec(request)![1];
  assertEquals(request.slice(request.indexOf("\r\n\r\n") + 4).split("\r\n"), [
    `--${boundary}`,
    "Content-Type: application/json; charset=UTF-8",
    "",
    '{"name":"p/a","crc32c":"4waSgw==","storageClass":"NEARLINE","cacheControl":"no-store"}',
    `--${boundary}`,
    "Content-Type: application/octet-stream",
    "",
    "123456789",
    `--${boundary}--`,
    "",
  ]);
});

const forbidden = (message: string) => rejection(403, "forbidden", message);

const WRITE_ERRORS: Record<string, [Reply, StoreFailure, string]> = {
  "a failed condition": [CONDITION_NOT_MET, "conflict", "version has changed"],
  "an organization policy": [
    rejection(412, "orgPolicyConstraintFailed"),
    "misconfigured",
    "organization policy",
  ],
  "a concurrent change": [rejection(409, "conflict"), "unavailable", "HTTP 409"],
  "a lost upload": [rejection(410, "gone"), "unavailable", "HTTP 410"],
  "a backend error": [rejection(503, "backendError"), "unavailable", "overloaded"],
  "a missing bucket": [NO_BUCKET, "misconfigured", "bucket logs does not exist"],
  "a missing permission": [forbidden("denied"), "misconfigured", "storage.objects.create"],
  "a read-only scope": [
    forbidden("Provided scope(s) are not authorized"),
    "misconfigured",
    "cloud-platform",
  ],
  "a hold": [
    forbidden("Object 'a' is under active Event-Based hold"),
    "misconfigured",
    "its holds",
  ],
  "a retention policy": [
    forbidden("Object 'a' is subject to bucket's retention policy"),
    "misconfigured",
    "its holds",
  ],
  "a wrong checksum": [
    rejection(400, "invalid", "Provided CRC32C doesn't match"),
    "unavailable",
    "in transit",
  ],
  "an echoed token": [rejection(500, "x", "made-up-token\n"), "unavailable", "[redacted]\\n"],
  "a web page": [reply(200, "<html>Welcome</html>"), "misconfigured", "no generation"],
};

for (const [name, [response, failure, text]] of Object.entries(WRITE_ERRORS)) {
  Deno.test(`GCS store: a write reports ${name} as "${failure}"`, async () => {
    using server = scriptedGcs([response]);
    await assertFails(server.store.put("a", utf8("x"), IF_ABSENT), failure, text);
  });
}

const plainError = (status: number, text: string) =>
  reply(status, text, "x-guploader-uploadid: 1\r\n");

const READ_ERRORS: Record<string, [Reply[], StoreFailure, string]> = {
  "a missing bucket": [[NOT_FOUND, NO_BUCKET], "misconfigured", "bucket logs does not exist"],
  "a missing bucket that is called an object": [
    [NO_OBJECT, NO_BUCKET],
    "misconfigured",
    "does not exist",
  ],
  "another server": [[NOT_FOUND, json(200, {})], "misconfigured", "not from the JSON API"],
  "a proxy that changes paths": [[NOT_FOUND, LISTED, NOT_FOUND], "unavailable", "decodes %2F"],
  "a rejection in plain text": [
    [plainError(400, "requester pays")],
    "misconfigured",
    "rejected the request",
  ],
  "disabled billing": [
    [plainError(403, "The billing account for the project is disabled")],
    "misconfigured",
    "check its billing",
  ],
  "throttling": [[THROTTLED], "unavailable", "HTTP 429"],
};

for (const [name, [replies, failure, text]] of Object.entries(READ_ERRORS)) {
  Deno.test(`GCS store: a read reports ${name} as "${failure}"`, async () => {
    using server = scriptedGcs([...replies, ...replies]);
    await assertFails(server.store.get("a"), failure, text);
    await assertFails(server.store.readRange("a", 0, new Uint8Array(1)), failure, text);
  });
}

const MISSING_OBJECTS: Record<string, Reply[]> = {
  "it is not listed": [NOT_FOUND, listing()],
  "only a longer name is listed": [NOT_FOUND, listing({ items: [{ name: "p/ab" }] })],
  "it is created just after the request": [NOT_FOUND, LISTED, DOWNLOAD],
};

for (const [name, replies] of Object.entries(MISSING_OBJECTS)) {
  Deno.test(`GCS store: an object is missing if ${name}`, async () => {
    using server = scriptedGcs(replies);
    assertEquals([await server.store.get("a"), server.replies], [null, []]);
  });
}

Deno.test("GCS store: a missing object needs no listing while the bucket is known to exist", async () => {
  using server = scriptedGcs([DOWNLOAD, NO_OBJECT, NO_OBJECT, NO_OBJECT, NO_BUCKET]);
  assertEquals(await server.store.get("b"), { bytes: utf8("x"), version: "7" });
  assertEquals(await server.store.get("a"), null);
  await server.store.delete(["a"]);
  server.clock.advance(BUCKET_TRUST_MS);
  await assertFails(server.store.delete(["a"]), "misconfigured", "bucket logs does not exist");
});

Deno.test("GCS store: a listing continues after an empty page, unless its token repeats", async () => {
  const empty = listing({ nextPageToken: "a+b=" });
  using server = scriptedGcs([empty, LISTED, empty, empty]);
  assertEquals(await listAll(server.store), ["a"]);
  assertStringIncludes(server.requests[2], "&pageToken=a%2Bb%3D ");
  await assertFails(listAll(server.store), "unavailable", "continuation token");
});

Deno.test("GCS store: a throttled change is retried after more than a second", async () => {
  const replies = [THROTTLED, WRITTEN, rejection(403, "userRateLimitExceeded"), reply(204)];
  using server = scriptedGcs(replies);
  const delaysMs = recordBackoffs(server);
  await server.store.put("a", utf8("x"), IF_ABSENT);
  await server.store.delete(["a"]);
  assertEquals(server.requests[2], server.requests[1]);
  assertEquals(delaysMs.map((ms) => ms > 1000), [true, true]);
});

Deno.test("GCS store: throttling is reported after the last retry, or if the body is streamed", async () => {
  using server = scriptedGcs(Array(THROTTLE_RETRIES_MAX + 2).fill(THROTTLED));
  const delaysMs = recordBackoffs(server);
  await assertFails(server.store.put("a", utf8("x")), "unavailable", "HTTP 429");
  await assertFails(server.store.put("a", streamed(utf8("x"))), "unavailable", "HTTP 429");
  assertEquals([delaysMs.length, server.replies], [THROTTLE_RETRIES_MAX, []]);
});

Deno.test(
  "GCS store: close() ends a backoff, and leaves no timer",
  { sanitizeOps: true },
  async () => {
    using server = scriptedGcs([THROTTLED]);
    const delaysMs = recordBackoffs(server, false);
    const failed = assertFails(server.store.put("a", utf8("x")), "unavailable", "closed");
    await waitUntil(() => delaysMs.length === 1);
    server.store.close();
    await failed;
  },
);

const FAILED_CONDITIONS: Record<string, [Reply[], StoreFailure]> = {
  "throttling": [[THROTTLED], "conflict"],
  "a lost response": [[hangUp], "unavailable"],
  "a lost response and throttling": [[hangUp, THROTTLED], "unavailable"],
};

for (const [name, [replies, failure]] of Object.entries(FAILED_CONDITIONS)) {
  Deno.test(`GCS store: a failed condition after ${name} is "${failure}"`, async () => {
    using server = scriptedGcs([DOWNLOAD, ...replies, CONDITION_NOT_MET]);
    recordBackoffs(server);
    await server.store.get("a");
    await assertFails(server.store.put("a", utf8("x"), IF_ABSENT), failure);
    assert(server.replies.length === 0);
  });
}
