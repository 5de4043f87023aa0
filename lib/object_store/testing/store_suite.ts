/** The test cases that every implementation of `ObjectStore` must pass. */
import { crc32c } from "../../crypto/crc32c.ts";
import { systemRandom } from "../../random.ts";
import { assert, assertEquals, assertNotEquals, assertRejects } from "../../testing/assert.ts";
import {
  isStoreError,
  listPages,
  type ObjectStore,
  type RequestObserver,
  StoreError,
  type StoreFailure,
  type StreamedBody,
} from "../object_store.ts";
import { probeConditionalWrites } from "../probe.ts";
import { PAGE_ITEMS_MAX } from "../store_rules.ts";

const S3_STATUSES = { created: 200, alreadyExists: 412, deleted: 200 };

/** An empty store. Its owner closes the clients. */
export interface StoreFixture {
  connect(observer?: RequestObserver): ObjectStore;
  /** The page size of the clients' listings, if it is reduced to keep the test short. */
  readonly pageItemsMax?: number;
  /** Creates objects of one byte faster than `put` does. */
  seed?(keys: readonly string[]): void;
  /** The HTTP status codes of the service, if they differ from those of S3. */
  readonly statuses?: Partial<typeof S3_STATUSES>;
  /** Set if a 404 does not specify whether the bucket exists, so that the store lists it. */
  readonly hasAmbiguous404?: boolean;
}

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Returns bytes whose pattern does not repeat at a power of two. */
export function patterned(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let index = 0; index < length; index++) bytes[index] = index % 251;
  return bytes;
}

/** Streams through one reused buffer, so that a store that retains a chunk corrupts the object. */
export function streamed(bytes: Uint8Array, chunkBytes = 100_000): StreamedBody {
  return {
    size: bytes.length,
    crc32c: crc32c(bytes),
    async *read() {
      const buffer = new Uint8Array(chunkBytes);
      for (let from = 0; from < bytes.length; from += chunkBytes) {
        const chunk = bytes.subarray(from, from + chunkBytes);
        buffer.set(chunk);
        yield buffer.subarray(0, chunk.length);
      }
    },
  };
}

/** Returns the message of the error. */
export async function assertFails(
  request: Promise<unknown>,
  failure: StoreFailure,
  text = "",
): Promise<string> {
  const error = await assertRejects(() => request, StoreError, text);
  assertEquals(error.failure, failure, error.message);
  return error.message;
}

/** Requires each operation to fail with `text`, and without a made-up secret in the message. */
export async function assertMisconfigured(store: ObjectStore, text: string): Promise<void> {
  const requests = [
    () => store.get("a"),
    () => store.readRange("a", 0, new Uint8Array(1)),
    () => store.put("a", utf8("x")),
    () => store.put("a", utf8("x"), { condition: { version: null } }),
    () => store.list(""),
    () => store.delete(["a"]),
  ];
  for (const request of requests) {
    const message = await assertFails(request(), "misconfigured", text);
    assert(!message.includes("made-up"), message);
  }
}

/** Returns the sorted keys and prefixes of all pages. */
export async function listAll(
  store: ObjectStore,
  prefix = "",
  isShallow = false,
): Promise<string[]> {
  const pages = await Array.fromAsync(listPages(store, prefix, isShallow));
  return pages.flatMap((page) => [...page.objects.map(({ key }) => key), ...page.prefixes]).sort();
}

