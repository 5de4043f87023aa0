/** The read cache saves work for consumers without a session, and never changes a response. */
import { Partition } from "../../cluster/replicas/partition.ts";
import { Watchable } from "../../cluster/replicas/partition_watchers.ts";
import { requestOf } from "../../cluster/testing/test_controller.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch, type FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { Draft } from "../../protocol/schema/schema.ts";
import { LogSlice } from "../../storage/log/log_slice.ts";
import { TEST_TIME_MS, textBatch } from "../../storage/testing/batches.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";
import { EVICTION_INTERVAL_MS, ReadCaches } from "./read_cache.ts";

type Request = Draft<typeof Fetch.request>;

const CONSUMER = 98;
const REFERENCE = 99;
/** A request that closes a session, even an unknown one, does not use the cache. */
const UNCACHED = { sessionId: 1 };
const PARTITIONS = 6;
const WAIT_MS = 100;

/** A topic `t` whose partitions are led by node 1. */
class Fixture extends ReplicaCluster {
  static async create(partitions: number, nodes = [1]): Promise<Fixture> {
    const cluster = await new Fixture({ nodes }).startAll();
    cluster.createTopic("t", Array.from({ length: partitions }, () => nodes), {
      "min.insync.replicas": String(nodes.length),
    });
    await cluster.runUntilIdle();
    return cluster;
  }

  get node() {
    return this.nodes.get(1)!;
  }

  get topicId(): string {
    return this.node.image.topicsByName.get("t")!.id;
  }

  replica(index: number): Partition {
    return this.node.partition("t", index)!;
  }

  fetch(fields: Request, connection = CONSUMER, version = 16): Promise<FetchResponse> {
    const request = requestOf(Fetch.request, { minBytes: 1, ...fields }, version);
    return this.node.handle(connection, Fetch, version, request);
  }

  /** Like librdkafka, which starts each request with another partition. */
  rotated(count: number, first = 0): Request {
    const partitions = Array.from({ length: count }, (_, i) => ({
      partition: (first + i) % count,
      partitionMaxBytes: 1000,
    }));
    return { topics: [{ topicId: this.topicId, partitions }] };
  }
}

const entriesOf = ({ responses }: FetchResponse) => responses!.flatMap((each) => each.partitions!);

const textOf = (response: FetchResponse) =>
  JSON.stringify(
    response,
    (_, value) =>
      value instanceof LogSlice ? [value.segment.logPath, value.position, value.byteLength] : value,
  );

/** Generates the requests of a consumer that is usually caught up, and changes to its partitions. */
class Scenario {
  version = 16;
  private isolationLevel = 0;
  private readonly positions = Array.from({ length: PARTITIONS }, (_, i) => this.endOf(i, false));
  private producerId = 1;

  constructor(private readonly cluster: Fixture, private readonly random: SeededRandom) {}

  private oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  private pick<T>(...values: T[]): T {
    return values[this.random.below(values.length)];
  }

  private endOf(partition: number, isCurrent = true) {
    const replica = isCurrent ? this.cluster.replica(partition) : undefined;
    return {
      partition,
      fetchOffset: replica?.upperOffset(this.isolationLevel ? "committed" : "highWatermark") ?? 0,
      currentLeaderEpoch: replica?.leaderEpoch ?? -1,
      lastFetchedEpoch: -1,
      partitionMaxBytes: 1000,
      highWatermark: Infinity,
    };
  }

