/**
 * The KRaft controller. While this node leads the metadata quorum, it runs operations, appends
 * their records to the metadata log, and responds once they are committed.
 *
 * Each operation sees the results of all earlier ones, committed or not, because the log preserves
 * their order. If leadership is lost, uncommitted state is discarded and the log's contents apply.
 * Long operations run incrementally and block the next operation.
 *
 * An operation that writes no records, including one that fails, still depends on uncommitted state
 * and on this node being the leader. Its response waits until both are confirmed (ADR 13).
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { mapInSteps, runToCompletion, type Steps } from "../../lib/async/steps.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import type { BrokerHeartbeatRequest } from "../../protocol/messages/63_broker_heartbeat.ts";
import type { BrokerRegistrationRequest } from "../../protocol/messages/62_broker_registration.ts";
import type { CommittedBatch, LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";
import type { RaftNode } from "../../raft/raft_node.ts";
import type { SnapshotId } from "../../raft/log/snapshot.ts";
import { applyInSteps, applyRecords } from "../image/apply.ts";
import { EMPTY_IMAGE, isActive, type MetadataImage } from "../image/metadata_image.ts";
import { NO_LEADER_CHANGE } from "../image/partition_image.ts";
import { MetadataTransaction } from "../metadata/metadata_transaction.ts";
import { migrationOf } from "../mixed/migration.ts";
import type { MayLead } from "../partition_change.ts";
import { activationRecords } from "./bootstrap.ts";
import { initialMinIsr } from "./min_isr/default.ts";
import { type HeartbeatReply, processHeartbeat, registerBroker } from "./brokers.ts";
import {
  type ControllerContext,
  type ControllerOperation,
  type ControllerResult,
  runOperationInSteps,
} from "./operation.ts";
import { firstIncarnationRecords, newTimelineRecords } from "./topic_tiering.ts";
import { METADATA_LIMIT_KEY, MetadataLimits } from "../metadata/metadata_limits.ts";

export interface ControllerOptions {
  readonly raft: Pick<
    RaftNode,
    "append" | "describe" | "isOnlyVoter" | "leaderAndEpoch" | "logEndOffset" | "voters"
  >;
  readonly config: BrokerConfig;
  readonly nodeId: number;
  readonly clusterId: string;
  readonly random: Random;
  /** See `ControllerContext`. */
  readonly ignoresCase?: boolean;
  readonly logger: LogOutput;
  /** If omitted, long operations run to completion without yielding. */
  readonly scheduler?: Scheduler;
  /** The heap that this node has for partitions (default: no limit). */
  readonly partitionBytesMax?: () => number;
  /** The initial records of a new cluster. */
  readonly bootstrap: readonly MetadataRecord[];
  /** Called if the controller was elected but cannot activate. */
  readonly onFatal?: (error: unknown) => void;
}

/** The controller's state at one metadata log offset. */
interface ControllerState {
  readonly image: MetadataImage;
  /**
   * Offset of each broker's latest registration. A broker can be unfenced once it has replayed that
   * offset.
   */
  readonly registrationOffsets: ReadonlyMap<number, number>;
}

/** The state on which an operation runs. */
interface BaseState {
  readonly latest: ControllerState;
  /** This controller's leader epoch. */
  readonly epoch: number;
}

/** The result of an operation, before it may be returned to the caller. */
interface Outcome<R> {
  /** Returns the response, or throws the operation's error. */
  readonly result: () => R;
  /** The leader epoch in which the operation ran. */
  readonly epoch: number;
  readonly hasRecords: boolean;
  /** Resolves once the operation's records and all earlier ones are committed. */
  readonly committed: Promise<void>;
}

const EMPTY_STATE: ControllerState = { image: EMPTY_IMAGE, registrationOffsets: new Map() };

