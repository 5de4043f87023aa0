/**
 * A node's replicas over logs on a disk in memory, following records as they are committed, with a
 * controller that commits what the node tells it, and turns of the event loop that the test ends.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { Pacer } from "../../lib/async/pacer.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { settle } from "../../storage/testing/settle.ts";
import { valuesIn } from "../../storage/testing/test_log.ts";
import { TestManager } from "../../storage/testing/test_manager.ts";
import { applyRecords } from "../image/apply.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import type { PartitionWatcher } from "../replicas/partition.ts";
import type { DirectoryAssignment } from "../log_dirs/directory_reports.ts";
import { ReplicaManager } from "../replicas/replica_manager.ts";
import { idOf } from "./test_cluster.ts";

export const NODE = 1;

/** How many turns something may take that comes to an end. */
const TURNS_MAX = 10_000;

export class TestReplicas {
  readonly logs: TestManager;
  readonly replicas: ReplicaManager;
  readonly assigned: DirectoryAssignment[][] = [];
  readonly said: string[] = [];
  /** All that was committed, for the next start. */
  readonly committed: MetadataRecord[] = [];
  /** Called before the controller commits a directory; what it throws is its answer. */
  beforeAssignment: () => void | Promise<void> = () => {};
  private image = EMPTY_IMAGE;
  private waiting: (() => void)[] = [];

  constructor(
    readonly files = new MemoryFiles(),
    private readonly paths: readonly string[] = ["/data"],
    readonly config = new BrokerConfig(new Map()),
  ) {
    this.logs = new TestManager(files, paths);
    const note = (message: string) => void this.said.push(message);
    const later = (run: () => void) => void this.waiting.push(run);
    this.replicas = new ReplicaManager({
      nodeId: NODE,
      config,
      logs: this.logs.manager,
      clock: this.logs.clock,
      logger: { debug: note, info: note, warn: note, error: note },
      pacer: new Pacer(this.logs.clock, later),
      later,
      assign: (assignments) => this.assign(assignments),
      brokerEpoch: () => -1,
      isInSession: () => true,
      brokers: { ask: () => Promise.reject(new Error("there is no other node")) },
      alterPartition: () => Promise.reject(new Error("this node has no partition with others")),
    });
  }

  private async assign(assignments: readonly DirectoryAssignment[]): Promise<void> {
    this.assigned.push([...assignments]);
    // The controller's answer takes a while.
    await Promise.resolve();
    await this.beforeAssignment();
    this.commit(
      ...assignments.map(({ topicId, partition: partitionId, directoryId }) =>
        metadataRecord("PartitionChangeRecord", 2, {
          topicId,
          partitionId,
          directories: [directoryId],
        })
      ),
    );
  }

  /** Starts on the image of these records. */
  start(...records: MetadataRecord[]): this {
    this.committed.push(...records);
    this.image = applyRecords(this.image, records, records.length - 1, 1).image;
    this.replicas.start(this.image);
    return this;
  }

  /** Follows the image that one batch of records leads to. */
  commit(...records: MetadataRecord[]): void {
    this.committed.push(...records);
    const offset = this.image.offset + records.length;
    const { image, changes } = applyRecords(this.image, records, offset, 1);
    this.image = image;
    this.replicas.applyImage(image, changes);
  }

  /** The directory of the first partition of `t`, as the controller knows it. */
  get assignedDirectory(): string {
    return this.image.topicsByName.get("t")!.partitions[0].directories[0];
  }

  /** Ends the turn of the event loop, and runs what waits for the next. */
  async endTurn(): Promise<void> {
    this.logs.endTurn();
    const { waiting } = this;
    this.waiting = [];
    for (const run of waiting) run();
    await settle();
    this.logs.endTurn();
  }

  /** Ends turns until something is so. */
  async until(done: () => boolean): Promise<void> {
    for (let turns = 0; !done(); turns++) {
      if (turns === TURNS_MAX) throw new Error("it does not come to an end");
      await this.endTurn();
    }
  }

  append(topic: string, ...values: string[]): void {
    this.replicas.require(topic, 0).append(textBatch(values), "client", 1);
    this.logs.endTurn();
  }

  /** The values that a partition has, in order. */
  values(topic: string, index = 0): string[] {
    const { log } = this.replicas.require(topic, index);
    const all: string[] = [];
    for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
      const slice = log.read(offset, 1, log.logEndOffset, true);
      const values = valuesIn(slice);
      all.push(...values);
      offset += values.length;
    }
    return all;
  }

  /** How often watchers of a partition are woken from now on. */
  wakes(topic: string): { count: number } {
    const wakes = { count: 0 };
    const watcher: PartitionWatcher = { partitionChanged: () => wakes.count++ };
    this.replicas.require(topic, 0).watch(watcher);
    return wakes;
  }

  /** How many records a partition has; undefined where this node has no usable replica. */
  count(topic: string, index = 0): number | undefined {
    return this.replicas.find(topic, index)?.log.logEndOffset;
  }

  errorOf(topic: string, index = 0): ErrorName {
    return assertThrows(() => this.replicas.require(topic, index), KafkaError).errorName;
  }

  folders(path = "/data"): string[] {
    return this.logs.folderNames(path);
  }

  /** The same folders after the process was killed. */
  crashed(paths = this.paths, files = this.files.copy()): TestReplicas {
    return new TestReplicas(files, paths, this.config);
  }
}

export const topic = (name: string, number = 1) =>
  metadataRecord("TopicRecord", 0, { name, topicId: idOf(number) });

export const removal = (number = 1) =>
  metadataRecord("RemoveTopicRecord", 0, { topicId: idOf(number) });

interface Placed {
  readonly replicas?: number[];
  readonly directory?: string;
}

/** A partition with this node as its only replica, in its first folder, changed as given. */
export const partition = (
  partitionId: number,
  number = 1,
  { replicas = [NODE], directory = "id-of-/data" }: Placed = {},
) =>
  metadataRecord("PartitionRecord", 2, {
    partitionId,
    topicId: idOf(number),
    replicas,
    isr: replicas,
    leader: replicas[0],
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: replicas.map(() => directory),
  });

export const change = (
  fields: { partitionId?: number; leader?: number; replicas?: number[] },
) => metadataRecord("PartitionChangeRecord", 2, { topicId: idOf(1), partitionId: 0, ...fields });
