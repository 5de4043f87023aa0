/** Gaps and log start offsets. MIRROR_GAPS_RUNS sets the number of random histories. */
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { IS_FULL_SIZE, seedsOf } from "../../../../lib/testing/runs.ts";
import { BatchView, emptyBatch } from "../../../../protocol/records/batch.ts";
import { batchOf } from "../../../support/wire_records.ts";
import { contentOf, copyTest, replicaOn } from "./fixture.ts";

const SCRUBBING = { "takhin.log.scrub.interval.ms": "1000", "log.initial.task.delay.ms": "0" };
const three = (): Uint8Array => batchOf(["a", "b", "c"]);

copyTest("gaps of any size survive kill -9 and scrubbing on all replicas", {
  nodes: 3,
  mirror: SCRUBBING,
}, async (pair) => {
  await pair.mirrorBatches(5, three(), emptyBatch(new BatchView(three())), 1, three());
  // Without an fsync, recovery scans the segments around the gaps.
  for (const { disk } of pair.nodes) disk.diskDelay = new Promise(() => {});
  await pair.mirrorBatches(
    ...[2 ** 31 - 3, 2 ** 31 - 2, 2 ** 31, 2 ** 40, 7].flatMap((gap) => [gap, three()]),
  );
  const expected = contentOf(pair.sourceLog);
  await pair.whileDown(() => pair.source.hang());
  for (const node of pair.nodes) assertEquals(contentOf(replicaOn(node)!.log), expected);
  pair.source.resume();
  await pair.mirrorBatches(three());
  await pair.sim.sleep(2000);
  pair.assertIdentical();
});

copyTest("a corrupt range between gaps is repaired from the other replicas", {
  nodes: 3,
  mirror: SCRUBBING,
}, async (pair) => {
  await pair.mirrorBatches(three(), 9, three(), 9, three(), 2 ** 32, three());
  const node = pair.leader;
  const path = pair.log.segments.first.logPath;
  await node.stop();
  const bytes = node.disk.readFile(path).slice();
  bytes[2 * three().length - 2] ^= 1;
  node.disk.put(path, bytes);
  let isRepaired = false;
  node.isExpectedError = () => true;
  node.logListeners.push((_level, line) => isRepaired ||= line.startsWith("log repaired"));
  await node.start();
  await pair.until(() => isRepaired);
  await pair.caughtUp();
  pair.assertIdentical();
});

copyTest("a power failure leaves no hole in an unreplicated log", {}, async (pair) => {
  await pair.mirrorBatches(three(), three(), three());
  const path = pair.log.segments.active.logPath;
  await pair.mirrorBatches(...Array.from({ length: 6 }, () => batchOf(["x".repeat(5000)])));
  await pair.whileDown(() => {
    const { disk } = pair.nodes[0];
    disk.put(path, disk.readFile(path).slice().fill(0, 8192, 12288));
  });
  await pair.caughtUp();
  pair.assertIdentical();
});

for (const [where, start] of [["inside a batch", 4], ["at its end", 6]] as const) {
  copyTest(
    `a source that starts ${where} is followed, also by a new leader`,
    { nodes: 3 },
    async (pair) => {
      await pair.write(three(), three());
      pair.trimSource(start);
      await pair.mirrorBatches();
      pair.assertIdentical();
      await pair.mirrorBatches(three());
      for (const offset of [7, 8, 9]) {
        if (offset === 8) pair.leader.crash("killed");
        pair.trimSource(offset);
        await pair.caughtUp();
        pair.assertIdentical();
      }
      assertEquals(pair.topic.skipped, null);
    },
  );
}

for (const [start, skipped] of [[3, null], [4, null], [7, "3 to 6"], [9, "3 to 8"]] as const) {
  copyTest(
    `a source trimmed to ${start} while the mirror is at 3 skips ${skipped ?? "nothing"}`,
    {},
    async (pair) => {
      await pair.mirrorBatches(three());
      await pair.whileDown(async () => {
        await pair.write(three(), three());
        pair.trimSource(start);
      });
      await pair.caughtUp();
      pair.assertIdentical();
      assertEquals(pair.topic.skipped, skipped && `partition 0: offsets ${skipped}`);
    },
  );
}

copyTest("the log start offset stays if the source's moves backward", {}, async (pair) => {
  await pair.mirrorBatches(three(), three());
  const beforeTrim = pair.source.disk.copy();
  pair.trimSource(4);
  await pair.caughtUp();
  pair.source.crash("killed");
  pair.source.disk = beforeTrim;
  await pair.source.start();
  await pair.mirrorBatches(three());
  assertEquals([pair.sourceLog.logStartOffset, pair.log.logStartOffset], [0, 4]);
  assertEquals(pair.topic.state, "mirroring");
});

for (const seed of seedsOf("MIRROR_GAPS", IS_FULL_SIZE ? 4 : 1)) {
  const options = { seed, nodes: seed % 2 === 0 ? 3 : 1, mirror: SCRUBBING };
  copyTest(
    `random gaps, trims and crashes end in the source's log (seed ${seed})`,
    options,
    async (pair) => {
      const { sim, sourceLog } = pair;
      await pair.mirrorBatches(three());
      for (let step = 0; step < 25; step++) {
        await pair.write(
          sim.pick([0, 0, 1, 1000, 2 ** 33]),
          batchOf(["a", "x".repeat(sim.between(0, 9000))]),
        );
        if (sim.chance(15)) pair.trimSource(sourceLog.logEndOffset - sim.between(0, 4));
        const node = sim.pick(pair.nodes);
        if (sim.chance(20)) replicaOn(node)?.log.roll();
        await sim.sleep(sim.between(0, 150));
        if (!sim.chance(25)) continue;
        node.crash(sim.pick(["killed", "power lost"]));
        await node.start();
      }
      await pair.caughtUp();
      // A power failure can leave a log that ends in a gap, and therefore has no batch to compare.
      const { unverified: reason } = pair.topic;
      if (reason !== null) await pair.change({ kind: "verified", reason });
      pair.assertIdentical();
    },
  );
}
