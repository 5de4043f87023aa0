/** Generates the fetches of a consumer that is usually caught up, and changes to its partitions. */
import { ConfigResourceType } from "../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import { MIRROR_STATE } from "../../../config/mirror/keys.ts";
import type { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { endTxnMarkerBatch } from "../../../protocol/records/end_txn_marker.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { TEST_TIME_MS, textBatch } from "../../../storage/testing/batches.ts";
import { encodeFetch, FetchConnection } from "./fetch_connection.ts";
import type { ReplicaCluster } from "./replica_cluster.ts";
import type { ReplicaNode } from "./replica_node.ts";

export const WAIT_MS = 100;
export const VERSIONS = parseVersions(Fetch.request.versions);

/** The consumer fetches from node 1. */
const ASSIGNMENTS: Record<string, number[][]> = { a: [[1, 2], [1, 2], [1, 2]], b: [[1], [1]] };
const PARTITIONS = Object.entries(ASSIGNMENTS)
  .flatMap(([topic, replicas]) => replicas.map((_, index) => ({ topic, index })));
const UNKNOWN_ID = "AAAAAAAAAAAAAAAAAAAAZA";

export type Change = keyof FetchScenario["changes"];

export class FetchScenario {
  version = VERSIONS.max;
  readonly node: ReplicaNode;
  /** The first uses cursors. */
  readonly connections: readonly FetchConnection[];
  private isolationLevel = 0;
  private sendsEpochs = false;
  private isAtLogEnd = false;
  private producerId = 0;
  private readonly positions: ReturnType<FetchScenario["endOf"]>[] = [];
  /** Ends the conditions that earlier changes have started. */
  private readonly reverts: (() => unknown)[] = [];

  constructor(private readonly cluster: ReplicaCluster, private readonly random: SeededRandom) {
    this.node = cluster.nodes.get(1)!;
    this.connections = [true, false].map((uses) => new FetchConnection(this.node, uses));
    for (const topic in ASSIGNMENTS) this.createTopic(topic);
  }

  private oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  private pick<T>(...values: T[]): T {
    return values[this.random.below(values.length)];
  }

  private endOf({ topic, index }: typeof PARTITIONS[number]) {
    const replica = this.node.partition(topic, index);
    const isolation = this.isolationLevel ? "committed" : "highWatermark";
    return {
      topic,
      partition: index,
      fetchOffset: replica?.upperOffset(this.isAtLogEnd ? "logEnd" : isolation) ?? 0,
      currentLeaderEpoch: replica && this.sendsEpochs ? replica.leaderEpoch : -1,
      lastFetchedEpoch: replica && this.sendsEpochs ? replica.logEnd.epoch : -1,
      partitionMaxBytes: 1000,
    };
  }

  private entries() {
    const { positions, random } = this;
    PARTITIONS.forEach((each, i) => {
      if (!positions[i] || !this.oneIn(4)) positions[i] = this.endOf(each);
    });
    const first = random.below(positions.length);
    const entries = [...positions.slice(first), ...positions.slice(0, first)];
    if (this.oneIn(4)) entries.length -= this.pick(1, 1, 1, 1, 2, 4, 5);
    if (this.oneIn(5)) {
      const odd = this.pick<object>(
        { fetchOffset: random.below(4) },
        { fetchOffset: 0 },
        { currentLeaderEpoch: random.below(3) },
        { lastFetchedEpoch: random.below(3) },
        { partitionMaxBytes: this.pick(-1, 0, 1) },
        { highWatermark: this.pick(-1, positions[first].fetchOffset) },
        this.pick<object>({ partition: -1 }, { partition: 9 }, { topic: "unknown" }),
      );
      // This either replaces the first entry or repeats its partition.
      entries[this.oneIn(5) ? entries.length : 0] = { ...positions[first], ...odd };
    }
    return this.version >= 12
      ? entries
      : entries.map((each) => ({ ...each, lastFetchedEpoch: -1 }));
  }

  request(): Uint8Array {
    const { min, max } = VERSIONS;
    if (this.oneIn(12)) this.version = min + this.random.below(max - min + 1);
    if (this.oneIn(15)) this.isolationLevel ^= 1;
    if (this.oneIn(15)) this.sendsEpochs = !this.sendsEpochs;
    if (this.oneIn(15)) this.isAtLogEnd = this.oneIn(3);
    const topics: { topic: string; topicId: string; partitions: object[] }[] = [];
    for (const { topic, ...entry } of this.entries()) {
      const topicId = this.node.image.topicsByName.get(topic)?.id ?? UNKNOWN_ID;
      while (topics.at(-1)?.topic !== topic || this.oneIn(10)) {
        topics.push({ topic, topicId, partitions: [] });
      }
      topics.at(-1)!.partitions.push(entry);
    }
    const frame = encodeFetch({
      isolationLevel: this.oneIn(60) ? 2 : this.isolationLevel,
      maxWaitMs: this.pick(0, WAIT_MS, WAIT_MS, WAIT_MS),
      minBytes: this.pick(0, 1, 1, 1, 100),
      maxBytes: this.oneIn(3) ? this.pick(-1, 0, 0, 1, 1, 100, 100, 100) : 10_000,
      topics,
    }, this.version);
    return this.oneIn(60) ? frame.subarray(0, this.random.below(frame.length)) : frame;
  }

  /** Applies at most one change: an append, one of `kinds`, or the end of an earlier one. */
  async change(kinds = Object.keys(this.changes) as Change[]): Promise<void> {
    const { topic, index } = this.pick(...PARTITIONS);
    const replica = this.node.partition(topic, index);
    try {
      if (this.reverts.length > 0 && this.oneIn(5)) this.reverts.shift()!();
      else if (replica === undefined) return;
      else if (this.oneIn(5)) await this.changes[this.pick(...kinds)](replica);
      else if (this.oneIn(4)) this.leaderOf(replica).append(textBatch(["a"]), "client", 1);
    } catch (error) {
      // An earlier change can make the partition reject this one.
      if (!(error instanceof KafkaError)) throw error;
    }
  }

  private readonly changes = {
    leader: () => this.bounce(this.pick(1, 2, 2)),
    deleteRecords: (replica: Partition) => this.leaderOf(replica).deleteRecords(-1),
    retention: ({ log }: Partition) => log.enforceRetention(),
    recreation: ({ topic }: Partition) => this.createTopic(topic),
    lag: (replica: Partition) => {
      if (this.reverts.length > 0) return;
      this.cluster.isolate(1);
      this.reverts.push(() => this.cluster.heal());
      this.leaderOf(replica).append(textBatch(["a"]), "client", 1);
    },
    truncation: (replica: Partition) => {
      if (!replica.isLeader || replica.isrSize < 2) return this.bounce(2);
      this.cluster.isolate(1);
      this.reverts.push(() => this.cluster.heal());
      replica.append(textBatch(["lost"]), "client", 1);
      this.isAtLogEnd = true;
      this.bounce(1);
    },
    repair: ({ log }: Partition) => {
      const { active } = log.segments;
      if (log.logEndOffset === active.baseOffset) return;
      log.roll();
      this.node.options.files.addBadSector(active.logPath);
      active.suspect("injected bad sector");
    },
    hold: (replica: Partition) => {
      replica.hold("tiering");
      this.reverts.push(() => replica.log.isInUse && replica.release("tiering"));
    },
    transaction: (replica: Partition) => this.startTransaction(this.leaderOf(replica)),
    mirror: ({ topic }: Partition) => {
      const state = { state: "promoted", baseEpoch: 1000, promotionOffsets: [0, 0, 0] };
      this.setMirror(topic, JSON.stringify(state));
      this.reverts.push(() => this.setMirror(topic, null));
    },
    offline: ({ log, topic }: Partition) => {
      log["health"].fail(new Error("injected failure"));
      this.reverts.push(() => this.createTopic(topic));
    },
    isolation: () => {
      const { cluster } = this;
      cluster.isolate(1);
      this.reverts.push(() => cluster.expiredSessions.add(1), () => {
        cluster.expiredSessions.clear();
        cluster.heal();
      });
      return cluster.run(3000, 1000);
    },
    acl: ({ topic }: Partition) => {
      this.deny([topic]);
      this.reverts.push(() => this.deny([]));
    },
    quota: () => {
      const limit = this.pick(500, 3000);
      for (const each of this.connections) each.setQuota(limit);
      this.reverts.push(() => this.connections.forEach((each) => each.setQuota(null)));
    },
    halfClose: () => this.connections.forEach(({ client }) => client.markDisconnected()),
    budget: () => {
      const { cursorBudget } = this.node.services.waitingFetches;
      this.changes.halfClose();
      const taken = Math.max(0, cursorBudget.remaining - this.random.below(PARTITIONS.length));
      cursorBudget.remaining -= taken;
      this.takenBudget += taken;
      this.reverts.push(() => {
        cursorBudget.remaining += taken;
        this.takenBudget -= taken;
      });
    },
  };

  /** The part of the cursor budget that represents other connections. */
  takenBudget = 0;

  private leaderOf(replica: Partition): Partition {
    const { leaderId, topic, index } = replica;
    return this.cluster.nodes.get(leaderId)?.partition(topic, index) ?? replica;
  }

  private startTransaction(leader: Partition): void {
    const producerId = ++this.producerId;
    const options = { producerId, producerEpoch: 0, transactional: true };
    const guard = leader.beginVerification({ ...options, baseSequence: -1 }, false);
    leader.append(textBatch(["a"], options), "coordinator", 1, { guard, markerVersion: 0 });
    const marker = { committed: this.oneIn(4), coordinatorEpoch: 0, timestamp: TEST_TIME_MS };
    const batch = endTxnMarkerBatch(marker, producerId, 0);
    this.reverts.push(() => leader.log.isInUse && leader.append(batch, "coordinator", 1));
  }

  private bounce(node: number): void {
    this.cluster.fence(node);
    this.cluster.controller.heartbeat(node);
    this.cluster.publishMetadata();
  }

  private createTopic(topic: string): void {
    const { cluster } = this;
    const topicId = this.node.image.topicsByName.get(topic)?.id;
    if (topicId) cluster.controller.apply([metadataRecord("RemoveTopicRecord", 0, { topicId })]);
    cluster.createTopic(topic, ASSIGNMENTS[topic], { "retention.bytes": "0" });
  }

  private setMirror(resourceName: string, value: string | null): void {
    const config = { resourceType: ConfigResourceType.TOPIC, resourceName, name: MIRROR_STATE };
    this.cluster.controller.apply([metadataRecord("ConfigRecord", 0, { ...config, value })]);
    this.cluster.publishMetadata();
  }

  private deny(topics: readonly string[]): void {
    const acls = new Map(topics.map((id) => [id, {
      id,
      resourceType: ResourceType.TOPIC,
      resourceName: id,
      patternType: PatternType.LITERAL,
      principal: "User:*",
      host: "*",
      operation: AclOperation.READ,
      permissionType: PermissionType.DENY,
    }]));
    for (const { authorizer } of this.connections) authorizer.acls.update(acls);
  }
}
