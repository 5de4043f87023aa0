/** Cursors save work for consumers without a session, and never change a response. */
import { Partition } from "../../cluster/replicas/partition.ts";
import { Watchable } from "../../cluster/replicas/partition_watchers.ts";
import { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import { assert, assertEquals, AssertionError, assertRejects } from "../../lib/testing/assert.ts";
import { type Patch, patchAccessor, patchMethod, replace } from "../../lib/testing/patches.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { LogOffsets } from "../../storage/log/log_offsets.ts";
import { LogManager } from "../../storage/manager/log_manager.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import {
  decodeFetched,
  encodeFetch,
  FetchConnection,
} from "../../tests/support/replication/fetch_connection.ts";
import {
  type Change,
  FetchScenario,
  VERSIONS,
  WAIT_MS,
} from "../../tests/support/replication/fetch_scenario.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";
import { ConnectionCursors, CursorBudget } from "./connection_cursors.ts";
import { Cursors } from "./cursors.ts";
import { FetchPartition } from "./fetch_partition.ts";

const STEPS = 150;
const FULL_BUDGET = new CursorBudget().remaining;
const DIFFERENCE = "cursors changed the response";

function assertSameOutcome({ connections, version }: FetchScenario, where: string): void {
  if (String(connections[0].outcome) === String(connections[1].outcome)) return;
  const [actual, expected] = connections.map(({ outcome }) =>
    typeof outcome === "string" ? outcome : decodeFetched(outcome, version)
  );
  assertEquals(actual, expected, `${DIFFERENCE}: ${where}`);
  throw new AssertionError(`${DIFFERENCE} in its encoding: ${where}`);
}

function* featuresOf({ connections: [{ outcome }], version }: FetchScenario): Generator<unknown> {
  if (typeof outcome === "string") return yield outcome;
  const { responses, throttleTimeMs } = decodeFetched(outcome, version);
  if (throttleTimeMs > 0) yield "throttled";
  for (const entry of responses.flatMap(({ partitions }) => partitions)) {
    yield entry.errorCode;
    if (entry.records?.byteLength) yield "records";
    if (entry.abortedTransactions?.length) yield "aborted";
    if (entry.divergingEpoch.epoch >= 0) yield "diverged";
  }
}

/** Sends each request with and without cursors, and adds the features of the responses to `seen`. */
async function compare(seed: number, kinds?: Change[], seen = new Set<unknown>()): Promise<void> {
  const cluster = await new ReplicaCluster({ nodes: [1, 2] }).startAll();
  const scenario = new FetchScenario(cluster, new SeededRandom(seed));
  const { connections, node } = scenario;
  await cluster.runUntilIdle();
  for (let step = 0; step < STEPS; step++) {
    const where = `CURSORS_SEED=${seed}, step ${step}`;
    for (const each of connections) if (each.client.isDisconnected) each.connect();
    const request = scenario.request();
    const sent = Promise.all(connections.map((each) => each.send(request)));
    for (let changes = 0; changes < 3; changes++) {
      if (changes > 0) await scenario.change(kinds);
      await cluster.runUntilIdle();
      assertSameOutcome(scenario, where);
    }
    cluster.clock.advance(WAIT_MS);
    await cluster.runUntilIdle();
    assertSameOutcome(scenario, where);
    await sent;
    assertEquals(connections[0].metrics, connections[1].metrics, where);
    assertEquals(connections[1].client.fetchCursors, null);
    for (const feature of featuresOf(scenario)) seen.add(feature);
  }
  for (const { client } of connections) client.markDisconnected();
  const { remaining } = node.services.waitingFetches.cursorBudget;
  assertEquals(remaining + scenario.takenBudget, FULL_BUDGET);
  for (const replica of node.replicas.openPartitions) {
    // The sessions of followers still watch the other partitions.
    if (replica.replicaCount === 1) assertEquals(replica["watchers"]?.size ?? 0, 0);
  }
  if (node.replicas.repairs["counts"].repaired > 0) seen.add("repaired");
}

Deno.test("cursors: generated fetches get the same bytes at the same time as without cursors", async () => {
  const seen = new Set<unknown>();
  let skipping = 0;
  using patches = new DisposableStack();
  patches.defer(
    patchMethod(ConnectionCursors, "skipIdle", (skipIdle) =>
      function () {
        const active = skipIdle.call(this);
        if (this.hasIdle) {
          skipping++;
          seen.add(`v${this.version}`);
        }
        return active;
      })(),
  );
  const seeds = seedsOf("CURSORS", 10);
  for (const seed of seeds) await compare(seed, undefined, seen);
  assert(skipping > seeds.length * STEPS / 3, `only ${skipping} fetches skipped a partition`);
  if (seeds.length < 10) return;
  const expected = [
    ...["records", "aborted", "diverged", "throttled", "closed", "repaired"],
    ErrorCode.OFFSET_OUT_OF_RANGE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.FENCED_LEADER_EPOCH,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ];
  for (let version = VERSIONS.min; version <= VERSIONS.max; version++) expected.push(`v${version}`);
  assertEquals(expected.filter((each) => !seen.has(each)), []);
});

/** Drops the notifications that a method sends. */
function withoutNotifications({ prototype }: { prototype: object }, name: string): Patch {
  const method = Reflect.get(prototype, name);
  function value(this: object, ...args: unknown[]) {
    using patches = new DisposableStack();
    patches.defer(patchMethod(Watchable, "notify", () => () => {})());
    patches.defer(patchMethod(Watchable, "notifySoon", () => () => {})());
    return method.apply(this, args);
  }
  return () => replace(prototype, name, { value });
}