  request(): Request {
    const { positions, random } = this;
    if (this.oneIn(20)) this.version = this.pick(4, 11, 12, 16, 18, 18);
    if (this.oneIn(15)) this.isolationLevel ^= 1;
    for (let i = 0; i < PARTITIONS; i++) if (!this.oneIn(4)) positions[i] = this.endOf(i);
    const first = random.below(PARTITIONS);
    const partitions = [...positions.slice(first), ...positions.slice(0, first)];
    if (this.oneIn(3)) partitions.pop();
    if (this.oneIn(3)) {
      const odd = this.pick<object>(
        { fetchOffset: random.below(4) },
        { currentLeaderEpoch: random.below(3) },
        { lastFetchedEpoch: this.version >= 12 ? random.below(3) : -1 },
        { partitionMaxBytes: this.pick(0, 1) },
        { highWatermark: -1 },
        { partition: this.pick(-1, PARTITIONS) },
      );
      // This either replaces the first entry or repeats its partition.
      partitions[this.pick(0, partitions.length)] = { ...partitions[0], ...odd };
    }
    const topic = { topic: "t", topicId: this.cluster.topicId };
    const split = random.below(PARTITIONS);
    return {
      isolationLevel: this.isolationLevel,
      maxWaitMs: this.pick(0, WAIT_MS, WAIT_MS),
      minBytes: this.pick(0, 1, 1, 100),
      maxBytes: this.pick(1, 100, 10_000),
      topics: [partitions.slice(0, split), partitions.slice(split)]
        .map((partitions) => ({ ...topic, partitions })),
    };
  }

  change(): void {
    const { cluster } = this;
    const replica = cluster.replica(this.random.below(PARTITIONS));
    const append = () => replica.append(textBatch(["a"]), "client", 1);
    const rare = this.pick<() => unknown>(
      () => replica.deleteRecords(-1),
      () => this.startTransaction(),
      () => this.abortTransaction(),
      () => replica.hold("tiering"),
      () => this.bounce(this.pick(1, 2, 2)),
      () => this.recreateTopic(),
    );
    for (let i = 0; i < PARTITIONS; i++) {
      if (cluster.replica(i).isHeld && this.oneIn(2)) cluster.replica(i).release("tiering");
    }
    try {
      if (this.oneIn(5)) rare();
      else if (this.oneIn(2)) append();
    } catch (error) {
      if (!(error instanceof KafkaError && error.code === ErrorCode.NOT_LEADER_OR_FOLLOWER)) {
        throw error;
      }
    }
  }

  private startTransaction(): void {
    const options = { producerId: this.producerId, producerEpoch: 0, transactional: true };
    const replica = this.cluster.replica(0);
    const guard = replica.beginVerification({ ...options, baseSequence: -1 }, false);
    replica.append(textBatch(["a"], options), "coordinator", 1, { guard, markerVersion: 0 });
  }

  private abortTransaction(): void {
    const marker = { committed: false, coordinatorEpoch: 0, timestamp: TEST_TIME_MS };
    this.cluster.replica(0).append(endTxnMarkerBatch(marker, this.producerId, 0), "coordinator", 1);
    this.producerId++;
  }

  private bounce(node: number): void {
    this.cluster.fence(node);
    this.cluster.controller.heartbeat(node);
    this.cluster.publishMetadata();
  }

  private recreateTopic(): void {
    const { cluster, cluster: { topicId } } = this;
    cluster.controller.apply([metadataRecord("RemoveTopicRecord", 0, { topicId })]);
    cluster.createTopic("t", Array.from({ length: PARTITIONS }, () => [1, 2]));
  }
}

Deno.test("read cache: generated fetches get the same response at the same time as without it", async () => {
  const seen = new Set<object>();
  let repeated = 0;
  for (const seed of seeds(4)) {
    const cluster = await Fixture.create(PARTITIONS, [1, 2]);
    const scenario = new Scenario(cluster, new SeededRandom(seed));
    for (let step = 0; step < 80; step++) {
      const request = scenario.request();
      // Old versions have no session ID, but the first request of a connection finds nothing cached.
      const responses = [
        cluster.fetch(request, CONSUMER, scenario.version),
        cluster.fetch({ ...request, ...UNCACHED }, REFERENCE + step, scenario.version),
      ];
      const texts = ["waiting", "waiting"];
      responses.forEach(async (response, i) => texts[i] = textOf(await response));
      for (let changes = 0; changes < 3; changes++) {
        await cluster.runUntilIdle();
        assertEquals(texts[0], texts[1], `seed ${seed}, step ${step}`);
        scenario.change();
      }
      await cluster.run(WAIT_MS, WAIT_MS);
      const [cached, reference] = await Promise.all(responses);
      assertEquals(textOf(cached), textOf(reference), `seed ${seed}, step ${step}`);
      for (const entry of entriesOf(cached)) {
        if (seen.has(entry)) repeated++;
        seen.add(entry);
      }
    }
  }
  assert(repeated > 400, `only ${repeated} entries came from the cache`);
});

