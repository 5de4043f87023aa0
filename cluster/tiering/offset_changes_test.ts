import { GROUP_METADATA_TOPIC } from "../../config/internal_topics.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { groupRecords } from "../../protocol/group_records/mod.ts";
import { type BatchOptions, buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { batchOfSize, textRecord } from "../../storage/testing/batches.ts";
import { TestLog } from "../../storage/testing/test_log.ts";
import { TieredReplica } from "../testing/tiered_replica.ts";
import { HOUR_MS, TieringNode } from "../testing/tiering_node.ts";
import { OffsetChanges } from "./offset_changes.ts";

const DAY_MS = 24 * HOUR_MS;
const SCAN_BYTES_MAX = 2 * 1024 * 1024;

function commit({ partition = 0, offset = 1, timestamp = 0, metadata = "" } = {}): RecordInput {
  const key = { group: "g", topic: "t", partition };
  const value = { offset, metadata, commitTimestamp: timestamp };
  return { ...groupRecords.encode(groupRecords.record("OffsetCommit", key, value, 3)), timestamp };
}

function setUp() {
  const changes = new OffsetChanges(new TieringNode().context);
  const isChange = (records: RecordInput[], options?: BatchOptions) => {
    const baseOffset = changes.scannedEnd;
    runToCompletion(changes.scan(buildBatch(records, { baseOffset, ...options })));
    assertEquals(changes.scannedEnd, baseOffset + records.length);
    return changes.changedEnd === changes.scannedEnd;
  };
  return { changes, isChange };
}

Deno.test("OffsetChanges: every record is a change, except a commit that is repeated within a day", () => {
  const { isChange } = setUp();
  const transaction = { transactional: true, producerId: 1, producerEpoch: 0, baseSequence: 0 };
  const steps: [name: string, RecordInput[], isChange: boolean, BatchOptions?][] = [
    ["first", [commit()], true],
    ["repeated", [commit({ timestamp: DAY_MS - 1 })], false],
    ["renewed", [commit({ timestamp: DAY_MS })], true],
    ["other partition", [commit({ partition: 1 }), commit()], true],
    ["other offset", [commit({ offset: 2 })], true],
    ["earlier offset", [commit()], true],
    ["deleted", [{ ...commit(), value: null }], true],
    ["after the deletion", [commit()], true],
    ["no key", [textRecord("a")], true],
    ["unknown type", [textRecord("a", 0, "zz")], true],
    ["still repeated", [commit()], false],
    ["transactional", [commit()], true, transaction],
    ["after the transaction", [commit()], true],
  ];
  for (const [name, records, expected, options] of steps) {
    assertEquals(isChange(records, options), expected, name);
  }
});

Deno.test("OffsetChanges: caches a megabyte of commits, not counting replaced ones", () => {
  for (const [field, overflows] of [["offset", false], ["partition", true]] as const) {
    const { isChange } = setUp();
    const metadata = "m".repeat(32_000);
    const commits = Array.from({ length: 33 }, (_, i) => commit({ [field]: i, metadata }));
    isChange(commits);
    assertEquals(isChange(commits.slice(-1)), overflows);
  }
});

Deno.test("OffsetChanges: does not scan past a corrupt batch", () => {
  const { changes } = setUp();
  const bytes = buildBatch([commit()]);
  bytes[bytes.length - 2] ^= 1;
  runToCompletion(changes.scan(bytes));
  assertEquals(changes.scannedEnd, 0);
});

Deno.test("OffsetChanges: continues within the log, and counts what one read cannot cover as changed", () => {
  const { changes } = setUp();
  const test = new TestLog({ maxMessageBytes: SCAN_BYTES_MAX });
  const append = (size: number) =>
    test.log.raiseHighWatermark(test.appendBatch(batchOfSize(size)).lastOffset + 1);
  const readFrom = (scannedEnd: number) => {
    changes.skipTo(scannedEnd);
    return [changes.read(test.log, 1).length, changes.changedEnd];
  };
  [100, 100, 100].forEach(append);
  assertEquals([0, 2, 3, 4].map(readFrom), [[200, 1], [100, 2], [0, 3], [200, 1]]);
  test.log.roll();
  append(100);
  assertEquals(readFrom(2), [0, 4]);
  append(SCAN_BYTES_MAX);
  assertEquals([3, 4].map(readFrom), [[0, 5], [SCAN_BYTES_MAX, 4]]);
});

Deno.test("OffsetChanges: a repeated commit is uploaded only with the next change", async () => {
  const replica = await TieredReplica.leading("", { topic: GROUP_METADATA_TOPIC });
  for (const [offset, endOffset] of [[1, 1], [1, 1], [2, 3]]) {
    replica.partition.append(buildBatch([commit({ offset })]), "coordinator", 1);
    await replica.tick();
    assertEquals(replica.manifest.endOffset, endOffset);
  }
});