export class Controller implements RaftListener {
  private committed = EMPTY_STATE;
  /** The state after each appended but uncommitted batch, in log order. */
  private uncommitted: ControllerState[] = [];
  /** Tracks the open metadata transaction in the committed log. */
  private transaction = new MetadataTransaction();
  private limits = new MetadataLimits();
  private active = false;
  mayLead: MayLead | undefined;
  /** Called for each appended batch that starts new leader epochs, with the leader of each. */
  onLeadersChanged: ((leaderIds: readonly number[]) => void) | undefined;
  /**
   * For each broker in controlled shutdown, the log end offset after its leaderships were moved.
   */
  private readonly controlledShutdownOffsets = new Map<number, number>();
  /** Settles once the current incremental operation has been appended or has failed. */
  private inProgress: Promise<void> | null = null;
  /** Resolves once the last batch appended in this epoch is committed. */
  private lastCommit = Promise.resolve();
  /** The number of batches that this controller has appended. */
  private appendCount = 0;

  constructor(private readonly options: ControllerOptions) {}

  /** Whether this node is the active controller. */
  get isActive(): boolean {
    return this.active;
  }

  /** The latest state, including uncommitted records. */
  private get latest(): ControllerState {
    return this.uncommitted.at(-1) ?? this.committed;
  }

  handleSnapshot(id: SnapshotId, values: readonly Uint8Array[]): void {
    this.committed = EMPTY_STATE;
    this.transaction = new MetadataTransaction();
    this.replay(values.map(decodeMetadataRecord), id.endOffset - 1, id.epoch);
  }

  handleCommit({ lastOffset, epoch, values }: CommittedBatch): void {
    const [next] = this.uncommitted;
    if (next?.image.offset !== lastOffset) {
      return this.replay(values.map(decodeMetadataRecord), lastOffset, epoch);
    }
    this.committed = next;
    this.uncommitted.shift();
    // A new controller's first batch aborts any transaction that its predecessor left open.
    if (this.transaction.isOpen) this.transaction = new MetadataTransaction();
  }

  /** Replays committed records that this controller did not write in the current epoch. */
  private replay(records: readonly MetadataRecord[], lastOffset: number, epoch: number): void {
    const { image, registrationOffsets } = this.committed;
    const readyRecords = this.transaction.consume(records);
    this.committed = {
      image: applyRecords(image, readyRecords, lastOffset, epoch).image,
      registrationOffsets: withRegistrations(registrationOffsets, records, lastOffset),
    };
  }

  handleLeaderChange({ leaderId }: LeaderAndEpoch): void {
    this.uncommitted = [];
    this.limits = new MetadataLimits();
    this.lastCommit = Promise.resolve();
    this.controlledShutdownOffsets.clear();
    this.active = leaderId === this.options.nodeId;
    if (!this.active) return;
    this.activate().catch((error) => {
      this.options.logger.error("failed to activate controller", { error: String(error) });
      const hasLostLeadership = error instanceof KafkaError && error.errorName === "NOT_CONTROLLER";
      if (!hasLostLeadership) this.options.onFatal?.(error);
    });
  }

  private async activate(): Promise<void> {
    const { config, bootstrap } = this.options;
    const records: MetadataRecord[] = [];
    // Abort the previous controller's open transaction so that new records do not become part of
    // it.
    if (this.transaction.isOpen) {
      const reason = "Another controller has taken over";
      records.push(metadataRecord("AbortTransactionRecord", 0, { reason }));
    }
    if (this.committed.image.features.size === 0) {
      records.push(...activationRecords(bootstrap, initialMinIsr(config)));
    }
    records.push(
      ...firstIncarnationRecords(this.context),
      ...newTimelineRecords(this.context, this.options.raft.logEndOffset),
    );
    if (records.length > 0) await runToCompletion(this.append(records, this.baseState));
  }

  private get context(): ControllerContext {
    const { latest: { image }, mayLead, options: { config, nodeId, random, ignoresCase, raft } } =
      this;
    const migration = migrationOf(image, raft.voters);
    return { image, config, nodeId, random, ignoresCase, mayLead, migration };
  }

  private get baseState(): BaseState {
    return { latest: this.latest, epoch: this.options.raft.leaderAndEpoch.epoch };
  }

