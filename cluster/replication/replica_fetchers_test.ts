import { BrokerConfig } from "../../config/broker_config.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { type FetchRequest, FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { settle } from "../../storage/testing/settle.ts";
import { TEST_TOPIC_ID, TestLog } from "../../storage/testing/test_log.ts";
import { TestManager } from "../../storage/testing/test_manager.ts";
import { EMPTY_IMAGE, NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import { Partition } from "../replicas/partition.ts";
import { requestOf } from "../testing/test_controller.ts";
import { TestHost } from "../testing/test_host.ts";
import { FollowerSession } from "./follower_session.ts";
import { ReplicaFetchers } from "./replica_fetchers.ts";
import { ReplicationThrottle } from "./replication_throttle.ts";

const NODE = 1;
const REPLICAS = [NODE, 2, 3];
const INDEXES = [0, 1, 2];

function ledBy(leader: number, epoch: number): PartitionImage {
  return {
    replicas: REPLICAS,
    directories: [],
    isr: REPLICAS,
    removingReplicas: [],
    addingReplicas: [],
    leader,
    leaderRecoveryState: 0,
    leaderEpoch: epoch,
    partitionEpoch: epoch,
    elr: [],
    lastKnownElr: [],
  };
}

interface PendingFetch {
  readonly leader: number;
  readonly request: FetchRequest;
  readonly respond: (response: never) => void;
  readonly fail: (error: Error) => void;
}

class TestFollower {
  readonly fetchers: ReplicaFetchers;
  readonly errors: string[] = [];
  private readonly logs = new TestManager(new MemoryFiles(), ["/data"]);
  private readonly config = new BrokerConfig(new Map());
  private readonly pending: PendingFetch[] = [];

  constructor() {
    const { clock, manager } = this.logs;
    const options = { nodeId: NODE, config: this.config, clock };
    this.fetchers = new ReplicaFetchers({
      alterPartition: () => Promise.reject(new Error("no replica should leave the ISR")),
      ...options,
      brokerEpoch: () => 1,
      logger: { ...silentLog, error: (_, fields) => this.errors.push(String(fields?.error)) },
      scheduler: new Scheduler(clock, queueMicrotask),
      logs: manager,
      throttle: new ReplicationThrottle("follower", options, () => EMPTY_IMAGE),
      brokers: {
        request: (leader, _api, body: unknown) =>
          new Promise((respond, fail) =>
            this.pending.push({ leader, request: body as FetchRequest, respond, fail })
          ),
      },
    });
  }

  /** Responds without records, as a leader does that throttles its follower or is idle. */
  async respond(errorCode: number, highWatermark: number): Promise<void> {
    await this.fetchedPartitions();
    for (const { request, respond } of this.pending.splice(0)) {
      const responses = request.topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partition }) => (
          { partitionIndex: partition, errorCode, highWatermark, logStartOffset: 0 }
        )),
      }));
      respond(requestOf(FetchResponse, { responses }) as never);
    }
    await settle();
    this.logs.endIteration();
  }

  /** Fails the requests in flight, because each retry lists all partitions of its fetcher. */
  async fetchedPartitions(): Promise<string[]> {
    for (const { fail } of this.pending.splice(0)) fail(new Error("connection lost"));
    await settle();
    this.logs.clock.advance(this.config.number("replica.fetch.backoff.ms"));
    this.logs.endIteration();
    await settle();
    return this.pending.flatMap(({ leader, request }) =>
      request.topics.flatMap(({ partitions }) => partitions)
        .map((each) => describeFetch(each.partition, leader, each.currentLeaderEpoch))
    ).sort();
  }
}

function describeFetch(index: number, leader: number, epoch: number): string {
  return `partition ${index} from broker ${leader} in epoch ${epoch}`;
}

Deno.test("ReplicaFetchers: a partition is fetched only from its current leader, after any elections and removals", async () => {
  const changes = fc.array(fc.record({
    index: fc.constantFrom(...INDEXES),
    leader: fc.constantFrom<number | "removed">(...REPLICAS, NO_LEADER, "removed"),
  }));
  await fc.assert(
    fc.asyncProperty(changes, async (changes) => {
      const follower = new TestFollower();
      const partitions = INDEXES.map((index) =>
        new Partition("topic", TEST_TOPIC_ID, index, new TestLog().log, new TestHost(NODE))
      );
      const expected = new Map<number, string>();
      for (const [epoch, { index, leader }] of changes.entries()) {
        expected.delete(index);
        if (leader === "removed") follower.fetchers.remove(partitions[index]);
        else {
          partitions[index].applyImage(ledBy(leader, epoch));
          follower.fetchers.update(partitions[index]);
          const isFollower = leader !== NODE && leader !== NO_LEADER;
          if (isFollower) expected.set(index, describeFetch(index, leader, epoch));
        }
        assertEquals(await follower.fetchedPartitions(), [...expected.values()].sort());
      }
    }),
    { numRuns: scaled(50), seed: 1 },
  );
});

Deno.test("ReplicaFetchers: the maximum lag is 0 only if the follower is fetching and in the ISR", async () => {
  const follower = new TestFollower();
  const partition = new Partition("topic", TEST_TOPIC_ID, 0, new TestLog().log, new TestHost(NODE));
  const apply = (image: PartitionImage) => {
    partition.applyImage(image);
    follower.fetchers.update(partition);
  };
  const steps: [string, () => unknown, number | null][] = [
    ["no response yet", () => apply(ledBy(2, 0)), null],
    ["idle", () => follower.respond(ErrorCode.NONE, 0), 0],
    ["connection lost", () => follower.fetchedPartitions(), null],
    ["reconnected", () => follower.respond(ErrorCode.NONE, 0), 0],
    ["partition error", () => follower.respond(ErrorCode.KAFKA_STORAGE_ERROR, -1), null],
    ["recovered", () => follower.respond(ErrorCode.NONE, 0), 0],
    ["left the ISR", () => apply({ ...ledBy(2, 0), isr: [2, 3], partitionEpoch: 1 }), null],
    ["throttled", () => follower.respond(ErrorCode.NONE, 70), 70],
    ["new leader", () => apply(ledBy(3, 2)), null],
    ["its log is shorter", () => follower.respond(ErrorCode.NONE, 50), 50],
    ["suspended", () => follower.fetchers.remove(partition), null],
    ["elected", () => apply(ledBy(NODE, 3)), 0],
  ];
  for (const [name, step, expected] of steps) {
    await step();
    assertEquals(runToCompletion(follower.fetchers.maxLag([partition])), expected, name);
  }
});

Deno.test("ReplicaFetchers: if a bug leaves a removed partition in the session, its response is rejected and logged", async () => {
  const follower = new TestFollower();
  const partition = new Partition("topic", TEST_TOPIC_ID, 0, new TestLog().log, new TestHost(NODE));
  partition.applyImage(ledBy(2, 0));
  follower.fetchers.update(partition);
  const undo = patchMethod(FollowerSession, "remove", () => () => {})();
  try {
    follower.fetchers.remove(partition);
  } finally {
    undo();
  }
  await follower.respond(ErrorCode.NONE, 0);
  assertMatch(follower.errors.join(), /only a followed partition is fetched/);
  assertEquals(await follower.fetchedPartitions(), []);
});
