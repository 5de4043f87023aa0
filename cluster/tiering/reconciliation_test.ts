import { GROUP_METADATA_TOPIC } from "../../config/internal_topics.ts";
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { EVICTED_MARKER, UNVERIFIED_MARKER } from "../../storage/log/remote_markers.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import { TEST_TIME_MS } from "../../storage/testing/batches.ts";
import type { Succession } from "../image/incarnation.ts";
import {
  keepingLocally,
  type ReplicaOptions,
  tiered,
  TieredReplica,
  UNCLEAN,
} from "../testing/tiered_replica.ts";
import { elected, HOUR_MS, INTERVAL_MS, request, succeeded } from "../testing/tiering_node.ts";

const EPOCH = 5;
const DIVERGED = ["read-only", "tiering: diverged"];
const COMPACTED = { config: { compact: true } };
const COORDINATOR = {
  topic: GROUP_METADATA_TOPIC,
  config: { compact: true, ...tiered({ isBackup: true }) },
};

interface Situation extends ReplicaOptions {
  readonly isUnverified?: boolean;
  readonly succession?: Succession;
  /** The log start offset of the earlier leader. */
  readonly storedStart?: number;
}

/** One replica uploads `stored`. Returns it and another one with `local`, which is not yet elected. */
async function replicas(stored: string, local: string, situation: Situation = {}) {
  const { isUnverified = false, succession, storedStart, hasCrashed } = situation;
  const peer = await TieredReplica.leading(stored, situation);
  if (storedStart !== undefined) {
    peer.log.raiseLogStart(storedStart);
    await peer.tick();
  }
  const image = succession ? succeeded(peer.image, succession) : elected(peer.image, "second");
  const replica = new TieredReplica(local, { ...situation, peer, image });
  replica.log.setMarker(UNVERIFIED_MARKER, isUnverified);
  if (!hasCrashed) {
    replica.clock.advance(HOUR_MS); // The earlier leader's heartbeat expires.
    await replica.context.claim.require();
  }
  return { peer, replica };
}

type Outcome = Parameters<TieredReplica["expect"]>;
type Case = [stored: string, local: string, Outcome, uploads: number, Situation?];

function testElections(rule: string, common: Situation, cases: readonly Case[]): void {
  for (const [stored, local, outcome, uploads, situation] of cases) {
    const details = [`store "${stored}"`, `log "${local}"`, ...Object.keys(situation ?? {})];
    Deno.test(`Reconciliation: ${rule} (${details.join(", ")})`, async () => {
      const { replica } = await replicas(stored, local, { ...common, ...situation });
      await replica.lead(EPOCH);
      replica.expect(...outcome);
      assertEquals(replica.counts.copyRequests, uploads);
      assertEquals(replica.log.hasMarker(UNVERIFIED_MARKER), outcome.includes("held"));
    });
  }
}

testElections("a leader continues the store, and loses no record of either", {}, [
  ["a", "a1b", ["ab", "ab"], 1],
  ["ab", "a", ["--", "ab"], 0],
  ["ab", "a", ["ab", "ab"], 0, COMPACTED],
  ["ab", "ab", [".b", ".b"], 0, { storedStart: 1 }],
  ["ab", "x", ["x", "ab", ...DIVERGED], 0],
  ["a", "1x", ["x", "a", ...DIVERGED], 0],
  ["ab", "1x", ["x", "x"], 1, { storedStart: 2 }],
  ["a", "1a", ["a", "a"], 0, COMPACTED],
  ["9a", "a", ["a", "a", "read-only", "tiering: conflict"], 0],
]);

testElections("the store overrides an unverified log", { isUnverified: true }, [
  ["a", "ab", ["ab", "ab"], 1],
  ["ab", "x", ["--", "ab"], 0],
  ["a", "1xy", ["-", "a"], 0],
]);

testElections("a coordinator's log replaces a backup that differs", COORDINATOR, [
  ["a", "a", ["a", "a"], 0],
  ["a", "1x", ["x", "x"], 1],
  ["ab", "a", ["ab", "ab"], 0],
  ["a", "1ab", ["ab", "ab"], 1, { isUnverified: true }],
  ["ab", "ab", ["..", ".."], 0, { storedStart: 2 }],
]);

testElections("a quorum recovery discards no stored record", { succession: "recovery" }, [
  ["a", "a", ["a", "a"], 0],
  ["a", "x", ["x", "a", ...DIVERGED], 0],
  ["a5b", "a", ["--", "ab"], 0],
  ["a6b", "a", ["a", "ab", ...DIVERGED], 0],
  ["ab", "x", ["--", "ab"], 0, { isUnverified: true }],
  ["6a", "", ["", "a", "held", "tiering: diverged"], 0, { isUnverified: true, ...COORDINATOR }],
]);

testElections("a takeover keeps only the common records", { succession: "takeover" }, [
  ["abc", "ax", ["ax", "ax"], 1],
  ["ab", "a", ["a", "a"], 0],
  ["a1b", "a2b", ["ab", "ab"], 1],
  ["ab", "ab", ["ab", "ab"], 2, { storedStart: 1 }],
  ["a", "a", ["a", "a"], 1, COMPACTED],
  ["a", "", ["-", "a"], 0, { isUnverified: true }],
  ["a6b", "", ["-", "a"], 0, { isUnverified: true }],
]);