  /**
   * Appends and applies records that were generated from the given state. Returns a promise that
   * resolves once they are committed. Throws NOT_CONTROLLER if leadership was lost in the meantime,
   * even if it was regained.
   */
  private *append(
    records: readonly MetadataRecord[],
    { latest, epoch }: BaseState,
  ): Steps<Promise<void>> {
    const { raft } = this.options;
    const values = yield* mapInSteps(records, encodeMetadataRecord);
    const { image } = yield* applyInSteps(latest.image, records, latest.image.offset, epoch);
    const now = this.baseState;
    if (now.latest !== latest || now.epoch !== epoch) throw new KafkaError("NOT_CONTROLLER");
    // The offset is only known now, because a voter change may have been appended between two steps.
    const { baseOffset, committed } = raft.append(values);
    const offset = baseOffset + records.length - 1;
    const registrationOffsets = withRegistrations(latest.registrationOffsets, records, offset);
    this.uncommitted.push({ image: { ...image, offset }, registrationOffsets });
    this.appendCount++;
    const leaderIds = records.map(newLeaderOf).filter((id) => id !== NO_LEADER_CHANGE);
    if (leaderIds.length > 0) this.onLeadersChanged?.(leaderIds);
    return this.lastCommit = committed;
  }

  /** Runs an operation, then appends and applies its records. */
  private *runOperation<R>(operation: ControllerOperation<R>): Steps<Outcome<R>> {
    const { baseState, baseState: { epoch }, lastCommit, limits, context } = this;
    const withoutRecords = { epoch, hasRecords: false, committed: lastCommit };
    let operationResult: ControllerResult<R>;
    try {
      operationResult = yield* runOperationInSteps(operation, context);
      const bytesMax = context.config.number(METADATA_LIMIT_KEY);
      yield* limits.admit(operationResult.records, context.image, bytesMax);
      const { nodeId, partitionBytesMax = () => Infinity } = this.options;
      yield* limits.admitPartitions(
        operationResult.records,
        context.image,
        nodeId,
        partitionBytesMax,
        context.config.text("takhin.audit.topic") ?? "",
      );
    } catch (error) {
      const result = () => {
        throw error;
      };
      return { ...withoutRecords, result };
    }
    const { records, response } = operationResult;
    const result = () => response;
    if (records.length === 0) return { ...withoutRecords, result };
    return { epoch, hasRecords: true, committed: yield* this.append(records, baseState), result };
  }

  private requireActive(): void {
    if (!this.active) throw new KafkaError("NOT_CONTROLLER");
  }

  /**
   * Runs an operation and resolves once its records are committed. Throws NOT_CONTROLLER, or
   * REQUEST_TIMED_OUT if `timeoutMs` is not positive, because Kafka's controller does not start an
   * event after its deadline. A positive timeout is not enforced.
   */
  async submit<R>(operation: ControllerOperation<R>, timeoutMs = Infinity): Promise<R> {
    this.requireActive();
    if (timeoutMs <= 0) throw new KafkaError("REQUEST_TIMED_OUT");
    const { appendCount } = this;
    const outcome = await this.execute(operation);
    if (!outcome.hasRecords) await this.confirmLeadership(outcome.epoch, appendCount);
    return outcome.result();
  }

  /**
   * Like `submit`, but writes nothing to confirm leadership, so a response without records may be stale
   * and must not reach a client.
   */
  async submitUnconfirmed<R>(operation: ControllerOperation<R>): Promise<R> {
    return (await this.execute(operation)).result();
  }

  /** Runs an operation after all earlier ones, and waits until the state it was based on is committed. */
  private async execute<R>(operation: ControllerOperation<R>): Promise<Outcome<R>> {
    while (this.inProgress !== null) await this.inProgress;
    this.requireActive();
    const { scheduler } = this.options;
    const steps = this.runOperation(operation);
    const pending = scheduler === undefined ? runToCompletion(steps) : scheduler.run(steps);
    if (pending instanceof Promise) {
      const end = (): void => {
        this.inProgress = null;
      };
      this.inProgress = pending.then(end, end);
    }
    const outcome = await pending;
    await this.awaitCommit(outcome);
    return outcome;
  }

  /** Rejects with NOT_CONTROLLER if leadership is lost before the commit. */
  awaitCommit({ committed }: Pick<Outcome<unknown>, "hasRecords" | "committed">): Promise<void> {
    return committed;
  }

