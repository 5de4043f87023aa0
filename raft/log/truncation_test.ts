import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { encodeBytes } from "../../protocol/codec/codec.ts";
import { KRaftVersionRecord } from "../../protocol/control_records/kraft_version.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { truncationOffset } from "../consensus/log_divergence.ts";
import { VoterHistory } from "./voter_history.ts";
import { leaderChangeBatch } from "./control_batch.ts";
import { CHECKPOINT_FILE } from "./replica_checkpoint.ts";
import { openRaftLog } from "../repair/open_log.ts";
import type { RaftLog } from "./raft_log.ts";
import { METADATA_DIRECTORY, voterOptions } from "../testing/test_voter.ts";

/** Returns a log with two single-record batches per epoch. */
function logOf(files: MemoryFiles, ...epochs: number[]): RaftLog {
  const log = openRaftLog(voterOptions(files, new ManualClock()));
  for (const leaderEpoch of epochs) append(log, leaderEpoch);
  return log;
}

function append(log: RaftLog, leaderEpoch: number): void {
  log.append(
    leaderChangeBatch(1, [1], { baseOffset: log.endOffset, leaderEpoch, timestamp: 0 }, [1]),
  );
  const record = { value: new TextEncoder().encode("a"), timestamp: 0 };
  log.append(buildBatch([record], { baseOffset: log.endOffset, leaderEpoch }));
}

Deno.test("metadata log: an epoch ends at the start offset of the next", () => {
  const log = logOf(new MemoryFiles(), 1, 3, 4);
  const ends = [0, 1, 2, 3, 4, 9].map((epoch) => log.endOffsetForEpoch(epoch));
  assertEquals(ends.map(({ epoch, endOffset }) => [epoch, endOffset]), [
    [0, 0],
    [1, 2],
    [1, 2],
    [3, 4],
    [4, 6],
    [4, 6],
  ]);
  log.abandon();
});

Deno.test("metadata log: a follower truncates only between its batches, and ends with the leader's prefix", () => {
  const record = { value: new Uint8Array(1), timestamp: 0 };
  const logWith = (batches: readonly (readonly [epoch: number, records: number])[]): RaftLog => {
    const log = logOf(new MemoryFiles());
    for (const [leaderEpoch, records] of batches) {
      log.append(
        buildBatch(Array(records).fill(record), { baseOffset: log.endOffset, leaderEpoch }),
      );
    }
    return log;
  };
  for (const seed of seeds(200)) {
    const random = new SeededRandom(seed);
    const size = () => 1 + random.below(4);
    const shared = [[1, size()], [2, size()]] as const;
    // After the shared batches, each epoch has reached only one of the two logs.
    const later = Map.groupBy([2, 3, 4, 5, 6, 7], () => random.below(2));
    const [own, other] = [0, 1].map((side) =>
      (later.get(side) ?? []).map((epoch) => [epoch, size()] as const)
    );
    const leader = logWith([...shared, ...other]);
    let batches = [...shared, ...own];
    while (batches.length > shared.length) {
      const follower = logWith(batches);
      const offset = truncationOffset(follower, leader.endOffsetForEpoch(follower.lastEpoch));
      const kept = follower.undeliveredBatches.findIndex(({ baseOffset }) => baseOffset === offset);
      follower.abandon();
      assert(kept >= shared.length, `seed ${seed}: offset ${offset} starts no diverging batch`);
      batches = batches.slice(0, kept);
    }
    leader.abandon();
  }
});

Deno.test("metadata log: truncated records stay deleted after a power failure", async () => {
  for (const seed of seeds(10)) {
    const files = new MemoryFiles();
    const log = logOf(files, 1, 2);
    await log.sync();
    await log.truncate(3);
    assertEquals([log.endOffset, log.lastEpoch], [3, 2]);
    await log.truncate(2);
    assertEquals([log.endOffset, log.lastEpoch], [2, 1]);
    const again = logOf(files.afterPowerLoss(new SeededRandom(seed)));
    assertEquals([again.endOffset, again.lastEpoch], [2, 1]);
    append(again, 5);
    assertEquals(again.endOffsetForEpoch(4), { epoch: 1, endOffset: 2 });
    log.abandon();
    again.abandon();
  }
});

Deno.test("metadata log: committed records cannot be truncated", async () => {
  const log = logOf(new MemoryFiles(), 1);
  log.raiseHighWatermark(2);
  await assertRejects(() => log.truncate(1), RangeError, "below the current high watermark 2");
  assertEquals(log.endOffset, 2);
  log.abandon();
});

Deno.test("voter history: truncation reverts the changes in the truncated records", () => {
  const history = new VoterHistory();
  const level = (kRaftVersion: number) => encodeBytes(KRaftVersionRecord, 0, { kRaftVersion });
  history.applyControlRecord(4, ControlType.KRAFT_VERSION, level(1));
  history.applyControlRecord(9, ControlType.KRAFT_VERSION, level(2));
  assertEquals(history.endOffset, 10);
  history.truncate(10);
  assertEquals(history.latest.kraftVersion, 2);
  history.truncate(9);
  assertEquals([history.endOffset, history.latest.kraftVersion], [5, 1]);
  history.truncate(0);
  assertEquals([history.endOffset, history.latest.kraftVersion], [0, 0]);
});

Deno.test("metadata log: recovery truncates at a page lost in a power failure", async () => {
  const files = new MemoryFiles();
  const log = logOf(files, 1);
  await log.sync();
  const checkpoint = files.readFile(`/data/${CHECKPOINT_FILE}`);
  const record = { value: new TextEncoder().encode("x".repeat(20_000)), timestamp: 0 };
  log.append(buildBatch([record], { baseOffset: 2, leaderEpoch: 1 }));
  append(log, 1);
  await log.sync();
  log.abandon();
  const path = `${METADATA_DIRECTORY}/00000000000000000000.log`;
  const bytes = files.readFile(path);
  bytes.fill(0, 4096, 8192);
  files.put(path, bytes);
  files.put(`/data/${CHECKPOINT_FILE}`, checkpoint);
  const again = logOf(files, 2);
  assertEquals([
    again.endOffset,
    again.endOffsetForEpoch(1).endOffset,
    again.endOffsetForEpoch(2).endOffset,
  ], [4, 2, 4]);
  await again.sync();
  again.abandon();
  const third = logOf(files);
  assertEquals([third.endOffset, [...third.batches()].length], [4, 4]);
  third.abandon();
});