Deno.test("Reconciliation: a leader fences its predecessor before it serves only if it may lack records", async () => {
  const cases: [local: string, Situation, writerEpoch: number, holdChanges: number][] = [
    ["a", {}, 0, 0],
    ["a", { isUnverified: true }, EPOCH, 1],
    ["a", { succession: "recovery" }, EPOCH, 0],
    ["", {}, EPOCH, 2],
    ["", { isUnverified: true }, EPOCH, 1],
  ];
  for (const [local, situation, ...expected] of cases) {
    const { replica } = await replicas("a", local, situation);
    await replica.lead(EPOCH);
    assertEquals([replica.manifest.writer.leaderEpoch, replica.holdChanges], expected);
    assertEquals([replica.log.highWatermark, replica.partition.localResult(1)], [
      1,
      ErrorCode.NONE,
    ]);
  }
});

Deno.test("Reconciliation: a failed rebuild keeps the leader held and unverified until its retry", async () => {
  const { replica, replica: { counts, log } } = await replicas("a1b", "");
  replica.store.once(request("GET", ".data"), { failBefore: "unavailable" });
  await replica.lead(EPOCH);
  replica.expect("", "ab", "held", "tiering: unavailable");
  assert(log.hasMarker(UNVERIFIED_MARKER));
  await replica.tick(INTERVAL_MS);
  replica.expect("--", "ab");
  assertEquals([counts.buildAuxStateRequests, counts.buildAuxStateErrors], [2, 1]);
  assertEquals(log.leaderEpochs.all.map(({ epoch }) => epoch), [0, 1, EPOCH]);
});

Deno.test("Reconciliation: a log is not replaced after it has accepted a record or lost its leadership", async () => {
  const cases: [Situation, (replica: TieredReplica) => unknown, Outcome][] = [
    [{}, (replica) => replica.produce("x"), ["ax", "ab", ...DIVERGED]],
    [{}, (replica) => replica.follow(EPOCH + 1), ["a", "ab"]],
    [{ isUnverified: true }, (replica) => replica.follow(EPOCH + 1), ["a", "ab"]],
  ];
  for (const [situation, change, outcome] of cases) {
    const { replica } = await replicas("ab", "a", situation);
    const download = replica.store.hold(request("GET", ".data"));
    await replica.lead(EPOCH);
    await change(replica);
    download.release();
    await replica.settle();
    replica.expect(...outcome);
  }
});

Deno.test("Reconciliation: only an unclean leader completes a transaction whose records are stored", async () => {
  for (const [election, local] of [[{}, "a"], [UNCLEAN, "a!"]] as const) {
    const config = tiered({ lagMs: HOUR_MS });
    const peer = new TieredReplica("", { config });
    const replica = new TieredReplica("", { peer, config });
    for (const each of [peer, replica]) each.beginTransaction(7, "a");
    const marker = { committed: true, coordinatorEpoch: 0, timestamp: TEST_TIME_MS };
    peer.log.appendAsLeader(endTxnMarkerBatch(marker, 7, 0), 0, "coordinator");
    await peer.lead(0);
    await replica.lead(1, election);
    replica.expect(local, "a");
    assertEquals(replica.log.highWatermark, local.length);
  }
});

Deno.test("Reconciliation: a store that lacks evicted records is rejected, unless they were deleted", async () => {
  const deletions = [
    ({ log }: TieredReplica) => log.raiseLogStart(1),
    // This remains of a deletion if a crash loses the log start offset.
    ({ log }: TieredReplica) => log.setMarker(EVICTED_MARKER, false),
  ];
  for (const deleteEvicted of deletions) {
    const replica = await TieredReplica.leading("ab", { config: keepingLocally(1) });
    replica.store.objects.delete(replica.prefix + MANIFEST_NAME);
    await replica.lead(1);
    replica.expect("-b", "", "tiering: missing");
    deleteEvicted(replica);
    await replica.tick(INTERVAL_MS);
    replica.expect(".b", ".b");
    assertEquals(replica.objectKeys.length, 3, "the objects of the lost manifest are retained");
  }
});

Deno.test("Reconciliation: the stored log start offset applies as far as the high watermark allows", async () => {
  for (const hasCrashed of [false, true]) {
    const { replica } = await replicas("abc", "a", { storedStart: 2, hasCrashed });
    replica.replicate("bc", false);
    await replica.lead(EPOCH, { isr: [1, 2] });
    replica.expect(".bc", "..c");
    await replica.endWait();
    await replica.lead(EPOCH);
    await replica.tick();
    replica.expect("..c", "..c");
  }
});

