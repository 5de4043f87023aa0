/** Verifying and fencing a store while a cluster is writing to it. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { retryingStore } from "../../lib/object_store/retrying_store.ts";
import { type Fault, MemoryStore } from "../../lib/object_store/testing/memory_store.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { DirectIo } from "../../storage/remote/direct_io.ts";
import { partitionPrefix, STORE_KEY } from "../../storage/remote/layout.ts";
import {
  EMPTY_MANIFEST,
  type Entry,
  type Manifest,
  summarize,
} from "../../storage/remote/manifest.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import { readOwner, writeOwner } from "../../storage/remote/store_owner.ts";
import { firstEntries } from "../../storage/testing/manifest_entries.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { recoveryOf } from "../testing/recoveries.ts";
import { idOf } from "../testing/test_controller.ts";
import { checkpointKey, encodeCheckpoint, storeIdOf } from "./checkpoint.ts";
import { fencePartition, fenceStore, writeRecovery } from "./fence.ts";
import type { RestorePlan } from "./plan.ts";
import { verifyStore } from "./verify.ts";

const PREFIX = partitionPrefix("orders", idOf(1), 0);

async function createStore() {
  const random = new SeededRandom(1);
  const memory = new MemoryStore(systemClock, random);
  const store = retryingStore(memory.connect(), () => Promise.resolve());
  const io = new DirectIo({ store, files: systemFiles, clock: systemClock, random });
  const objects = new PartitionObjects(io, PREFIX);
  await writeOwner(io, { clusterId: "cluster", lineage: "lineage", generation: 0 }, null);
  await io.put(checkpointKey(0, 0), runToCompletion(encodeCheckpoint(EMPTY_IMAGE, KEYLESS, 0)));
  return {
    memory,
    io,
    random,
    objects,
    fence: (generation: number) => fencePartition(objects, generation, random),
    verify: () => verifyStore({ io, readsData: false, onStep() {} }),
    async upload(baseOffset: number, nextOffset: number): Promise<Entry> {
      const name = `${baseOffset}-${nextOffset}.data`;
      await io.put(PREFIX + name, new Uint8Array(1));
      const sizes = { logBytes: 1, storedBytes: 1, maxTimestamp: 0, uploadedMs: 0 };
      return { name, baseOffset, nextOffset, ...sizes, keyIds: [], chunks: [] };
    },
    async swap(change: Partial<Manifest>): Promise<void> {
      const { tag } = await objects.readManifest();
      await objects.writeManifest({ ...EMPTY_MANIFEST, ...change }, tag);
    },
    /** Runs `change` before the next matching request takes effect. */
    before(method: string, key: string, change: () => Promise<void>): void {
      memory.intercept = (request) => {
        if (request.method !== method || request.key !== key) return null;
        memory.intercept = null;
        return { holdBefore: change() };
      };
    },
  };
}

Deno.test("verifyStore: objects that a leader replaces during the check are not reported", async () => {
  const { objects, upload, swap, before, verify } = await createStore();
  const small = await upload(0, 5);
  await swap({ entries: [small], endOffset: 5 });
  before("LIST", PREFIX, async () => {
    await swap({ entries: [await upload(0, 9)], endOffset: 9 });
    await objects.delete([small.name]);
  });
  assertEquals(await verify(), { partitions: 1, objects: 1, problems: [], unlisted: [] });
  assertEquals((await objects.readManifest()).manifest.endOffset, 9);
});

Deno.test("verifyStore: reports a gap between entries, and a missing page", async () => {
  const { objects, upload, swap, verify } = await createStore();
  const paged = [await upload(0, 5)];
  await objects.writePage("first.page", paged);
  const pages = [summarize("first.page", paged)];
  await swap({ pages, entries: [await upload(6, 9)], endOffset: 9 });
  const gap = `${PREFIX}manifest.json has an entry that ends at offset 5, but continues at 6`;
  assertEquals((await verify()).problems, [gap]);
  await objects.delete(["first.page"]);
  assertEquals((await verify()).problems, [`${PREFIX}first.page does not exist`, gap]);
});

Deno.test("fencePartition: keeps an upload that wins the race, and rejects the next one", async () => {
  const { objects, upload, swap, before, fence } = await createStore();
  const entries = [await upload(0, 5)];
  before("PUT", `${PREFIX}manifest.json`, () => swap({ entries, endOffset: 5 }));
  const { writer, endOffset } = await fence(2);
  assertEquals([writer.generation, endOffset], [2, 5]);
  await assertRejects(() => objects.writeManifest(EMPTY_MANIFEST, null), StoreError);
  await assertRejects(() => fence(1), StoreError, "a later restore");
});

