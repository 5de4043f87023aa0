/**
 * Runs the share group operations that involve the share coordinator. Each records its intent in
 * the group's shard, calls the persister once that is committed, and records the result.
 *
 * The operations of one group run one at a time. Otherwise a deletion could overtake the
 * initialization that follows it, and members would be assigned partitions without state.
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mapInSteps, type Pacer } from "../../../lib/async/pacer.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../protocol/messages/76_share_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import {
  type SharePartitionKey,
  type ShareStatePersister,
  UNINITIALIZED_START_OFFSET,
} from "../../share/persister.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupShard } from "../group_shard.ts";
import type { Initialization } from "./state_changes.ts";
import type { TopicEntries, TopicEntry } from "./state_partitions.ts";

type Command<R> = (shard: GroupShard) => CoordinatorResult<GroupRecord, R>;

/** Runs a command on one group's shard. */
type Write = <R>(command: Command<R>) => Promise<R>;

export interface ShareStateOperationsOptions {
  readonly write: <R>(groupId: string, command: Command<R>) => Promise<R>;
  readonly persister: ShareStatePersister;
  readonly image: () => MetadataImage;
  readonly pacer: Pacer;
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
  /** The last operation of each group. Each has a waiting request or an entry in `initializing`. */
  private readonly lastOperations = new Map<string, Promise<unknown>>();
  private readonly initializing = new Set<string>();

  constructor(private readonly options: ShareStateOperationsOptions) {}

  /** Handles ShareGroupHeartbeat (76). New partitions are initialized in the background. */
  async heartbeat(
    origin: RequestOrigin,
    request: ShareGroupHeartbeatRequest,
  ): Promise<ShareGroupHeartbeatResponse> {
    const { groupId } = request;
    const { response, needsInitialization } = await this.options.write(
      groupId,
      ({ share }) => share.heartbeats.handle(origin, request),
    );
    if (needsInitialization && !this.initializing.has(groupId)) void this.initialize(groupId);
    return response;
  }

  private async initialize(groupId: string): Promise<void> {
    this.initializing.add(groupId);
    try {
      await this.exclusively(groupId, async (write) => {
        const begun = await write(({ share }) => share.state.beginInitialization(groupId));
        if (begun === null) return;
        const errors = await this.store(groupId, write, begun, () => UNINITIALIZED_START_OFFSET);
        if (errors.size === 0) return;
        await write(({ share }) => ({
          records: [],
          response: share.state.delayInitialization(groupId),
        }));
        throw firstError(errors.values().next().value);
      });
    } catch (error) {
      const level = error instanceof KafkaError && error.errorName === "NOT_COORDINATOR"
        ? "debug"
        : "warn";
      this.options.logger[level]("failed to initialize share-partitions; a heartbeat will retry", {
        groupId,
        error: String(error),
      });
    } finally {
      this.initializing.delete(groupId);
    }
  }

  /**
   * Handles AlterShareGroupOffsets (91) for existing partitions, by topic ID. Throws
   * GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP or a coordinator error.
   */
  alterOffsets(
    groupId: string,
    topics: ReadonlyMap<string, TopicOffsets>,
  ): Promise<PartitionErrors> {
    return this.exclusively(groupId, async (write) => {
      const entries: TopicEntries = new Map(
        topics.entries().map(([topicId, { name, offsets }]) => [
          topicId,
          { name, partitions: new Set(offsets.keys()) },
        ]),
      );
      const begun = await write(({ share }) => share.state.beginAlter(groupId, entries));
      if (begun === null) return new Map();
      const offsetOf = (key: SharePartitionKey) =>
        topics.get(key.topicId)!.offsets.get(key.partition)!;
      return await this.store(groupId, write, begun, offsetOf);
    });
  }

  private async store(
    groupId: string,
    write: Write,
    { stateEpoch, topics }: Initialization,
    startOffsetOf: (key: SharePartitionKey) => number,
  ): Promise<PartitionErrors> {
    const errors = await this.forEachPartition(
      groupId,
      topics.entries().map(([topicId, { partitions }]) => [topicId, partitions]),
      (key) => this.options.persister.initialize(key, stateEpoch, startOffsetOf(key)),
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
      (key) => this.options.persister.delete(key),
    );
    const succeeded = new Set(begun).difference(errors);
    await write(({ share }) => share.state.completeDeletion(groupId, succeeded));
    return new Map(begun.map((topicId) => [topicId, firstError(errors.get(topicId))]));
  }

  /** Starts the calls incrementally, and waits for all of them even if some fail. */
  private async forEachPartition(
    groupId: string,
    topics: Iterable<readonly [topicId: string, partitions: Iterable<number>]>,
    call: (key: SharePartitionKey) => Promise<void>,
  ): Promise<PartitionErrors> {
    const errors = new Map<string, Map<number, KafkaError>>();
    const keys = Iterator.from(topics).flatMap(([topicId, partitions]) =>
      Iterator.from(partitions).map((partition) => ({ groupId, topicId, partition }))
    );
    const calls = await this.options.pacer.run(
      mapInSteps(keys, (key) =>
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
        if ((first ??= shard) !== shard) throw new KafkaError("NOT_COORDINATOR");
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

function firstError(errors: ReadonlyMap<number, KafkaError> | undefined): KafkaError | null {
  return errors?.values().next().value ?? null;
}
