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
  const steps = [
    { reason: "the first is retired", startOffset: 1, ms: 0, deleted: 0 },
    { reason: "the second is retired", startOffset: 2, ms: DELETE_DELAY_MS - 1, deleted: 0 },
    { reason: "the first delay ends", startOffset: 2, ms: 1, deleted: 1 },
    { reason: "the second delay ends", startOffset: 2, ms: DELETE_DELAY_MS, deleted: 2 },
  ];
  for (const { reason, startOffset, ms, deleted } of steps) {
    replica.log.raiseLogStart(startOffset);
    await replica.tick(ms);
    assertEquals(replica.objectKeys, keys.slice(deleted), reason);
    assertEquals(replica.manifest.retired.length, startOffset - deleted, reason);
  }
  replica.expect({ local: "..c", stored: "..c" });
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
  replica.expect({ local: "..", stored: ".." });
});

Deno.test("ObjectCleanup: a backup keeps pruned records until the store has their replacements", async () => {
  const config = tiered({ lagMs: HOUR_MS, isBackup: true });
  const replica = await TieredReplica.leading("a", { config });
  replica.produce("b");
  replica.log.raiseLogStart(1);
  await replica.tick();
  replica.expect({ local: ".b", stored: "a" });
  await replica.tick(HOUR_MS);
  replica.expect({ local: ".b", stored: ".b" });
});

Deno.test("ObjectCleanup: neither creates a manifest nor deletes objects without one", async () => {
  const replica = new TieredReplica("a");
  const exists = addOrphan(replica);
  replica.log.raiseLogStart(1);
  await replica.lead(0);
  assertEquals(replica.manifest.version, 0);
  assertEquals(exists(), true);
});

Deno.test("ObjectCleanup: a new leader deletes only the orphans from the manifest's lifetime", async () => {
  const replica = await TieredReplica.leading("2a");
  const olderExists = addOrphan(replica, 1);
  const orphanExists = addOrphan(replica, 2);
  const foreignExists = addOrphan(replica, 2, ".copy");
  await replica.lead(3);
  assertEquals(olderExists(), true, "its epoch precedes the manifest");
  assertEquals(orphanExists(), false);
  assertEquals(foreignExists(), true, "its name is not a data object's");
  replica.expect({ local: "a", stored: "a" });
});

Deno.test("ObjectCleanup: does not delete an object that a later leader lists during the scan", async () => {
  const peer = await TieredReplica.leading("a");
  const scan = peer.store.hold(request("LIST", peer.prefix));
  await peer.lead(1);
  await TieredReplica.leading("a2b", { peer });
  scan.release();
  await peer.settle();
  peer.expect({ local: "a", stored: "ab", conditions: ["read-only", "tiering: conflict"] });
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
  const cases = [
    { reason: "the response is lost", fault: { failAfter: true }, intervals: 0 },
    { reason: "the object arrives late", fault: { applyLater: 1 }, intervals: 9 },
  ] as const;
  for (const { reason, fault, intervals } of cases) {
    const replica = await TieredReplica.leading("a");
    replica.store.once(request("PUT", ".data"), fault);
    replica.replicate("b");
    for (const ms of [0, INTERVAL_MS, intervals * INTERVAL_MS]) await replica.tick(ms);
    replica.expect({ local: "ab", stored: "ab" });
    assertEquals(replica.objectKeys.length, 2, reason);
  }
});

Deno.test("ObjectCleanup: a deletion causes a scan once a day, and when the last object is gone", async () => {
  const replica = await TieredReplica.leading("abc", UNDELAYED);
  const steps = [
    { reason: "less than a day has passed", ms: 24 * HOUR_MS - 1, remains: true },
    { reason: "a day has passed", ms: 1, remains: false },
    { reason: "the last object is deleted", ms: 0, remains: false },
  ];
  for (const { reason, ms, remains } of steps) {
    const exists = addOrphan(replica);
    replica.log.raiseLogStart(replica.log.logStartOffset + 1);
    await replica.tick(ms);
    assertEquals(exists(), remains, reason);
  }
});

Deno.test("ObjectCleanup: moves 64 of 80 entries to a page, which then expires entry by entry", async () => {
  const replica = await TieredReplica.leading("a", UNDELAYED);
  const entryCounts = () => {
    const { pages, entries } = replica.manifest;
    return { inPage: pages[0]?.count ?? 0, inManifest: entries.length };
  };
  replica.logs.append(replica.log, ..."b".repeat(79));
  replica.configure(tiered({ copies: false }));
  const steps = [
    { count: 79, expected: { inPage: 0, inManifest: 79 } },
    { count: 80, expected: { inPage: 64, inManifest: 16 } },
  ];
  for (const { count, expected } of steps) {
    replica.editManifest({ entries: firstEntries(count), endOffset: count });
    await replica.lead(replica.partition.leaderEpoch + 1);
    assertEquals(entryCounts(), expected);
  }
  replica.log.raiseLogStart(3);
  await replica.tick();
  assertEquals(entryCounts(), { inPage: 61, inManifest: 16 });
  assertEquals(replica.counts.deleteRequests, 4);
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
