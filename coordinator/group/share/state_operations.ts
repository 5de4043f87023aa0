/**
 * Runs the share group operations that involve the share coordinator. Each records its intent in
 * the group's shard, calls the persister once that is committed, and records the result.
 *
 * The operations of one group run one at a time. Otherwise a deletion could overtake the
 * initialization that follows it, and members would be assigned partitions without state.
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { mapInSteps } from "../../../lib/async/steps.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../protocol/messages/76_share_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import {
  type AttemptCheck,
  type SharePartitionKey,
  type ShareStatePersister,
  UNINITIALIZED_START_OFFSET,
} from "../../share/persister.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupShard } from "../group_shard.ts";
import type { Initialization, StateChanges } from "./state_changes.ts";
import type { TopicEntries, TopicEntry } from "./state_partitions.ts";

/** The maximum number of summaries that a state check reads concurrently. */
const CHECKED_PARTITIONS_MAX = 500;

/** Records the intent of an initialization. It responds null if there is nothing to initialize. */
type Begin = (
  state: StateChanges,
  shard: GroupShard,
) => CoordinatorResult<GroupRecord, Initialization | null>;

type StartOffsetOf = (key: SharePartitionKey, initialization: Initialization) => number;

type Command<R> = (shard: GroupShard) => CoordinatorResult<GroupRecord, R>;

/** Runs a command on one group's shard. */
type Write = <R>(command: Command<R>) => Promise<R>;

type PartitionsByTopic = Iterable<readonly [topicId: string, partitions: Iterable<number>]>;

export interface ShareStateOperationsOptions {
  readonly write: <R>(groupId: string, command: Command<R>) => Promise<R>;
  /** See `GroupCoordinator.heartbeat`. */
  readonly heartbeat: <R>(groupId: string, command: Command<R>) => Promise<R>;
  readonly persister: ShareStatePersister;
  readonly image: () => MetadataImage;
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
}

/** The new start offsets of a topic's partitions. */
export interface TopicOffsets {
  readonly name: string;
  readonly offsets: ReadonlyMap<number, number>;
}

/** The errors of the partitions that failed, by topic ID and partition. */
export type PartitionErrors = ReadonlyMap<string, ReadonlyMap<number, KafkaError>>;

/** The result for each topic that had state, by topic ID: its first error, or null. */
export type DeletedTopics = ReadonlyMap<string, KafkaError | null>;

export class ShareStateOperations {
  /** The last operation of each group. Each has a waiting request or an entry in a set below. */
  private readonly lastOperations = new Map<string, Promise<unknown>>();
  private readonly initializing = new Set<string>();
  private readonly checking = new Set<string>();

  constructor(private readonly options: ShareStateOperationsOptions) {}

  /** Handles ShareGroupHeartbeat (76). New partitions are initialized in the background. */
  async heartbeat(
    origin: RequestOrigin,
    request: ShareGroupHeartbeatRequest,
  ): Promise<ShareGroupHeartbeatResponse> {
    const { groupId } = request;
    const { response, needsInitialization, needsStateCheck } = await this.options.heartbeat(
      groupId,
      ({ share }) => share.heartbeats.handle(origin, request),
    );
    if (needsInitialization) {
      const failure = "failed to initialize share-partitions; a heartbeat will retry";
      void this.inBackground(
        this.initializing,
        groupId,
        failure,
        (write) => this.initialize(groupId, write),
      );
    }
    if (needsStateCheck) {
      const failure = "failed to check the state of share-partitions; a heartbeat will retry";
      void this.inBackground(
        this.checking,
        groupId,
        failure,
        (write) => this.repair(groupId, write),
      );
    }
    return response;
  }

  /** Does nothing if `running` already has the group. Logs an error with the message `failure`. */
  private async inBackground(
    running: Set<string>,
    groupId: string,
    failure: string,
    run: (write: Write) => Promise<void>,
  ): Promise<void> {
    if (running.has(groupId)) return;
    running.add(groupId);
    try {
      await this.exclusively(groupId, run);
    } catch (error) {
      const level = hasName(error, "NOT_COORDINATOR") ? "debug" : "warn";
      this.options.logger[level](failure, { groupId, error: String(error) });
    } finally {
      running.delete(groupId);
    }
  }

  private async initialize(groupId: string, write: Write): Promise<void> {
    let failure: unknown;
    try {
      const begin: Begin = (state) => state.beginInitialization(groupId);
      const errors = await this.storeUnfenced(groupId, write, begin, initialStartOffset);
      if (errors.size === 0) return;
      failure = firstError(errors.values().next().value);
    } catch (error) {
      // A record that exceeds the batch size fails again. Other errors of the log are transient.
      if (!hasName(error, "UNKNOWN_SERVER_ERROR")) throw error;
      failure = error;
    }
    await write(({ share }) => withoutRecords(share.state.delayInitialization(groupId)));
    throw failure;
  }