Deno.test("fencePartition: succeeds if the response to its write is lost", async () => {
  const { memory, fence } = await createStore();
  memory.intercept = ({ method }) => {
    if (method !== "PUT") return null;
    memory.intercept = null;
    return { failAfter: true };
  };
  const { writer, version } = await fence(1);
  assertEquals([writer.generation, version], [1, 2]);
});

Deno.test("fencePartition: gives up after 20 conflicts", async () => {
  const { memory, fence } = await createStore();
  memory.intercept = ({ method }) => method === "PUT" ? { failBefore: "conflict" } : null;
  await assertRejects(() => fence(1), StoreError, "keeps changing");
  assertEquals(memory.counts.GET, 20);
});

const CONFIG = new BrokerConfig(new Map());
const ORIGINAL = { generation: 0, offset: 3, rehearsedGeneration: 0 };

/** Returns the parts of a plan that fencing reads. The newest checkpoint is at offset 7. */
function planOf({ maxGeneration = 4, offset = 7, isCopy = false, hadRehearsal = false }) {
  return {
    config: CONFIG,
    owner: { clusterId: "old", lineage: "planned", generation: 2, original: ORIGINAL },
    newest: { key: checkpointKey(1, 7), origin: { storeId: isCopy ? 0 : storeIdOf(CONFIG) } },
    checkpoint: { key: checkpointKey(1, offset) },
    rehearsalKey: hadRehearsal ? checkpointKey(1, 8) : undefined,
    maxGeneration,
  } as RestorePlan;
}

Deno.test("fenceStore: each run exceeds all known generations, even if store.json is lost or corrupt", async () => {
  const { io } = await createStore();
  const steps: [change: () => unknown, maxGeneration: number, lineage: string, number][] = [
    [() => {}, 4, "lineage", 5],
    [() => {}, 4, "lineage", 6],
    [() => io.delete([STORE_KEY]), 0, "planned", 3],
    [() => io.put(STORE_KEY, new Uint8Array(1)), 0, "planned", 3],
  ];
  for (const [change, maxGeneration, lineage, generation] of steps) {
    await change();
    const owner = { clusterId: "new", lineage, generation };
    assertEquals(await fenceStore(io, "new", planOf({ maxGeneration })), owner);
    assertEquals((await readOwner(io))!.owner, { ...owner, original: ORIGINAL });
  }
});

Deno.test("fenceStore: a copy records its original's position, and the generations of an abandoned rehearsal", async () => {
  const { io } = await createStore();
  await io.put(checkpointKey(1, 7), new Uint8Array(1));
  const cases = [
    [{ isCopy: true }, 1],
    [{ hadRehearsal: true, offset: 6 }, 4],
    [{ hadRehearsal: true, offset: 7 }, 4],
    [{ hadRehearsal: true, offset: 8 }, 1],
  ] as const;
  for (const [source, rehearsedGeneration] of cases) {
    await fenceStore(io, "new", planOf(source));
    const { original } = (await readOwner(io))!.owner;
    assertEquals(original, { generation: 1, offset: 7, rehearsedGeneration });
  }
});

Deno.test("writeRecovery: writes the manifest unless it is both fenced and unchanged", async () => {
  const cases = [[false, 1, 1], [true, 1, 2], [false, 2, 2]] as const;
  for (const [isEdited, generation, version] of cases) {
    const { objects, fence, ...store } = await createStore();
    await fence(1);
    const recovery = { ...recoveryOf([]), ...await objects.readManifest(), isEdited };
    const written = await writeRecovery(store, objects, recovery, generation);
    assertEquals([written.version, written.writer.generation], [version, generation]);
    assertEquals((await objects.readManifest()).manifest, written);
  }
});

Deno.test("writeRecovery: stores the fillers, and a page for a long manifest", async () => {
  for (const [count, pages] of [[79, 0], [80, 1]]) {
    const { objects, memory, ...store } = await createStore();
    const entries = firstEntries(count);
    const fillers = [{ entry: entries[0], bytes: new Uint8Array(1) }];
    const written = await writeRecovery(store, objects, { ...recoveryOf(entries), fillers }, 1);
    assertEquals(await Array.fromAsync(objects.entries(written)), entries);
    assertEquals(written.pages.length, pages);
    assertEquals(memory.objects.has(PREFIX + entries[0].name), true);
  }
});

Deno.test("writeRecovery: tolerates a lost response, but not another writer", async () => {
  const { objects, memory, ...store } = await createStore();
  const write = (fault: Fault) => {
    memory.once(({ method }) => method === "PUT", fault);
    return writeRecovery(store, objects, recoveryOf([]), 1);
  };
  await assertRejects(() => write({ failBefore: "misconfigured" }), StoreError, "injected");
  assertEquals(await write({ failAfter: true }), (await objects.readManifest()).manifest);
  await assertRejects(() => write({}), StoreError, "stop the old cluster");
});
