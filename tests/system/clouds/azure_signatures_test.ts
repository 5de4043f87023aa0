/** Compares what the Azure store sends with what Microsoft's SDK computes for the same request. */
import { AzureStore } from "../../../lib/object_store/azure/azure_store.ts";
import type { ObjectStore } from "../../../lib/object_store/object_store.ts";
import { assertFails, patterned, streamed } from "../../../lib/object_store/testing/store_suite.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { AZURE_ACCOUNT, loadAzureSdk } from "../../support/emulators/azurite.ts";
import { EMULATORS, emulatorTest } from "../../support/emulators/emulators.ts";

const RUNS = 500;
const BODY_BYTES_MAX = 300_000;
const CONTAINER = "container";

interface SentRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

interface CommonSdk {
  storageSharedKeyCredentialPolicy(
    options: { accountName: string; accountKey: Uint8Array },
  ): { sendRequest(request: object, next: () => void): Promise<void> };
  StorageCRC64Calculator: {
    init(): Promise<void>;
    new (): { final(body: Uint8Array, length: number): Uint8Array };
  };
}

/** The SDK sets the current time, but must sign the time of the request. */
class HeadersWithFixedDate extends Headers {
  override set(name: string, value: string): void {
    if (name !== "x-ms-date") super.set(name, value);
  }
}

async function authorizationOf(
  sdk: CommonSdk,
  { method, url, headers: sent }: SentRequest,
  accountKey: Uint8Array,
): Promise<string | null> {
  const headers = new HeadersWithFixedDate(sent);
  headers.delete("authorization");
  const policy = sdk.storageSharedKeyCredentialPolicy({ accountName: AZURE_ACCOUNT, accountKey });
  await policy.sendRequest({ method, url, headers }, () => {});
  return headers.get("authorization");
}

const character = fc.oneof(
  fc.constantFrom(..."aZ0 !\"#$%&'()*+,-.:;<=>?@[]^_`{|}~é日😀", "%2F", "%20", "&comp=list"),
  fc.string({ unit: "grapheme", minLength: 1, maxLength: 1 }).filter((it) => !/[/\\]/.test(it)),
);
const segment = fc.string({ unit: character, minLength: 1, maxLength: 6 })
  .filter((name) => name !== "." && name !== "..");
const key = fc.array(segment, { minLength: 1, maxLength: 3 }).map((names) => names.join("/"));
const prefix = fc.oneof(fc.constant(""), key.map((name) => `${name}/`));
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });

const etag = fc.bigInt(0n, 2n ** 60n).map((value) => `"0x${value.toString(16).toUpperCase()}"`);
const putOptions = fc.record({
  condition: optional(fc.record({ version: fc.option(etag, { freq: 2 }) })),
  storageClass: optional(fc.constantFrom("Hot", "Cool", "Cold")),
});
const bytes = fc.oneof(fc.uint8Array(), fc.nat(BODY_BYTES_MAX).map(patterned));
const chunkBytes = optional(fc.integer({ min: 1000, max: BODY_BYTES_MAX }));

const operation = fc.oneof(
  fc.record({ method: fc.constant("put"), key, bytes, chunkBytes, options: putOptions }),
  fc.record({ method: fc.constantFrom("get" as const, "delete" as const), key }),
  fc.record({ method: fc.constant("readRange"), key, from: fc.nat(), length: fc.nat(1000) }),
  fc.record({
    method: fc.constant("list"),
    prefix,
    options: fc.record({ isShallow: fc.boolean(), cursor: optional(key) }),
  }),
);

type Operation = typeof operation extends fc.Arbitrary<infer Value> ? Value : never;

function send(store: ObjectStore, request: Operation): Promise<unknown> {
  switch (request.method) {
    case "put": {
      const { key, bytes, chunkBytes, options } = request;
      return store.put(key, chunkBytes ? streamed(bytes, chunkBytes) : bytes, options);
    }
    case "get":
      return store.get(request.key);
    case "delete":
      return store.delete([request.key]);
    case "readRange":
      return store.readRange(request.key, request.from, new Uint8Array(request.length));
    case "list":
      return store.list(request.prefix, request.options);
  }
}

/** A signature is also valid for a request that was encoded incorrectly. */
function assertAddresses({ url }: SentRequest, storePrefix: string, request: Operation): void {
  const { pathname, searchParams } = new URL(url);
  if (request.method === "list") {
    assertEquals(searchParams.get("prefix") ?? "", storePrefix + request.prefix);
    assertEquals(searchParams.get("marker") ?? undefined, request.options.cursor);
  } else {
    const expected = `/${AZURE_ACCOUNT}/${CONTAINER}/${storePrefix}${request.key}`;
    assertEquals(decodeURIComponent(pathname), expected);
  }
}

emulatorTest(EMULATORS.azure, "Azure store: signatures and CRC-64s equal the SDK's", async () => {
  const sdk = await loadAzureSdk<CommonSdk>("@azure/storage-common");
  await sdk.StorageCRC64Calculator.init();
  const received: SentRequest[] = [];
  const address = { hostname: "127.0.0.1", port: 0, onListen() {} };
  await using server = Deno.serve(address, async (request) => {
    const { method, url, headers } = request;
    received.push({ method, url, headers: new Headers(headers), body: await request.bytes() });
    return new Response(null, { status: 500 });
  });
  const endpoint = `http://127.0.0.1:${server.addr.port}/${AZURE_ACCOUNT}`;
  const accountKeys = fc.uint8Array({ minLength: 64, maxLength: 64 });
  const property = fc.asyncProperty(
    accountKeys,
    prefix,
    operation,
    async (secret, prefix, request) => {
      const env = (name: string) => name === "AZURE_STORAGE_KEY" ? secret.toBase64() : undefined;
      const store = new AzureStore({ bucket: CONTAINER, prefix, endpoint }, { env });
      received.length = 0;
      await assertFails(send(store, request), "unavailable", "500").finally(() => store.close());
      assertEquals(received.length, 1);
      const [sent] = received;
      assertAddresses(sent, prefix, request);
      assertEquals(sent.headers.get("authorization"), await authorizationOf(sdk, sent, secret));
      if (request.method !== "put") return;
      const checksum = new sdk.StorageCRC64Calculator().final(sent.body, sent.body.length);
      assertEquals(sent.headers.get("x-ms-content-crc64"), checksum.toBase64());
    },
  );
  await fc.assert(property, { numRuns: scaled(RUNS) });
});