  /**
   * Proves that no other controller was elected before a request arrived, by committing a batch that
   * was appended after it. `appendCount` is the count at its arrival. Throws NOT_CONTROLLER.
   */
  async confirmLeadership(epoch: number, appendCount: number): Promise<void> {
    const { raft } = this.options;
    if (raft.isOnlyVoter) return;
    const confirmation = await this.execute(() => ({
      records: this.appendCount > appendCount ? [] : [metadataRecord("NoOpRecord", 0, {})],
      response: null,
    }));
    if (confirmation.epoch !== epoch) throw new KafkaError("NOT_CONTROLLER");
  }

  /** Runs a client's query against committed, current metadata. Throws NOT_CONTROLLER. */
  read<R>(query: (context: ControllerContext) => R): Promise<R> {
    return this.submit((context) => ({ records: [], response: query(context) }));
  }

  /**
   * Inspects the latest image, which may be uncommitted or stale, so the result must not reach a
   * client: use `read` for that. Throws NOT_CONTROLLER.
   */
  inspect<R>(query: (context: ControllerContext) => R): R {
    this.requireActive();
    return query(this.context);
  }

  /**
   * Registers a broker. `hasSession` is true if a previous incarnation may still be alive. For the
   * local broker, the directory lock rules that out.
   */
  async registerBroker(
    request: BrokerRegistrationRequest,
    hasSession: boolean,
  ): Promise<{ brokerEpoch: number }> {
    const { raft, clusterId } = this.options;
    return await this.submit((context) =>
      registerBroker(request, clusterId, raft.logEndOffset, hasSession, context)
    );
  }

  /** Handles a broker heartbeat. Throws STALE_BROKER_EPOCH if it is from a previous incarnation. */
  async heartbeat(request: BrokerHeartbeatRequest): Promise<HeartbeatReply> {
    const { brokerId } = request;
    const registrationOffset = this.latest.registrationOffsets.get(brokerId) ?? Infinity;
    const isHandoffComplete = () =>
      this.haveBrokersFetched(this.controlledShutdownOffsets.get(brokerId) ?? 0, brokerId);
    // Leadership is not confirmed: a broker learns from the metadata log whether its session is valid.
    const reply = await this.submitUnconfirmed((context) =>
      processHeartbeat(request, { registrationOffset, isHandoffComplete }, context)
    );
    const isShuttingDown = this.latest.image.brokers.get(brokerId)?.inControlledShutdown === true;
    if (!isShuttingDown) this.controlledShutdownOffsets.delete(brokerId);
    else if (!this.controlledShutdownOffsets.has(brokerId)) {
      this.controlledShutdownOffsets.set(brokerId, this.options.raft.logEndOffset);
    }
    return reply;
  }

  /**
   * Returns true if every active broker other than `except` has fetched the metadata log up to
   * `endOffset`.
   */
  private haveBrokersFetched(endOffset: number, except: number): boolean {
    const { raft, nodeId } = this.options;
    const { voters = [], observers = [] } = raft.describe() ?? {};
    const replicas = [...voters, ...observers];
    // A broker whose disk was replaced is also listed with its old directory, which never fetches again.
    const caughtUp = new Set(
      replicas.filter((each) => each.logEndOffset >= endOffset).map((each) => each.replicaId),
    );
    return replicas.every(({ replicaId }) =>
      caughtUp.has(replicaId) || replicaId === except || replicaId === nodeId ||
      !isActive(this.latest.image, replicaId)
    );
  }
}

function newLeaderOf({ type, data }: MetadataRecord): number {
  return type === "PartitionChangeRecord" ? data.leader : NO_LEADER_CHANGE;
}

/**
 * Returns the registration offsets updated with `records`, the last of which is at `lastOffset`.
 */
function withRegistrations(
  offsets: ReadonlyMap<number, number>,
  records: readonly MetadataRecord[],
  lastOffset: number,
): ReadonlyMap<number, number> {
  const baseOffset = lastOffset - records.length + 1;
  const registered = records.flatMap(({ type, data }, i): [number, number][] =>
    type === "RegisterBrokerRecord" ? [[data.brokerId, baseOffset + i]] : []
  );
  return registered.length === 0 ? offsets : new Map([...offsets, ...registered]);
}
