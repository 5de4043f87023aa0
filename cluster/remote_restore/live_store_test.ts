/** Verifying and fencing a store while a cluster is writing to it. */
import { runToCompletion } from "../../lib/async/steps.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { retryingStore } from "../../lib/object_store/retrying_store.ts";
import { MemoryStore } from "../../lib/object_store/testing/memory_store.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { DirectIo } from "../../storage/remote/direct_io.ts";
import { partitionPrefix } from "../../storage/remote/layout.ts";
import {
  EMPTY_MANIFEST,
  type Entry,
  type Manifest,
  summarize,
} from "../../storage/remote/manifest.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import { writeOwner } from "../../storage/remote/store_owner.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { idOf } from "../testing/test_controller.ts";
import { checkpointKey, encodeCheckpoint } from "./checkpoint.ts";
import { fencePartition } from "./fence.ts";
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
