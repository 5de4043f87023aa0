/** Failures of the registry. tests/system/streams_library/registry_test.ts uses a real one. */
import { z } from "zod";
import { HttpClientError } from "../../../lib/net/http_client.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { authority, certificate } from "../../../lib/testing/certificates.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { keepingAlive } from "../../runtime/clock.ts";
import type { SchemaRegistryOptions } from "../../codecs.d.ts";
import { DECODERS_MAX } from "./registry_codec.ts";
import { schemaRegistry } from "./schema_registry.ts";
import { createTransport } from "./transport.ts";

const URL_OF_FAKE = "http://127.0.0.1:1";
const SOURCE = { topic: "in", part: "value", use: "source" } as const;

const intWithId = (id: number) => Uint8Array.of(0, 0, 0, id >> 8, id, 2);
const intSchema = () => Response.json({ schema: '"int"' });
const failure = (status: number, code: number) =>
  Response.json({ error_code: code, message: "reason" }, { status });

/** Binds a source codec to a registry that responds to requests for schemas with `respond`. */
async function fakeSource(respond: () => Response, options: Partial<SchemaRegistryOptions> = {}) {
  const requests: Request[] = [];
  const fetch = (url: unknown, init?: RequestInit) => {
    if (String(url).endsWith("/schemas/types")) return Promise.resolve(Response.json([]));
    requests.push(new Request(String(url), init));
    return Promise.resolve().then(respond);
  };
  const registry = schemaRegistry({ url: URL_OF_FAKE, fetch, retryTimeout: 0, ...options });
  return { requests, codec: await registry.avro("long").bind!(SOURCE) };
}

Deno.test("registry: concurrent loads share a request, and later ones need none", async () => {
  const { codec, requests } = await fakeSource(intSchema);
  await Promise.all([codec.load!(intWithId(7)), codec.load!(intWithId(7))]);
  assertEquals(codec.load!(intWithId(7)), undefined);
  assertEquals(codec.decode(intWithId(7)), 1);
  assertEquals(requests.map(({ url }) => url), [`${URL_OF_FAKE}/schemas/ids/7`]);
});

Deno.test("registry: an unknown ID is undecodable until the registry has it", async () => {
  let respond = () => failure(404, 40403);
  const { codec } = await fakeSource(() => respond());
  await codec.load!(intWithId(7));
  assertThrows(() => codec.decode(intWithId(7)), Error, "no schema with the ID 7");
  respond = intSchema;
  await codec.load!(intWithId(7));
  assertEquals(codec.decode(intWithId(7)), 1);
});

Deno.test("registry: other bytes and other schema types are undecodable", async () => {
  const { codec } = await fakeSource(() => Response.json({ schemaType: "PROTOBUF", schema: "" }));
  for (const bytes of [Uint8Array.of(0, 0), Uint8Array.of(1, 0, 0, 0, 1, 2)]) {
    assertEquals(codec.load!(bytes), undefined);
    assertThrows(() => codec.decode(bytes), TypeError, "wire format");
  }
  await codec.load!(intWithId(7));
  assertThrows(() => codec.decode(intWithId(7)), TypeError, "has the type PROTOBUF");
});

Deno.test("registry: any other failure rejects the load, so that no record becomes a dead letter", async () => {
  const cases: [() => Response, string][] = [
    [() => failure(503, 50003), "unavailable for 0 ms: it responded with status 503"],
    [() => failure(401, 401), "Check the option auth"],
    [() => failure(404, 404), "status 404"],
    [() => new Response("<html>", { status: 404 }), "not from a schema registry"],
    [() => new Response("<html>"), "not from a schema registry"],
    [() => new Response(new Uint8Array(17 * 1024 * 1024)), "exceeds"],
  ];
  for (const [respond, message] of cases) {
    const { codec } = await fakeSource(respond);
    await assertRejects(() => codec.load!(intWithId(7))!, Error, message);
    await assertRejects(() => codec.load!(intWithId(7))!, Error, message);
  }
});

