import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import {
  mirrorReport,
  mirrorTopic,
  partitionReport,
  sourceReport,
} from "../../../tests/support/mirror/reports.ts";
import type { MirrorPartitionReport, MirrorReport } from "../../../protocol/mirror_report.ts";
import type { MirrorTopic } from "../../../config/mirror/model.ts";
import { CatchUp } from "./catch_up.ts";
import type { MirrorSnapshot } from "./snapshot.ts";
import { summarize } from "./summary.ts";

/** Returns a snapshot of one partition, taken one second after time 0. By default, it is caught up at offset 10. */
function snapshot(
  partition: Partial<MirrorPartitionReport> | null,
  fields: Partial<MirrorReport> = {},
  topic: Partial<MirrorTopic> = {},
): MirrorSnapshot {
  const report = mirrorReport(fields);
  const leader = partition && { ...partitionReport(partition), brokerId: 1, revision: 1 };
  return {
    requestedMs: 1_000,
    settings: null,
    topics: [{ ...mirrorTopic(topic), name: "t", leaders: [leader] }],
    brokers: [{ id: 1, report, problem: null, isUnsupported: false }],
    source: report.source ?? null,
  };
}

const PARTITIONS: readonly (Partial<MirrorPartitionReport> | null)[] = [
  null,
  ...[null, 9, 10, 11].flatMap((sourceEndOffset) =>
    [null, 500, 1_500, 60_000].flatMap((sourceAgeMs) =>
      [true, false].map((isCompared) => ({ sourceEndOffset, sourceAgeMs, isCompared }))
    )
  ),
];

Deno.test("mirror status: only a recent, compared and equal end has lag 0, and an unknown lag has a reason", () => {
  const statusOf = (each: typeof PARTITIONS[number]) => summarize(snapshot(each)).topics[0];
  assertEquals(
    PARTITIONS.filter((each) => statusOf(each).lag === 0),
    [500, 1_500].map((sourceAgeMs) => ({ sourceEndOffset: 10, sourceAgeMs, isCompared: true })),
  );
  for (const { lag, reason } of PARTITIONS.map(statusOf)) {
    assertEquals(lag === null, reason !== null);
  }
  assertEquals(statusOf({ problem: "connection refused" }).lag, null);
});

Deno.test("mirror status --wait: requires a complete listing and an end that were read after it started", () => {
  const isDone = (each: MirrorSnapshot): boolean => new CatchUp(0).pendingReason(each) === null;
  assertEquals(PARTITIONS.filter((each) => isDone(snapshot(each))), [
    { sourceEndOffset: 10, sourceAgeMs: 500, isCompared: true },
  ]);
  const incomplete = [
    { listingAgeMs: null },
    { listingAgeMs: 1_500 },
    { missing: [{ topic: "u", durationMs: 0 }] },
    { localPartitions: 2 },
  ].map(sourceReport);
  for (const source of [undefined, ...incomplete]) {
    assert(!isDone(snapshot({}, { source })), JSON.stringify(source));
  }
  assert(!isDone(snapshot({}, {}, { state: "sealed" })));
});

Deno.test("mirror status --wait: returns although the source keeps growing, unless the topic was recreated", () => {
  const catchUp = new CatchUp(0);
  const later = { highWatermark: 20, sourceEndOffset: 30 };
  assertMatch(catchUp.pendingReason(snapshot({ sourceEndOffset: 20 }))!, /0 of 1/);
  assertEquals(catchUp.pendingReason(snapshot(later)), null);
  assertMatch(catchUp.pendingReason(snapshot(later, {}, { revision: 2 }))!, /0 of 1/);
});

Deno.test("mirror status: reports the ETA, skipped groups and offsets, and the controller's problems", () => {
  const status = summarize(snapshot({ sourceEndOffset: 110 }, {
    offsetsPerSecond: 20,
    groups: { copiedAt: {}, skipped: ["g"], problem: null },
    controllerProblems: [{ resource: "u", message: "name in use" }],
  }, { skipped: "offsets 3 to 5", unverified: "missed tombstones" }));
  assertEquals([status.etaSeconds, status.skippedGroups, status.problems], [5, ["g"], [
    "u: name in use",
  ]]);
  assertMatch(status.topics[0].reason!, /missed tombstones.*offsets 3 to 5/);
  assertEquals(summarize(snapshot({ sourceEndOffset: 110 })).etaSeconds, null);
});
