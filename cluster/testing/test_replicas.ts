/**
 * A `ReplicaManager` for tests, with an in-memory file system, a fake controller that commits
 * directory assignments, and a manually driven event loop.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { AlterPartitionRequest } from "../../protocol/messages/56_alter_partition.ts";
import { decodeWaitReport } from "../../protocol/wait_report.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { settle } from "../../storage/testing/settle.ts";
import { valuesIn } from "../../storage/testing/test_log.ts";
import { type TestEnvironment, TestManager } from "../../storage/testing/test_manager.ts";
import { applyRecords, type ImageChanges } from "../image/apply.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import type { PartitionWatcher } from "../replicas/partition.ts";
import type { DirectoryAssignment } from "../log_dirs/directory_reports.ts";
import { ReplicaManager } from "../replicas/replica_manager.ts";
import type { FollowerDisks } from "../replication/follower_disks.ts";
import { idOf, requestOf } from "./test_controller.ts";

export const NODE = 1;

/** Maximum number of event loop iterations that `until` runs. */
const ITERATIONS_MAX = 10_000;

/** A broker that responded to each assignment with another would otherwise hang the test. */
const ASSIGNMENT_REQUESTS_MAX = 100;

export class TestReplicas {
  readonly logs: TestManager;
  readonly replicas: ReplicaManager;
  readonly assigned: DirectoryAssignment[][] = [];
  readonly logged: string[] = [];
  /** All committed metadata records, for use in a restart. */
  readonly committed: MetadataRecord[] = [];
  /** Called before an assignment is committed. Throw to fail the request. */
  beforeAssignment: () => void | Promise<void> = () => {};
  isInSession = true;
  /** The API key of each request to another broker. All of them fail. */
  readonly peerRequests: number[] = [];
  /** The number of requests to change an ISR. All of them fail. */
  isrRequests = 0;
  image = EMPTY_IMAGE;
  private waiting: (() => void)[] = [];

  constructor(
    readonly files = new MemoryFiles(),
    private readonly paths: readonly string[] = ["/data"],
    readonly config = new BrokerConfig(new Map()),
    environment: TestEnvironment = {},
    followerDisks?: FollowerDisks,
  ) {
    this.logs = new TestManager(files, paths, undefined, environment);
    const logMessage = (message: string) => void this.logged.push(message);
    const defer = (run: () => void) => void this.waiting.push(run);
    this.replicas = new ReplicaManager({
      nodeId: NODE,
      config,
      followerDisks,
      logs: this.logs.manager,
      clock: this.logs.clock,
      logger: { debug: logMessage, info: logMessage, warn: logMessage, error: logMessage },
      scheduler: new Scheduler(this.logs.clock, defer),
      assign: (assignments) => this.assign(assignments),
      brokerEpoch: () => -1,
      isInSession: () => this.isInSession,
      brokers: {
        request: (_, { key }) => {
          this.peerRequests.push(key);
          return Promise.reject(new Error("no other brokers in this test"));
        },
      },
      alterPartition: (request) => {
        if (decodeWaitReport(requestOf(AlterPartitionRequest, request)) === null) {
          this.isrRequests++;
        }
        return Promise.reject(new Error("no controller for ISR changes in this test"));
      },
    });
  }

  private async assign(assignments: readonly DirectoryAssignment[]): Promise<void> {
    if (this.assigned.push([...assignments]) > ASSIGNMENT_REQUESTS_MAX) {
      throw new Error(`more than ${ASSIGNMENT_REQUESTS_MAX} directory assignment requests`);
    }
    // The controller responds asynchronously.
    await Promise.resolve();
    await this.beforeAssignment();
    this.commit(
      ...assignments.map(({ topicId, partition: partitionId, directoryId }) =>
        metadataRecord("PartitionChangeRecord", 2, {
          topicId,
          partitionId,
          directories: this.image.topicsById.get(topicId)?.partitions[partitionId].replicas
            .map(() => directoryId),
        })
      ),
    );
  }