  /**
   * Initializes partitions again if their state is gone. DeleteShareGroupState (86) has no epoch, so
   * a request that was delayed in the network can delete newer state. Every fetch would then fail.
   */
  private async repair(groupId: string, write: Write): Promise<void> {
    const { persister, scheduler, image, logger } = this.options;
    const initialized = await write(({ share }) =>
      withoutRecords(share.initializedPartitions(groupId))
    );
    const lost = new Map<string, { name: string; partitions: Set<number> }>();
    const check = async (key: SharePartitionKey) => {
      const topic = image().topicsById.get(key.topicId);
      if (topic === undefined) return;
      const { stateEpoch, startOffset } = await persister.readSummary(key);
      if (stateEpoch !== 0 || startOffset !== UNINITIALIZED_START_OFFSET) return;
      const partitions = lost.get(topic.id)?.partitions ?? new Set<number>();
      lost.set(topic.id, { name: topic.name, partitions: partitions.add(key.partition) });
    };
    let checks: Promise<void>[] = [];
    for (const key of keysOf(groupId, partitionsOf(initialized))) {
      checks.push(check(key));
      if (checks.length < CHECKED_PARTITIONS_MAX) continue;
      await Promise.all(checks);
      checks = [];
      await scheduler.yield();
    }
    await Promise.all(checks);
    if (lost.size === 0) return;
    logger.warn("share-partitions have lost their state; applying share.auto.offset.reset", {
      groupId,
      topics: Array.from(lost.values(), ({ name }) => name).join(),
    });
    const begin: Begin = (state) => state.beginRepair(groupId, lost);
    const errors = await this.storeUnfenced(
      groupId,
      write,
      begin,
      () => UNINITIALIZED_START_OFFSET,
    );
    if (errors.size > 0) throw firstError(errors.values().next().value);
  }

  /**
   * Handles AlterShareGroupOffsets (91) for existing partitions, by topic ID. Throws
   * GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP or a coordinator error. A mirror passes `mayCopy`, which can veto the change.
   */
  alterOffsets(
    groupId: string,
    topics: ReadonlyMap<string, TopicOffsets>,
    mayCopy?: (shard: GroupShard) => boolean,
  ): Promise<PartitionErrors> {
    return this.exclusively(groupId, (write) => {
      const entries: TopicEntries = new Map(
        topics.entries().map(([topicId, { name, offsets }]) => [
          topicId,
          { name, partitions: new Set(offsets.keys()) },
        ]),
      );
      const offsetOf = (key: SharePartitionKey) =>
        topics.get(key.topicId)!.offsets.get(key.partition)!;
      return this.storeUnfenced(
        groupId,
        write,
        (state, shard) =>
          mayCopy?.(shard) === false
            ? withoutRecords(null)
            : state.beginAlter(groupId, entries, mayCopy !== undefined),
        offsetOf,
      );
    });
  }

  /**
   * An earlier group with the same ID may have left state with a higher epoch. If that fences the
   * initialization, it is repeated above that epoch. A former coordinator cannot do so, because it
   * cannot commit the new epoch.
   */
  private async storeUnfenced(
    groupId: string,
    write: Write,
    begin: Begin,
    startOffsetOf: StartOffsetOf,
  ): Promise<PartitionErrors> {
    const errors = await this.store(groupId, write, begin, startOffsetOf);
    const fenced = errors.entries().map(([topicId, byPartition]) =>
      [
        topicId,
        byPartition.keys().filter((index) => hasName(byPartition.get(index), "FENCED_STATE_EPOCH")),
      ] as const
    );
    let highest = 0;
    // A partition whose summary cannot be read is fenced again, and the caller gets that error.
    await this.forEachPartition(groupId, fenced, async (key) => {
      const { stateEpoch } = await this.options.persister.readSummary(key);
      highest = Math.max(highest, stateEpoch);
    });
    if (highest === 0) return errors;
    const beginAbove: Begin = (state, shard) => {
      state.skipStateEpoch(groupId, highest);
      return begin(state, shard);
    };
    return await this.store(groupId, write, beginAbove, startOffsetOf);
  }

  private async store(
    groupId: string,
    write: Write,
    begin: Begin,
    startOffsetOf: StartOffsetOf,
  ): Promise<PartitionErrors> {
    const begun = await write((shard) => begin(shard.share.state, shard));
    if (begun === null) return new Map();
    const { stateEpoch, topics } = begun;
    const check = coordinatorCheck(write);
    const errors = await this.forEachPartition(
      groupId,
      partitionsOf(topics),
      (key) => this.options.persister.initialize(key, stateEpoch, startOffsetOf(key, begun), check),
    );
    const succeeded = new Map<string, TopicEntry>();
    for (const [topicId, { name, partitions: all }] of topics) {
      const partitions = all.difference(errors.get(topicId) ?? new Set());
      if (partitions.size > 0) succeeded.set(topicId, { name, partitions });
    }
    await write(({ share }) => share.state.completeInitialization(groupId, succeeded));
    return errors;
  }

