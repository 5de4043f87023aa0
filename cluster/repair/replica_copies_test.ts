import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import type { Copy } from "../../storage/integrity/repair_segment.ts";
import { wordOf } from "../../storage/testing/log_layout.ts";
import { type Peers, type RepairSetup, TestRepairs } from "../testing/test_repairs.ts";
import { ReplicaCopies } from "./replica_copies.ts";

type Setup = RepairSetup & { readonly local?: string };

const COMPACTED = { config: { compact: true } };
const OUT_OF_SYNC = { image: { isr: [1] } };

function open(peers: Peers, setup: Setup = {}) {
  const test = new TestRepairs(setup.local ?? "0-7", peers, setup);
  return { test, copies: new ReplicaCopies(test.partition, 1, test.brokers) };
}

function describe({ batches, nextOffset, isLost }: Copy): string {
  const found = batches && `[${[...batchesOf(batches)].map(wordOf).join(" ")}]`;
  return `${isLost ? "lost" : found ?? "unknown"} to ${nextOffset}`;
}

/** Each case fetches offsets 2 to 4. */
async function assertCopies(
  cases: [Peers, expected: string, Setup?][],
  method: "fetch" | "fetchConsistent" = "fetch",
): Promise<void> {
  for (const [peers, expected, setup] of cases) {
    const copy = await open(peers, setup).copies[method](2, 5);
    assertEquals(describe(copy), expected, JSON.stringify([peers, setup]));
  }
}

Deno.test("ReplicaCopies: requests the ISR first, and stops at the first complete copy", async () => {
  const { test, copies } = open(["2-4", "2-4"], { image: { isr: [1, 3] } });
  const { batches } = await copies.fetch(2, 5);
  assertEquals([test.requests, copies.bytes], [[3], batches!.length]);
});

Deno.test("ReplicaCopies: records why a replica has failed, and does not retry it", async () => {
  const { test, copies } = open([null, { layout: "2", errorCode: ErrorCode.KAFKA_STORAGE_ERROR }]);
  for (const offset of [2, 3]) {
    assertEquals(describe(await copies.fetch(offset, 5)), "unknown to 5");
  }
  assertEquals([test.requests, [...copies.failures.keys()]], [[2, 3], [2, 3]]);
  assertEquals(copies.failures.get(2), "unreachable");
});

Deno.test("ReplicaCopies: returns only valid batches that are entirely within the range", () =>
  assertCopies([
    [["1 2 3-4 5"], "[2 3-4] to 5"],
    [["2 3? 4"], "[2] to 3"],
    [["2 3 4-5"], "[2 3] to 4"],
    [["2-5", "1-2 3"], "lost to 5"],
    [["2 7", ""], "[2] to 5"],
  ]));

Deno.test("ReplicaCopies: records are lost only as far as every replica reports that it lacks them", () =>
  assertCopies([
    [["2-3? 4", "2? 3 4"], "lost to 3"],
    [["2? 3 4", "2-3? 4"], "lost to 3"],
    [["2-7?", "0-1"], "lost to 5"],
    [["2? 3 4", null], "unknown to 3"],
    [["2? 3 4", "2 3 4"], "[2 3 4] to 5"],
    [[], "lost to 5", { image: { replicas: [1], isr: [1] } }],
  ]));

Deno.test("ReplicaCopies: does not fetch records below the log start offset", () =>
  assertCopies([
    [[], "[] to 5", { logStartOffset: 5 }],
    [["2-3? 4", ""], "[4] to 5", { logStartOffset: 4 }],
  ]));

Deno.test("ReplicaCopies: a batch must have a local leader epoch, or be committed on an ISR member", () => {
  const layout = "2@1 3@1 4@1";
  return assertCopies([
    [[layout, ""], "[2@1 3@1 4@1] to 5"],
    [[{ layout, highWatermark: 4 }, ""], "[2@1 3@1] to 4"],
    [[layout, ""], "[2@1] to 3", { highWatermark: 3 }],
    [[layout, ""], "lost to 5", OUT_OF_SYNC],
    [[layout, ""], "[2@1 3@1] to 4", { ...OUT_OF_SYNC, local: "0-3@1 4-7@2" }],
    [[layout, ""], "[2@1 3@1 4@1] to 5", { ...OUT_OF_SYNC, local: "0-1 5@1" }],
  ]);
});

Deno.test("ReplicaCopies: the end of another log is a gap only if it is committed on an ISR member", () => {
  const endingAt = (highWatermark: number) => [{ layout: "0", highWatermark }, ""];
  return assertCopies([
    [endingAt(2), "lost to 5"],
    [endingAt(3), "[] to 3"],
    [endingAt(8), "[] to 5"],
    [endingAt(8), "lost to 5", OUT_OF_SYNC],
  ]);
});

Deno.test("ReplicaCopies: combines the fullest batches, and accepts only gaps that no replica may fill", () =>
  assertCopies([
    [["3 5", "2 4"], "[2 3 4] to 5"],
    [["2-4x1", "2-4x2"], "[2-4x2] to 5", COMPACTED],
    [["2-4x2", "2-4x1"], "[2-4x2] to 5", COMPACTED],
    [["3 4", "2-3? 4"], "[3] to 4"],
    [["2-4x2", "2? 3"], "[2-4x2] to 5", COMPACTED],
    [["2 4", null], "unknown to 5"],
    [["2 4", null], "[2 4] to 5", COMPACTED],
    [[null, null], "unknown to 5", COMPACTED],
  ]));

Deno.test("ReplicaCopies: a gap is an accepted loss only if the local log had those records", async () => {
  const cases: [Peers, Setup, acceptedLossAt: number | null][] = [
    [["4", "4"], {}, 2],
    [["3 4", "2 4"], {}, null],
    [["4", "4"], COMPACTED, null],
    [["4", "4"], { logStartOffset: 3 }, 3],
    [["4", "4"], { logStartOffset: 4 }, null],
    [["4", "4"], { local: "0 4-7" }, null],
  ];
  for (const [peers, setup, acceptedLossAt] of cases) {
    const { copies } = open(peers, setup);
    await copies.fetch(2, 5);
    assertEquals(copies.acceptedLossAt, acceptedLossAt, JSON.stringify(setup));
  }
});

Deno.test("ReplicaCopies: a consistent copy uses a corrupt or lagging replica only as a last resort", async () => {
  const underRepair = { layout: "2-4", logStartOffset: -1 };
  const setup = { ...COMPACTED, image: { isr: [1, 3] } };
  await assertCopies([
    [[underRepair, "4"], "[4] to 5", COMPACTED],
    [[underRepair, null], "unknown to 5", COMPACTED],
    [[underRepair, "2-4?"], "[2-4] to 5", COMPACTED],
    [["2-4 5-6", "4"], "[4] to 5", setup],
    [["2-4 5-7", "4"], "[2-4] to 5", setup],
  ], "fetchConsistent");
  await assertCopies([[[underRepair, "4"], "[2-4] to 5", COMPACTED]]);
});

Deno.test("ReplicaCopies: makes progress even if a replica's resume offset does not", () =>
  assertCopies([[[{ layout: "", lastStableOffset: 2 }, ""], "lost to 5"]]));