export const STORE_CASES: Readonly<Record<string, (fixture: StoreFixture) => Promise<void>>> = {
  async "get() returns the last write and its version, or null"({ connect }) {
    const store = connect();
    assertEquals(await store.get("a/b"), null);
    const first = await store.put("a/b", utf8("one"));
    assertEquals(await connect().get("a/b"), { bytes: utf8("one"), version: first });
    const second = await store.put("a/b", new Uint8Array());
    assertNotEquals(second, first);
    assertEquals(await store.get("a/b"), { bytes: new Uint8Array(), version: second });
    assertEquals(await store.get("a"), null);
  },

  async "a conditional write succeeds only with the current version"({ connect }) {
    const store = connect();
    const write = (text: string, version: string | null) =>
      store.put("m", utf8(text), { condition: { version } });
    const first = await write("1", null);
    await assertFails(write("2", null), "conflict");
    const second = await write("3", first);
    await assertFails(write("4", first), "conflict");
    assertEquals(await store.get("m"), { bytes: utf8("3"), version: second });
  },

  async "exactly one of several concurrent conditional writes succeeds"({ connect }) {
    const clients = Array.from({ length: 6 }, () => connect());
    let version: string | null = null;
    for (let round = 0; round < 3; round++) {
      const condition = { version };
      const results: PromiseSettledResult<string>[] = await Promise.allSettled(
        clients.map((store, index) => store.put("m", Uint8Array.of(round, index), { condition })),
      );
      const losers = results.filter((result) => result.status === "rejected");
      assertEquals(
        losers.map(({ reason }) => isStoreError(reason, "conflict")),
        Array(5).fill(true),
      );
      const stored = (await clients[0].get("m"))!;
      assertEquals(results[stored.bytes[1]], { status: "fulfilled", value: stored.version });
      version = stored.version;
    }
  },

  async "readRange() returns any range of a streamed object"({ connect }) {
    const store = connect();
    const bytes = patterned(1_500_000);
    const version = await store.put("data", streamed(bytes));
    assertEquals((await store.get("data"))?.version, version);
    for (const [from, to] of [[0, 1], [7, 7], [99_999, 1_200_000], [0, bytes.length]]) {
      const padded = new Uint8Array(to - from + 2);
      await store.readRange("data", from, padded.subarray(1, -1));
      assertEquals(crc32c(padded.subarray(1, -1)), crc32c(bytes, from, to));
      assertEquals([padded[0], padded.at(-1)], [0, 0]);
    }
  },

  async "readRange() reports a missing or short object"({ connect }) {
    const store = connect();
    await store.put("data", utf8("12345"));
    await assertFails(store.readRange("other", 0, new Uint8Array(1)), "missing");
    await assertFails(store.readRange("other", 0, new Uint8Array(0)), "missing");
    await assertFails(store.readRange("data", 3, new Uint8Array(3)), "missing");
    await assertFails(store.readRange("data", 5, new Uint8Array(1)), "missing");
  },

  async "a body with an invalid checksum or size creates no object"({ connect }) {
    const store = connect();
    const body = streamed(patterned(250_000));
    for (const change of [{ crc32c: 1 }, { size: 250_001 }, { size: 200_000 }]) {
      await assertFails(store.put("data", { ...body, ...change }), "corrupt");
    }
    assertEquals(await listAll(store), []);
  },

  async "a body that throws creates no object, and put() throws its error"({ connect }) {
    const store = connect();
    const failure = new RangeError("the segment was deleted");
    async function* read() {
      yield utf8("1");
      throw failure;
    }
    const error = await assertRejects(() => store.put("data", { size: 2, crc32c: 0, read }));
    assert(error === failure, String(error));
    assertEquals(await listAll(store), []);
  },

  async "list() returns all keys below a prefix, or one level"({ connect }) {
    const store = connect();
    for (const key of ["top", "t/a/0/x", "t/a/1/x", "t/a-b/x", "t/file", "tt/x"]) {
      await store.put(key, utf8(key));
    }
    assertEquals(await listAll(store, "t/"), ["t/a-b/x", "t/a/0/x", "t/a/1/x", "t/file"]);
    assertEquals(await listAll(store, "t/", true), ["t/a-b/", "t/a/", "t/file"]);
    assertEquals(await listAll(store, "", true), ["t/", "top", "tt/"]);
    assertEquals(await listAll(store, "none/"), []);
    const objects = [{ key: "tt/x", size: 4 }];
    assertEquals(await store.list("tt/"), { objects, prefixes: [], next: null });
  },

  async "a listing of several pages has each item once"(fixture) {
    const { pageItemsMax = PAGE_ITEMS_MAX } = fixture;
    const store = fixture.connect();
    const prefixes = Array.from({ length: pageItemsMax + 2 }, (_, index) => `p/${index}/`).sort();
    const keys = prefixes.map((prefix) => `${prefix}x`);
    if (fixture.seed) fixture.seed(keys);
    else await Promise.all(keys.map((key) => store.put(key, utf8("x"))));
    assertEquals((await store.list("p/")).objects.length, pageItemsMax);
    assertEquals(await listAll(store, "p/"), keys);
    assertEquals(await listAll(store, "p/", true), prefixes);
  },

  async "delete() takes any number of keys, and ignores missing objects"({ connect }) {
    const store = connect();
    for (const key of ["t/a/0/x", "t/a/0/y", "t/b/x"]) await store.put(key, utf8("x"));
    const absent = Array.from({ length: PAGE_ITEMS_MAX }, (_, index) => `t/a/0/${index}`);
    await store.delete([]);
    await store.delete(["t/a/0/x", ...absent, "t/a/0/y"]);
    assertEquals(await listAll(store, "t/", true), ["t/b/"]);
  },

  async "keys may contain characters that URLs and XML escape"({ connect }) {
    const store = connect();
    const keys = ["t/.hidden/_-", "t/a b+c/%41&amp;=", "t/é日本/(it's)!~#"];
    for (const key of keys) await store.put(key, utf8(key));
    for (const key of keys) assertEquals((await store.get(key))?.bytes, utf8(key));
    assertEquals(await listAll(store), keys);
    assertEquals(await listAll(store, "t/a b+c/"), [keys[1]]);
    await store.delete(keys);
    assertEquals(await listAll(store), []);
  },

  async "a key that could leave the store is rejected"({ connect }) {
    const store = connect();
    for (const key of ["", "../x", "a/../../x", "/x", "a//b", "a/", "./x", "a\\b"]) {
      await assertFails(store.put(key, utf8("x")), "misconfigured", "invalid object key");
      await assertFails(store.get(key), "misconfigured", "invalid object key");
      await assertFails(store.delete([key]), "misconfigured", "invalid object key");
    }
    await assertFails(store.list("../"), "misconfigured");
    await assertFails(store.list("a"), "misconfigured");
  },

  async "the observer receives the method and status of each request"(fixture) {
    const { connect, statuses, hasAmbiguous404 } = fixture;
    const seen: string[] = [];
    const store = connect((method, status) => seen.push(`${method} ${status}`));
    await store.get("a");
    await store.put("a", utf8("x"));
    await assertFails(store.put("a", utf8("y"), { condition: { version: null } }), "conflict");
    await store.readRange("a", 0, new Uint8Array(1));
    await store.list("");
    await store.delete(["a"]);
    const { created, alreadyExists, deleted } = { ...S3_STATUSES, ...statuses };
    const missing = hasAmbiguous404 ? ["GET 404", "LIST 200"] : ["GET 404"];
    const writes = [`PUT ${created}`, `PUT ${alreadyExists}`];
    assertEquals(seen, [...missing, ...writes, "GET 206", "LIST 200", `DELETE ${deleted}`]);
  },

  async "close() fails the requests of that client only"({ connect }) {
    const closed = connect();
    const other = connect();
    const inFlight = closed.put("a", utf8("x"));
    closed.close();
    await assertFails(inFlight, "unavailable", "closed");
    await assertFails(closed.get("a"), "unavailable", "closed");
    assertEquals(await other.get("b"), null);
  },

  async "the probe passes and leaves no object"({ connect }) {
    const store = connect();
    await probeConditionalWrites(store, systemRandom);
    assertEquals(await listAll(store, "", true), []);
  },
};