Deno.test("read cache: a fetch reads, watches and builds only the partition that changed", async () => {
  for (const count of [3, 200]) {
    const cluster = await Fixture.create(count);
    const before = new Set(entriesOf(await cluster.fetch(cluster.rotated(count))));
    const calls = { read: 0, watch: 0 };
    using patches = new DisposableStack();
    patches.defer(
      patchMethod(Partition, "read", (read) =>
        function (options) {
          calls.read++;
          return read.call(this, options);
        })(),
    );
    patches.defer(
      patchMethod(Watchable, "watch", (watch) =>
        function (watcher) {
          calls.watch++;
          watch.call(this, watcher);
        })(),
    );
    const waiting = cluster.fetch({ ...cluster.rotated(count, 1), maxWaitMs: WAIT_MS });
    await cluster.runUntilIdle();
    assertEquals(calls, { read: 0, watch: 0 });
    cluster.replica(2).append(textBatch(["a"]), "client", 1);
    await cluster.runUntilIdle();
    const built = entriesOf(await waiting).filter((entry) => !before.has(entry));
    assertEquals(built.map(({ partitionIndex }) => partitionIndex), [2]);
    assertEquals(calls, { read: 2, watch: 1 });
  }
});

Deno.test("read cache: a leader that becomes isolated rejects a repeated fetch", async () => {
  const cluster = await Fixture.create(4, [1, 2]);
  await cluster.run(1000, 250);
  cluster.isolate(1);
  await cluster.run(3000, 250);
  const errorCode = async () =>
    entriesOf(await cluster.fetch(cluster.rotated(4)))[0].errorCode ?? 0;
  assertEquals(await errorCode(), ErrorCode.NONE);
  cluster.expiredSessions.add(1);
  cluster.clock.advance(10);
  assertEquals(await errorCode(), ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

Deno.test("read cache: a repeated fetch is denied once its permission is revoked", async () => {
  const cluster = await Fixture.create(4);
  let isPermitted = true;
  let denials = 0;
  Object.assign(cluster.node["services"], {
    authorizer: { acls: {}, permissionsOf: () => ({ permits: () => isPermitted }) },
    denialLog: { recordDenial: () => denials++ },
  });
  const errorCode = async () =>
    entriesOf(await cluster.fetch(cluster.rotated(4)))[0].errorCode ?? 0;
  assertEquals(await errorCode(), ErrorCode.NONE);
  isPermitted = false;
  assertEquals([await errorCode(), denials], [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 4]);
});

Deno.test("read cache: the total size is limited, and only unused caches are evicted", async () => {
  const cluster = await Fixture.create(4);
  const caches = new ReadCaches(cluster.clock, 10);
  Object.assign(cluster.node["services"].waitingFetches, { caches });
  const waiting = cluster.fetch({ ...cluster.rotated(4), maxWaitMs: 10 * EVICTION_INTERVAL_MS });
  for (let connection = 10; connection < 15; connection++) {
    assertEquals(entriesOf(await cluster.fetch(cluster.rotated(4), connection)).length, 4);
  }
  assertEquals(caches.size, 10);
  for (let i = 0; i < 2; i++) {
    cluster.clock.advance(EVICTION_INTERVAL_MS);
    await cluster.fetch({ ...cluster.rotated(1), ...UNCACHED }, REFERENCE);
  }
  assertEquals([caches.size, cluster.replica(0)["watchers"]!.size], [4, 1]);
  cluster.replica(0).append(textBatch(["a"]), "client", 1);
  await cluster.runUntilIdle();
  assertEquals(entriesOf(await waiting)[0].highWatermark, 1);
});
