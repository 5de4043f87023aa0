import { assertEquals } from "../../lib/testing/assert.ts";
import { firstEntries } from "../../storage/testing/manifest_entries.ts";
import { tiered, TieredReplica } from "../testing/tiered_replica.ts";
import { HOUR_MS, INTERVAL_MS, request } from "../testing/tiering_node.ts";

const DELETE_DELAY_MS = 60_000;
const UNDELAYED = { config: { fileDeleteDelayMs: 0 } };

/** Stores an object that no manifest lists. Returns a test of whether it still exists. */
function addOrphan(replica: TieredReplica, leaderEpoch = 0, suffix = ".data"): () => boolean {
  const key = `${replica.prefix}${"9".repeat(20)}-${leaderEpoch}-${"a".repeat(16)}${suffix}`;
  replica.putObjects(key);
  return () => replica.store.objects.has(key);
}

Deno.test("ObjectCleanup: retires the objects below the log start offset, and deletes each after the delay", async () => {
  const replica = await TieredReplica.leading("a1bc");
  await replica.lead(2);
  const keys = replica.objectKeys;
  const steps = [[1, 0, 0], [2, DELETE_DELAY_MS - 1, 0], [2, 1, 1], [2, DELETE_DELAY_MS, 2]];
  for (const [startOffset, ms, deleted] of steps) {
    replica.log.raiseLogStart(startOffset);
    await replica.tick(ms);
    assertEquals(replica.objectKeys, keys.slice(deleted));
    assertEquals(replica.manifest.retired.length, startOffset - deleted);
  }
  replica.expect("..c", "..c");
  assertEquals(replica.manifest.epochs, [{ epoch: 1, startOffset: 2 }]);
  assertEquals(replica.counts.deleteRequests, 2);
});

Deno.test("ObjectCleanup: stores a log start offset only once the log is fsynced up to it", async () => {
  const replica = await TieredReplica.leading("a", { config: tiered({ lagMs: HOUR_MS }) });
  const fsync = Promise.withResolvers<void>();
  replica.logs.files.diskDelay = fsync.promise;
  replica.produce("b");
  for (const startOffset of [1, 2]) {
    replica.log.raiseLogStart(startOffset);
    await replica.tick();
    assertEquals(replica.manifest.startOffset, 1);
  }
  fsync.resolve();
  await replica.settle();
  replica.expect("..", "..");
});

Deno.test("ObjectCleanup: neither creates a manifest nor deletes objects without one", async () => {
  const replica = new TieredReplica("a");
  const exists = addOrphan(replica);
  replica.log.raiseLogStart(1);
  await replica.lead(0);
  assertEquals([replica.manifest.version, exists()], [0, true]);
});

Deno.test("ObjectCleanup: a new leader deletes only the orphans from the manifest's lifetime", async () => {
  const replica = await TieredReplica.leading("2a");
  const objects = [addOrphan(replica, 1), addOrphan(replica, 2), addOrphan(replica, 2, ".copy")];
  await replica.lead(3);
  assertEquals(objects.map((exists) => exists()), [true, false, true]);
  replica.expect("a", "a");
});

Deno.test("ObjectCleanup: does not delete an object that a later leader lists during the scan", async () => {
  const peer = await TieredReplica.leading("a");
  const scan = peer.store.hold(request("LIST", peer.prefix));
  await peer.lead(1);
  await TieredReplica.leading("a2b", { peer });
  scan.release();
  await peer.settle();
  peer.expect("a", "ab", "read-only", "tiering: conflict");
});

Deno.test("ObjectCleanup: scans twice for late uploads after fencing a leader, and otherwise not", async () => {
  for (const isFencing of [true, false]) {
    const replica = await TieredReplica.leading("a");
    replica.replicate("b");
    await (isFencing ? replica.lead(1) : replica.tick());
    for (const intervals of [10, 50]) {
      const exists = addOrphan(replica);
      await replica.tick(intervals * INTERVAL_MS - 1);
      assertEquals(exists(), true);
      await replica.tick(1);
      assertEquals(exists(), !isFencing);
    }
  }
});

Deno.test("ObjectCleanup: deletes the object of a failed upload, even if it arrives late", async () => {
  for (const [fault, intervals] of [[{ failAfter: true }, 0], [{ applyLater: 1 }, 9]] as const) {
    const replica = await TieredReplica.leading("a");
    replica.store.once(request("PUT", ".data"), fault);
    replica.replicate("b");
    for (const ms of [0, INTERVAL_MS, intervals * INTERVAL_MS]) await replica.tick(ms);
    replica.expect("ab", "ab");
    assertEquals(replica.objectKeys.length, 2);
  }
});

Deno.test("ObjectCleanup: a deletion causes a scan once a day, and when the last object is gone", async () => {
  const replica = await TieredReplica.leading("abc", UNDELAYED);
  for (const [ms, remains] of [[24 * HOUR_MS - 1, true], [1, false], [0, false]] as const) {
    const exists = addOrphan(replica);
    replica.log.raiseLogStart(replica.log.logStartOffset + 1);
    await replica.tick(ms);
    assertEquals(exists(), remains);
  }
});

Deno.test("ObjectCleanup: moves 64 of 80 entries to a page, which then expires entry by entry", async () => {
  const replica = await TieredReplica.leading("a", UNDELAYED);
  const sizes = ({ pages, entries } = replica.manifest) => [pages[0]?.count ?? 0, entries.length];
  replica.logs.append(replica.log, ..."b".repeat(79));
  replica.configure(tiered({ copies: false }));
  for (const [count, expected] of [[79, [0, 79]], [80, [64, 16]]] as const) {
    replica.editManifest({ entries: firstEntries(count), endOffset: count });
    await replica.lead(replica.partition.leaderEpoch + 1);
    assertEquals(sizes(), [...expected]);
  }
  replica.log.raiseLogStart(3);
  await replica.tick();
  assertEquals([sizes(), replica.counts.deleteRequests], [[61, 16], 4]);
});

Deno.test("ObjectCleanup: completes a backlog of pages or deletions without waiting for a tick", async () => {
  const replica = await TieredReplica.leading("a");
  replica.logs.append(replica.log, ..."b".repeat(207));
  replica.editManifest({ entries: firstEntries(208), endOffset: 208 });
  await replica.lead(1);
  assertEquals(replica.manifest.pages.length, 3);
  const retired = Array.from(
    { length: 2001 },
    (_, i) => ({ name: `${i}`, logBytes: 1, retiredMs: 0 }),
  );
  replica.editManifest({ retired });
  await replica.lead(2);
  assertEquals(replica.manifest.retired.length, 0);
});