  /** Recovers the logs of the image built from these records, as a node does before `start`. */
  async recover(...records: MetadataRecord[]): Promise<this> {
    this.replay(records);
    await this.replicas.recover(this.image);
    return this;
  }

  /** Adds these records to the image, and starts. */
  start(...records: MetadataRecord[]): this {
    this.replay(records);
    this.replicas.start(this.image);
    return this;
  }

  /** Commits one batch of records and applies the resulting image. */
  commit(...records: MetadataRecord[]): void {
    const changes = this.replay(records);
    this.replicas.applyImage(this.image, changes);
  }

  private replay(records: MetadataRecord[]): ImageChanges {
    this.committed.push(...records);
    const offset = this.image.offset + records.length;
    const { image, changes } = applyRecords(this.image, records, offset, 1);
    this.image = image;
    return changes;
  }

  /** The directory that the controller has recorded for t-0. */
  get assignedDirectory(): string {
    return this.image.topicsByName.get("t")!.partitions[0].directories[0];
  }

  /** Ends the current event loop iteration and runs the callbacks deferred to the next. */
  async runIteration(): Promise<void> {
    this.logs.endIteration();
    const { waiting } = this;
    this.waiting = [];
    for (const run of waiting) run();
    await settle();
    this.logs.endIteration();
  }

  /** Advances the clock, and runs an event loop iteration. */
  async runAfter(ms: number): Promise<void> {
    this.logs.clock.advance(ms);
    await this.runIteration();
  }

  /** Runs event loop iterations until `done` returns true. */
  async until(done: () => boolean): Promise<void> {
    for (let iterations = 0; !done(); iterations++) {
      if (iterations === ITERATIONS_MAX) {
        throw new Error(`condition not met after ${ITERATIONS_MAX} event loop iterations`);
      }
      await this.runIteration();
    }
  }

  append(topic: string, ...values: string[]): void {
    this.replicas.require(topic, 0).append(textBatch(values), "client", 1);
    this.logs.endIteration();
  }

  /** Returns a partition's record values in order. */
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

  /** Counts the partition's watcher notifications from now on. */
  wakes(topic: string): { count: number } {
    const wakes = { count: 0 };
    const watcher: PartitionWatcher = { partitionChanged: () => wakes.count++ };
    this.replicas.require(topic, 0).watch(watcher);
    return wakes;
  }

  /** Returns the log end offset, or undefined if there is no online local replica. */
  count(topic: string, index = 0): number | undefined {
    return this.replicas.find(topic, index)?.log.logEndOffset;
  }

  errorOf(topic: string, index = 0): ErrorName {
    return assertThrows(() => this.replicas.require(topic, index), KafkaError).errorName;
  }

  partitionDirs(path = "/data"): string[] {
    return this.logs.directoryNames(path);
  }

  /** Returns a new node with the files that a kill would leave. */
  crashed(paths = this.paths, files = this.files.copy()): TestReplicas {
    return new TestReplicas(files, paths, this.config);
  }
}

export const topic = (name: string, number = 1) =>
  metadataRecord("TopicRecord", 0, { name, topicId: idOf(number) });

export const removal = (number = 1) =>
  metadataRecord("RemoveTopicRecord", 0, { topicId: idOf(number) });

interface Placement {
  readonly replicas?: number[];
  readonly directory?: string;
}

/** Returns a PartitionRecord. By default this node is the only replica, in /data. */
export const partition = (
  partitionId: number,
  number = 1,
  { replicas = [NODE], directory = "id-of-/data" }: Placement = {},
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
  fields: Parameters<typeof metadataRecord<"PartitionChangeRecord">>[2],
) => metadataRecord("PartitionChangeRecord", 2, { topicId: idOf(1), partitionId: 0, ...fields });

export const registration = (brokerId: number, brokerEpoch: number, fenced = false) =>
  metadataRecord("RegisterBrokerRecord", 4, {
    brokerId,
    brokerEpoch,
    fenced,
    logDirs: ["id-of-/data"],
  });