Deno.test("Reconciliation: evicted records that another cluster has replaced are never served", async () => {
  const config = keepingLocally(0);
  const { peer, replica } = await replicas("ab", "ax", { succession: "takeover", config });
  await replica.lead(EPOCH);
  assertEquals(await replica.read(1), "x");
  assertEquals(replica.logger.lines.map(({ fields }) => fields), [{ log: "t-0", from: 1, to: 2 }]);
  await peer.lead(1);
  peer.expect("--", "ax", ...DIVERGED);
  await assertRejects(() => peer.read(1), KafkaError, "Another cluster");
  peer.image = succeeded(peer.image, "takeover", 2);
  await peer.settle(2 * HOUR_MS);
  assert(peer.conditions.includes("tiering: missing"));
  await assertRejects(() => peer.read(1), KafkaError, "Another cluster");
  assertEquals(await peer.read(0), "a");
});

Deno.test("Reconciliation: a takeover keeps evicted records that the other cluster has partly deleted", async () => {
  const { peer, replica } = await replicas("ab", "ab", { config: keepingLocally(0) });
  replica.log.raiseLogStart(1);
  await replica.lead(1);
  peer.image = succeeded(peer.image, "takeover");
  await peer.settle(2 * HOUR_MS);
  await peer.lead(EPOCH);
  peer.expect(".-", ".b");
  assertEquals(peer.logger.lines, []);
});

const WHILE_WAITING: [rule: string, local: string, Situation, during: Outcome, after: Outcome][] = [
  ["a complete log serves", "ab", {}, ["ab", "ab"], ["ab", "ab"]],
  ["a shorter log is held", "a", {}, ["a", "ab", "held"], ["--", "ab"]],
  [
    "a different log is read-only",
    "1xy",
    { storedStart: 1 },
    ["xy", ".b", "read-only"],
    ["xy", ".b", ...DIVERGED],
  ],
  ["a takeover serves", "a", { succession: "takeover" }, ["a", "ab"], ["a", "a"]],
  ["a recovery is held", "a", { succession: "recovery" }, ["a", "ab", "held"], ["--", "ab"]],
  [
    "an earlier generation's start does not apply",
    "ab",
    { succession: "recovery", storedStart: 1 },
    ["ab", ".b"],
    [".b", ".b"],
  ],
];

for (const [rule, local, situation, during, after] of WHILE_WAITING) {
  Deno.test(`Reconciliation: while the claim waits for a heartbeat, ${rule}`, async () => {
    const { replica } = await replicas("ab", local, { ...situation, hasCrashed: true });
    await replica.lead(EPOCH);
    replica.expect(...during);
    await replica.endWait();
    replica.expect(...after);
  });
}

Deno.test("Reconciliation: a completed takeover does not exempt a shorter log from the hold", async () => {
  const { replica: peer } = await replicas("", "a", { succession: "takeover" });
  await peer.lead(1);
  const image = elected(peer.image, "third");
  const replica = new TieredReplica("", { peer, image, hasCrashed: true });
  await replica.lead(2);
  replica.expect("", "a", "held");
});

Deno.test("Reconciliation: a log that is no longer tiered is not held for the claim", async () => {
  const { replica } = await replicas("a", "", { hasCrashed: true });
  const election = replica.lead(EPOCH);
  replica.configure({ remote: null });
  await election;
  replica.expect("", "a");
});

Deno.test("Reconciliation: a hold for the claim outlasts an outage, and ends if another cluster owns the store", async () => {
  for (const [isUnverified, restriction] of [[false, "read-only"], [true, "held"]] as const) {
    const { peer, replica } = await replicas("a", "", { hasCrashed: true, isUnverified });
    await replica.lead(EPOCH);
    replica.store.isDown = true;
    await replica.endWait();
    replica.expect("", "a", "held", "tiering: unavailable");
    replica.store.isDown = false;
    peer.commit();
    await peer.context.claim.beat();
    await replica.settle(INTERVAL_MS);
    replica.expect("", "a", restriction, "tiering: diverged");
    const { holdChanges } = replica;
    await replica.settle(INTERVAL_MS);
    assertEquals(replica.holdChanges, holdChanges);
    replica.configure({ remote: null });
    replica.produce("x");
  }
});

Deno.test("Reconciliation: a corrupt chunk does not prevent the rebuild of an unverified log", async () => {
  const { replica } = await replicas("ab", "a", { isUnverified: true });
  replica.store.objects.get(replica.objectKeys[0])!.bytes[0] ^= 1;
  await replica.lead(EPOCH);
  assertEquals([replica.log.logEndOffset, replica.conditions], [2, []]);
});

Deno.test("Reconciliation: a coordinator's log does not replace the only copy of its evicted records", async () => {
  const { replica } = await replicas("ab", "a1x", { topic: GROUP_METADATA_TOPIC });
  replica.log.evictBefore(1);
  await replica.lead(EPOCH);
  replica.expect("-x", "ab", ...DIVERGED);
});

Deno.test("Reconciliation: a cluster serves its own records after a takeover and a further succession", async () => {
  const config = keepingLocally(0);
  const { replica } = await replicas("ab", "ax", { succession: "takeover", config });
  await replica.lead(EPOCH);
  replica.expect("--", "ax");
  const { image } = replica;
  for (const succession of ["recovery", "takeover"] as const) {
    replica.image = succeeded(image, succession, 2);
    assertEquals(await replica.read(1), "x");
  }
});