Deno.test("registry: a request is retried with a new token", async () => {
  let attempts = 0;
  const respond = () => {
    if (attempts === 1) throw new TypeError("fetch failed");
    return intSchema();
  };
  const auth = { token: () => `t${attempts++}` };
  const { codec, requests } = await fakeSource(respond, { auth, retryTimeout: "1m" });
  attempts = 0;
  await keepingAlive(codec.load!(intWithId(7))!);
  assertEquals(requests.map(({ headers }) => headers.get("authorization")), [
    "Bearer t0",
    "Bearer t1",
  ]);
});

Deno.test("registry: a token that never arrives fails the request", async () => {
  const clock = new ManualClock();
  const auth = { token: () => new Promise<string>(() => {}) };
  const request = createTransport({ url: URL_OF_FAKE, auth, retryTimeout: 0 }, clock)(
    "/subjects",
    null,
  );
  clock.advance(60_000);
  await assertRejects(() => request, Error, "no response within");
});

Deno.test("registry: on Deno, HTTPS uses the client that verifies certificates", async () => {
  const { key, pem } = certificate({ name: "registry", issuer: authority({ name: "unknown" }) });
  const address = { hostname: "127.0.0.1", port: 0, onListen() {} };
  await using server = Deno.serve({ ...address, key, cert: pem }, () => Response.json([]));
  const registry = schemaRegistry({
    url: `https://127.0.0.1:${server.addr.port}`,
    retryTimeout: 0,
  });
  const error = await assertRejects(() => registry.avro("int").bind!(SOURCE), Error, "certificate");
  assert(error.cause instanceof HttpClientError);
});

Deno.test("registry: top-level Avro bytes have no length, as in Confluent's serializers", () => {
  const codec = schemaRegistry({ url: URL_OF_FAKE }).avro<Uint8Array>("bytes");
  assertEquals(codec.encode(Uint8Array.of(2)), intWithId(0));
  assertEquals(codec.decode(intWithId(0)), Uint8Array.of(2));
  assertEquals(codec.decode(codec.encode(new Uint8Array(0))), new Uint8Array(0));
});

Deno.test("registry: the least recently used decoder is evicted", async () => {
  const { codec } = await fakeSource(intSchema);
  for (let id = 2; id <= DECODERS_MAX + 1; id++) {
    await codec.load!(intWithId(1));
    await codec.load!(intWithId(id));
  }
  assertEquals(codec.load!(intWithId(1)), undefined);
  const reloading = codec.load!(intWithId(2));
  assert(reloading !== undefined);
  await reloading;
});

Deno.test("registry: an unbound codec works without a registry, and only with the schema ID 0", () => {
  const registry = schemaRegistry({ url: URL_OF_FAKE });
  const codec = registry.avro<number>("int");
  assertEquals(codec.encode(1), intWithId(0));
  assertEquals(codec.decode(intWithId(0)), 1);
  assertThrows(() => codec.decode(intWithId(7)), Error, "must be 0");
  const json = registry.json(z.object({ at: z.coerce.date() }));
  assertEquals(json.decode(json.encode({ at: new Date(1) })), { at: new Date(1) });
});

Deno.test("registry: a JSON Schema that cannot be derived must be given for a sink", async () => {
  const codec = schemaRegistry({ url: URL_OF_FAKE }).json(z.coerce.date());
  await assertRejects(
    () => codec.bind!({ ...SOURCE, use: "sink" }),
    TypeError,
    "option jsonSchema",
  );
});

Deno.test("schemaRegistry() rejects invalid options without showing credentials", () => {
  const cases: [object, string][] = [
    [{ url: "localhost:8081" }, "must start with http"],
    [{ url: undefined }, "must start with http"],
    [{ url: "http://a:secret@127.0.0.1:1" }, "use the option auth"],
    [{ auth: "a:secret" }, "must be an object"],
    [{ auth: { token: "secret" } }, "must be a function"],
    [{ auth: { username: "a" } }, "must be strings"],
    [{ autoRegister: "false" }, "boolean"],
    [{ subject: "orders" }, "function"],
    [{ retries: 1 }, '"retries"'],
  ];
  for (const [options, message] of cases) {
    const error = assertThrows(
      () => schemaRegistry({ url: URL_OF_FAKE, ...options }),
      TypeError,
      message,
    );
    assert(!error.message.includes("secret"));
  }
});