  /**
   * Handles DeleteShareGroupOffsets (92). Resolves with null if the group never had state. Throws
   * GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP or a coordinator error.
   */
  deleteOffsets(groupId: string, topicIds: ReadonlySet<string>): Promise<DeletedTopics | null> {
    return this.exclusively(groupId, (write) => this.deleteState(groupId, write, topicIds));
  }

  /**
   * Handles DeleteGroups (42) for a share group, and resolves with the error code of the final step.
   * The group stays until all of its state is deleted, so that a retry can resume.
   */
  deleteGroup(groupId: string): Promise<number> {
    return this.exclusively(groupId, async (write) => {
      const deleted = await this.deleteState(groupId, write, null);
      for (const error of deleted?.values() ?? []) if (error !== null) throw error;
      const [{ errorCode }] = await write((shard) => shard.delete([groupId]));
      return errorCode!;
    });
  }

  private async deleteState(
    groupId: string,
    write: Write,
    topicIds: ReadonlySet<string> | null,
  ): Promise<DeletedTopics | null> {
    const begun = await write(({ share }) => share.state.beginDeletion(groupId, topicIds));
    if (begun === null) return null;
    const { topicsById } = this.options.image();
    // The record of a topic that is being deleted does not list its partitions.
    const errors = await this.forEachPartition(
      groupId,
      begun.map((topicId) => [topicId, topicsById.get(topicId)?.partitions.keys() ?? []]),
      (key) => this.options.persister.delete(key, coordinatorCheck(write)),
    );
    const succeeded = new Set(begun).difference(errors);
    await write(({ share }) => share.state.completeDeletion(groupId, succeeded));
    return new Map(begun.map((topicId) => [topicId, firstError(errors.get(topicId))]));
  }

  /** Starts the calls incrementally, and waits for all of them even if some fail. */
  private async forEachPartition(
    groupId: string,
    topics: PartitionsByTopic,
    call: (key: SharePartitionKey) => Promise<void>,
  ): Promise<PartitionErrors> {
    const errors = new Map<string, Map<number, KafkaError>>();
    const calls = await this.options.scheduler.run(
      mapInSteps(keysOf(groupId, topics), (key) =>
        call(key).catch((cause) => {
          const error = cause instanceof KafkaError
            ? cause
            : new KafkaError("UNKNOWN_SERVER_ERROR", String(cause));
          errors.set(key.topicId, (errors.get(key.topicId) ?? new Map()).set(key.partition, error));
        })),
    );
    await Promise.all(calls);
    return errors;
  }

  /**
   * Runs an operation after the group's earlier ones. Its writes fail with NOT_COORDINATOR once the
   * shard has been reloaded, because another coordinator may have changed the state in between.
   */
  private async exclusively<R>(groupId: string, run: (write: Write) => Promise<R>): Promise<R> {
    let first: GroupShard | null = null;
    const write: Write = (command) =>
      this.options.write(groupId, (shard) => {
        first ??= shard;
        if (shard !== first) throw new KafkaError("NOT_COORDINATOR");
        return command(shard);
      });
    const start = () => run(write);
    const operation = this.lastOperations.get(groupId)?.then(start, start) ?? start();
    this.lastOperations.set(groupId, operation);
    try {
      return await operation;
    } finally {
      if (this.lastOperations.get(groupId) === operation) this.lastOperations.delete(groupId);
    }
  }
}

/** In a partition that was added to a consumed topic, `latest` would skip the records before the first fetch. */
function initialStartOffset(
  { topicId }: SharePartitionKey,
  { initialized }: Initialization,
): number {
  return initialized.has(topicId) ? 0 : UNINITIALIZED_START_OFFSET;
}

function withoutRecords<R>(response: R): CoordinatorResult<GroupRecord, R> {
  return { records: [], response, ephemeral: true };
}

/** Stops the persister's retries once another broker may be the group's coordinator. */
function coordinatorCheck(write: Write): AttemptCheck {
  return () => write(() => withoutRecords(undefined));
}

function partitionsOf(topics: TopicEntries): PartitionsByTopic {
  return topics.entries().map(([topicId, { partitions }]) => [topicId, partitions]);
}

function* keysOf(groupId: string, topics: PartitionsByTopic): Generator<SharePartitionKey, void> {
  for (const [topicId, partitions] of topics) {
    for (const partition of partitions) yield { groupId, topicId, partition };
  }
}

function hasName(error: unknown, name: ErrorName): boolean {
  return error instanceof KafkaError && error.errorName === name;
}

function firstError(errors: ReadonlyMap<number, KafkaError> | undefined): KafkaError | null {
  return errors?.values().next().value ?? null;
}
