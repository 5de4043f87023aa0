/**
 * Lets tests on virtual time use an emulator. A recording has each request that takes effect in a
 * `MemoryStore`, in that order. The replay sends them through the real client, and requires the same
 * outcomes, so the nodes would have behaved the same on the emulator.
 */
import {
  isStoreError,
  listPages,
  type ObjectStore,
  type StoredObject,
  type WriteCondition,
} from "../../../lib/object_store/object_store.ts";
import { openStore } from "../../../lib/object_store/open_store.ts";
import type { MemoryStore, StoreRequest } from "../../../lib/object_store/testing/memory_store.ts";
import { assertFails, streamed } from "../../../lib/object_store/testing/store_suite.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { DATA_SUFFIX } from "../../../storage/remote/layout.ts";
import { emptyEmulatedStore } from "./selected_store.ts";

const STEPS_MAX = 100_000;

/** It is a valid generation and a valid ETag, and no object has it. */
const UNKNOWN_VERSION = "1";

interface Step {
  readonly name: string;
  readonly replay: (store: ObjectStore) => Promise<void>;
}

export class StoreReplay {
  private readonly steps: Step[] = [];
  /** The objects after the last step. */
  private readonly objects = new Map<string, StoredObject>();
  /** The reads since the last change. Polling repeats them, and a replay of that adds nothing. */
  private readonly reads = new Set<string>();
  /** Maps a key and its recorded version to the emulator's version. */
  private readonly versions = new Map<string, string>();
  private writes = 0;

  /** Starts to record. */
  constructor(private readonly memory: MemoryStore) {
    const send = memory["send"].bind(memory);
    memory["send"] = (session, request, effect) =>
      send(session, request, (fault) => {
        this.recordDirectChanges();
        if (request.method === "GET") this.recordRead(request);
        if (request.method === "DELETE") this.recordDelete(request.keys);
        return effect(fault);
      });
    const page = memory["page"].bind(memory);
    memory["page"] = (prefix, options) => {
      this.recordListing(prefix, options.isShallow ?? false);
      return page(prefix, options);
    };
    const write = memory["write"].bind(memory);
    memory["write"] = (key, bytes, options) => {
      const condition = memory.ignoresConditions ? undefined : options.condition;
      try {
        write(key, bytes, options);
      } catch (error) {
        if (isStoreError(error, "conflict")) this.recordConflict(key, bytes, condition);
        throw error;
      }
      // Unlike S3, both services assign a new version even if the content is the same.
      const object = { bytes, version: `write-${this.writes++}` };
      memory.objects.set(key, object);
      this.recordWrite(key, object, condition);
      return object.version;
    };
  }

  async run(): Promise<void> {
    this.recordDirectChanges();
    this.recordListing("", false);
    const store = await openStore(await emptyEmulatedStore());
    using _ = { [Symbol.dispose]: () => store.close() };
    for (const [index, { name, replay }] of this.steps.entries()) {
      try {
        await replay(store);
      } catch (cause) {
        throw new Error(`request ${index}, ${name}, differs on the emulator: ${cause}`, { cause });
      }
    }
    // Azurite's requests slow down with the number of blobs.
    await store.delete([...this.objects.keys()]);
  }

  private add(name: string, replay: Step["replay"]): void {
    assert(this.steps.length < STEPS_MAX, `a replay is limited to ${STEPS_MAX} requests`);
    this.steps.push({ name, replay });
  }

  private addRead(name: string, replay: Step["replay"]): void {
    if (!this.reads.has(name)) this.add(name, replay);
    this.reads.add(name);
  }

  /** Tests lose, corrupt and plant objects without a request. */
  private recordDirectChanges(): void {
    for (const [key, object] of this.memory.objects) {
      if (this.objects.get(key) !== object) this.recordWrite(key, object, undefined);
    }
    const lost = [...this.objects.keys()].filter((key) => !this.memory.objects.has(key));
    if (lost.length > 0) this.recordDelete(lost);
  }

  private translate(key: string, condition?: WriteCondition): WriteCondition | undefined {
    if (!condition?.version) return condition;
    return { version: this.versions.get(`${key} ${condition.version}`) ?? UNKNOWN_VERSION };
  }

  private recordWrite(key: string, object: StoredObject, condition?: WriteCondition): void {
    this.objects.set(key, object);
    this.reads.clear();
    this.add(`PUT ${key}`, async (store) => {
      const body = key.endsWith(DATA_SUFFIX) ? streamed(object.bytes) : object.bytes;
      const version = await store.put(key, body, { condition: this.translate(key, condition) });
      this.versions.set(`${key} ${object.version}`, version);
    });
  }

  private recordConflict(key: string, bytes: Uint8Array, condition?: WriteCondition): void {
    this.add(`PUT ${key} with a conflict`, async (store) => {
      const options = { condition: this.translate(key, condition) };
      await assertFails(store.put(key, bytes, options), "conflict");
    });
  }

  private recordDelete(keys: readonly string[]): void {
    for (const key of keys) this.objects.delete(key);
    this.reads.clear();
    this.add(`DELETE ${keys[0]}`, (store) => store.delete(keys));
  }

  private recordRead({ key, range }: StoreRequest): void {
    const object = this.objects.get(key);
    if (range === undefined) {
      return this.addRead(`GET ${key}`, async (store) => {
        const version = this.versions.get(`${key} ${object?.version}`)!;
        assertEquals(await store.get(key), object ? { bytes: object.bytes, version } : null);
      });
    }
    const { position, length } = range;
    this.addRead(`GET ${length} bytes at ${position} of ${key}`, async (store) => {
      const target = new Uint8Array(length);
      const reading = store.readRange(key, position, target);
      if (object === undefined || position + length > object.bytes.length) {
        await assertFails(reading, "missing");
        return;
      }
      await reading;
      assertEquals(target, object.bytes.subarray(position, position + length));
    });
  }

  /** The stores divide a listing into different pages, so the replay compares all pages. */
  private recordListing(prefix: string, isShallow: boolean): void {
    const expected = new Set<string>();
    for (const [key, { bytes }] of this.objects) {
      if (!key.startsWith(prefix)) continue;
      const slash = isShallow ? key.indexOf("/", prefix.length) : -1;
      expected.add(slash < 0 ? `${key} ${bytes.length}` : key.slice(0, slash + 1));
    }
    this.addRead(`LIST ${prefix}${isShallow ? "*" : "**"}`, async (store) => {
      const pages = await Array.fromAsync(listPages(store, prefix, isShallow));
      const listed = pages.flatMap(({ objects, prefixes }) =>
        objects.map(({ key, size }) => `${key} ${size}`).concat(prefixes)
      );
      assertEquals(listed.sort(), [...expected].sort());
    });
  }
}