/** A truncation notifies both when the log end offset moves and when it completes. */
const silentTruncation: Patch = () => {
  const logEnds = new WeakMap<Watchable, number>();
  return patchMethod(Watchable, "notify", (notify) =>
    function () {
      const { logEndOffset } = (this as Partition).log;
      if (logEndOffset < (logEnds.get(this) ?? 0)) return;
      logEnds.set(this, logEndOffset);
      notify.call(this);
    })();
};

/** The index in the result of `readConditions`. */
const ACL_VERSION_CONDITION = 7;

const ignoredAclVersion = patchMethod(
  Cursors,
  "startRequest",
  (start) =>
    function (conditions: unknown[]) {
      start.call(this, conditions.with(ACL_VERSION_CONDITION, 0));
    },
);

const PLANTED_BUGS: Record<string, [Change, Patch]> = {
  "a flush": ["transaction", withoutNotifications(Partition, "onFlushed")],
  "a commit on the leader": ["lag", withoutNotifications(Partition, "followerFetched")],
  "a commit on a follower": ["leader", withoutNotifications(Partition, "appendFetched")],
  "a leader change": ["leader", withoutNotifications(Partition, "applyImage")],
  "a hold": ["hold", withoutNotifications(Partition, "hold")],
  "DeleteRecords": ["deleteRecords", withoutNotifications(Partition, "deleteRecords")],
  "retention": ["retention", withoutNotifications(LogOffsets, "raiseStart")],
  "a deleted topic": ["recreation", withoutNotifications(ReplicaManager, "removeReplica")],
  "a mirror's state": ["mirror", withoutNotifications(ReplicaManager, "reconfigure")],
  "isolation": ["isolation", patchAccessor(ReplicaManager, "mayBeIsolated", () => false)],
  "an offline log": ["offline", patchMethod(LogManager, "onOffline", () => () => {})],
  "a truncation": ["truncation", silentTruncation],
  "a revoked ACL": ["acl", ignoredAclVersion],
};

for (const [name, [kind, patch]] of Object.entries(PLANTED_BUGS)) {
  Deno.test(`cursors: the comparison fails if cursors miss ${name}`, async () => {
    using patches = new DisposableStack();
    patches.defer(patch());
    const run = async () => {
      for (let seed = 1; seed <= 10; seed++) await compare(seed, [kind]);
    };
    await assertRejects(run, AssertionError, DIFFERENCE);
  });
}

/** Returns a node with one topic, and a request that starts with any of its partitions, as librdkafka's do. */
async function createFixture(count: number) {
  const cluster = await new ReplicaCluster({ nodes: [1] }).startAll();
  cluster.createTopic("t", Array.from({ length: count }, () => [1]));
  await cluster.runUntilIdle();
  const request = (first = 0, maxWaitMs = 0) => {
    const partitions = Array.from({ length: count }, (_, i) => ({
      partition: (first + i) % count,
      partitionMaxBytes: 1000,
    }));
    return encodeFetch({ minBytes: 1, maxWaitMs, topics: [{ topic: "t", partitions }] }, 12);
  };
  return { cluster, node: cluster.nodes.get(1)!, request };
}

Deno.test("cursors: a repeated fetch decodes no entry, and reads only the partition that changed", async () => {
  for (const count of [3, 200]) {
    const { cluster, node, request } = await createFixture(count);
    const connection = new FetchConnection(node);
    await connection.send(request());
    const calls: unknown[] = [];
    using patches = new DisposableStack();
    patches.defer(patchMethod(FetchPartition, "update", () => () => calls.push("update"))());
    patches.defer(patchMethod(Watchable, "watch", () => () => calls.push("watch"))());
    patches.defer(
      patchMethod(Partition, "read", (read) =>
        function (options) {
          calls.push(this.index);
          return read.call(this, options);
        })(),
    );
    const sent = connection.send(request(1, WAIT_MS));
    await cluster.runUntilIdle();
    assertEquals(calls, []);
    node.partition("t", 2)!.append(textBatch(["a"]), "client", 1);
    await cluster.runUntilIdle();
    await sent;
    assertEquals(calls, [2, 2]);
  }
});

Deno.test("cursors: connections share a budget, and a disconnect releases cursors and watchers", async () => {
  const { node, request } = await createFixture(4);
  const { cursorBudget } = node.services.waitingFetches;
  const usage = () => [cursorBudget.remaining, node.partition("t")!["watchers"]!.size];
  cursorBudget.remaining = 10;
  const connections = Array.from({ length: 4 }, () => new FetchConnection(node));
  for (const each of connections) await each.send(request());
  assertEquals(usage(), [2, 2]);
  const sent = connections.map((each) => each.send(request(1, WAIT_MS)));
  for (const { client } of connections) client.markDisconnected();
  await Promise.all(sent);
  for (const { outcome } of connections) assertEquals(outcome, connections[3].outcome);
  assertEquals(usage(), [10, 0]);
});

Deno.test("cursors: a fetch that runs before a deferred notification still sees the change", async () => {
  for (const isWaiting of [false, true]) {
    const { node, request } = await createFixture(2);
    const connection = new FetchConnection(node);
    await connection.send(request());
    const waiting = isWaiting ? connection.send(request(0, WAIT_MS)) : null;
    node.services.waitingFetches.stop();
    node.partition("t")!.hold("tiering");
    await (waiting ?? connection.send(request()));
    const [{ partitions }] = decodeFetched(connection.outcome as Uint8Array, 12).responses;
    assertEquals(partitions[0].errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }
});
