/**
 * The controller: takes decisions on the metadata while its node leads the quorum, appends them to
 * the metadata log, and answers once they are committed.
 *
 * A decision is taken on what was decided before it, committed or not, since the log keeps that order. When
 * the lead is lost, what was not committed may never be: it is forgotten, and what the log has at these
 * offsets counts. A decision that takes long is taken in steps; the next one waits for it.
 *
 * An operation that writes no records, including one that fails, still depends on uncommitted state and on
 * this node being the leader. Its response waits until both are confirmed (ADR 13).
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { atOnce, mapInSteps, type Pacer, type Steps } from "../../lib/async/pacer.ts";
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
import { MetadataTransaction } from "../metadata/metadata_transaction.ts";
import { activationRecords } from "./bootstrap.ts";
import { type HeartbeatReply, processHeartbeat, registerBroker } from "./brokers.ts";
import { type ControllerContext, type Decide, decideInSteps, type Decision } from "./operation.ts";

export interface ControllerOptions {
  readonly raft: Pick<
    RaftNode,
    "append" | "describe" | "isOnlyVoter" | "leaderAndEpoch" | "logEndOffset"
  >;
  readonly config: BrokerConfig;
  readonly nodeId: number;
  readonly clusterId: string;
  readonly random: Random;
  readonly logger: LogOutput;
  /** Absent: what takes long is done at once. */
  readonly pacer?: Pacer;
  /** What a new cluster begins with. */
  readonly bootstrap: readonly MetadataRecord[];
  /** Called if the controller was elected but cannot activate. */
  readonly onFatal?: (error: unknown) => void;
}

/** What the log comes to at an offset. */
interface Known {
  readonly image: MetadataImage;
  /** By broker, the offset of its last registration: who has read that far may be let in. */
  readonly registrationOffsets: ReadonlyMap<number, number>;
}

/** What a decision is taken on. */
interface Basis {
  readonly latest: Known;
  /** In which this controller leads. */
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

const NOTHING_KNOWN: Known = { image: EMPTY_IMAGE, registrationOffsets: new Map() };

export class Controller implements RaftListener {
  private committed = NOTHING_KNOWN;
  /** What each decision of this controller leads to that is not committed yet, in their order. */
  private decided: Known[] = [];
  /** The metadata transaction that the committed records have begun and not ended. */
  private transaction = new MetadataTransaction();
  private active = false;
  /** By broker that wants to stop, the end of the metadata log when others were made to take over. */
  private readonly farewells = new Map<number, number>();
  /** Settles when the decision that is being taken in steps is appended, or has failed. */
  private underWay: Promise<void> | null = null;
  /** Resolves once the last batch appended in this epoch is committed. */
  private lastCommit = Promise.resolve();
  /** The number of batches that this controller has appended. */
  private appendCount = 0;

  constructor(private readonly options: ControllerOptions) {}

  /** Whether this node is the active controller. */
  get isActive(): boolean {
    return this.active;
  }

  /** With everything that was decided, committed or not. */
  private get latest(): Known {
    return this.decided.at(-1) ?? this.committed;
  }

  handleSnapshot(id: SnapshotId, values: readonly Uint8Array[]): void {
    this.committed = NOTHING_KNOWN;
    this.transaction = new MetadataTransaction();
    this.follow(values.map(decodeMetadataRecord), id.endOffset - 1, id.epoch);
  }

  handleCommit({ lastOffset, epoch, values }: CommittedBatch): void {
    const [next] = this.decided;
    if (next?.image.offset !== lastOffset) {
      return this.follow(values.map(decodeMetadataRecord), lastOffset, epoch);
    }
    this.committed = next;
    this.decided.shift();
    // The first that a controller writes ends what the one before has left open.
    if (this.transaction.isOpen) this.transaction = new MetadataTransaction();
  }

  /** Takes in committed records that this controller did not write, or not in this epoch. */
  private follow(records: readonly MetadataRecord[], lastOffset: number, epoch: number): void {
    const { image, registrationOffsets } = this.committed;
    const settled = this.transaction.settle(records);
    this.committed = {
      image: applyRecords(image, settled, lastOffset, epoch).image,
      registrationOffsets: withRegistrations(registrationOffsets, records, lastOffset),
    };
  }

  handleLeaderChange({ leaderId }: LeaderAndEpoch): void {
    this.decided = [];
    this.lastCommit = Promise.resolve();
    this.farewells.clear();
    this.active = leaderId === this.options.nodeId;
    if (!this.active) return;
    this.takeOver().catch((error) => {
      this.options.logger.error("controller cannot take over", { error: String(error) });
      const hasLostLeadership = error instanceof KafkaError && error.errorName === "NOT_CONTROLLER";
      if (!hasLostLeadership) this.options.onFatal?.(error);
    });
  }

  private async takeOver(): Promise<void> {
    const { config, bootstrap } = this.options;
    const records: MetadataRecord[] = [];
    // What the controller before did not finish must not be finished by what this one writes.
    if (this.transaction.isOpen) {
      const reason = "Another controller has taken over";
      records.push(metadataRecord("AbortTransactionRecord", 0, { reason }));
    }
    if (this.committed.image.features.size === 0) {
      records.push(...activationRecords(bootstrap, config.number("min.insync.replicas")));
    }
    if (records.length > 0) await atOnce(this.append(records, this.basis));
  }

  private get context(): ControllerContext {
    const { config, nodeId, random } = this.options;
    return { image: this.latest.image, config, nodeId, random };
  }

  private get basis(): Basis {
    return { latest: this.latest, epoch: this.options.raft.leaderAndEpoch.epoch };
  }

  /**
   * Appends records that were decided on `basis`, and applies them. Returns what fulfils once they are
   * committed. Throws NOT_CONTROLLER where the lead was lost meanwhile, even if this node has it again.
   */
  private *append(
    records: readonly MetadataRecord[],
    { latest, epoch }: Basis,
  ): Steps<Promise<void>> {
    const { raft } = this.options;
    const values = yield* mapInSteps(records, encodeMetadataRecord);
    const { image } = yield* applyInSteps(latest.image, records, latest.image.offset, epoch);
    const now = this.basis;
    if (now.latest !== latest || now.epoch !== epoch) throw new KafkaError("NOT_CONTROLLER");
    // The offset is only known now, because a voter change may have been appended between two steps.
    const { baseOffset, committed } = raft.append(values);
    const offset = baseOffset + records.length - 1;
    const registrationOffsets = withRegistrations(latest.registrationOffsets, records, offset);
    this.decided.push({ image: { ...image, offset }, registrationOffsets });
    this.appendCount++;
    return this.lastCommit = committed;
  }

  /** Takes a decision, appends its records and applies them. */
  private *take<R>(decide: Decide<R>): Steps<Outcome<R>> {
    const { basis, basis: { epoch }, lastCommit } = this;
    const withoutRecords = { epoch, hasRecords: false, committed: lastCommit };
    let decision: Decision<R>;
    try {
      decision = yield* decideInSteps(decide, this.context);
    } catch (error) {
      const result = () => {
        throw error;
      };
      return { ...withoutRecords, result };
    }
    const { records, response } = decision;
    const result = () => response;
    if (records.length === 0) return { ...withoutRecords, result };
    return { epoch, hasRecords: true, committed: yield* this.append(records, basis), result };
  }

  private requireActive(): void {
    if (!this.active) throw new KafkaError("NOT_CONTROLLER");
  }

  /**
   * Takes a decision; answers once its records are committed. Throws NOT_CONTROLLER, and
   * REQUEST_TIMED_OUT where the asker gives it no time at all: Kafka's controller begins no work
   * whose deadline has passed. A decision waits for nothing else that a longer time could bound.
   */
  async decide<R>(decide: Decide<R>, timeoutMs = Infinity): Promise<R> {
    this.requireActive();
    if (timeoutMs <= 0) throw new KafkaError("REQUEST_TIMED_OUT");
    const { appendCount } = this;
    const outcome = await this.execute(decide);
    if (!outcome.hasRecords) await this.confirmLeadership(outcome.epoch, appendCount);
    return outcome.result();
  }

  /** Runs an operation after all earlier ones, and waits until the state it was based on is committed. */
  private async execute<R>(decide: Decide<R>): Promise<Outcome<R>> {
    while (this.underWay !== null) await this.underWay;
    this.requireActive();
    const { pacer } = this.options;
    const steps = this.take(decide);
    const taken = pacer === undefined ? atOnce(steps) : pacer.run(steps);
    if (taken instanceof Promise) {
      const end = () => void (this.underWay = null);
      this.underWay = taken.then(end, end);
    }
    const outcome = await taken;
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
    return this.decide((context) => ({ records: [], response: query(context) }));
  }

  /**
   * Inspects the latest image, which may be uncommitted or stale, so the result must not reach a
   * client: use `read` for that. Throws NOT_CONTROLLER.
   */
  ask<R>(question: (context: ControllerContext) => R): R {
    this.requireActive();
    return question(this.context);
  }

  /**
   * Registers a broker. `hasSession` says whether an earlier incarnation of it may still live; of
   * the controller's own node the lock on its folder has shown that none does.
   */
  async registerBroker(
    request: BrokerRegistrationRequest,
    hasSession: boolean,
  ): Promise<{ brokerEpoch: number }> {
    const { raft, clusterId } = this.options;
    return await this.decide((context) =>
      registerBroker(request, clusterId, raft.logEndOffset, hasSession, context)
    );
  }

  /** Takes in a broker's heartbeat. Throws STALE_BROKER_EPOCH for an earlier incarnation's. */
  async heartbeat(request: BrokerHeartbeatRequest): Promise<HeartbeatReply> {
    const { brokerId } = request;
    const registrationOffset = this.latest.registrationOffsets.get(brokerId) ?? Infinity;
    const isSucceeded = () => this.isKnown(this.farewells.get(brokerId) ?? 0, brokerId);
    // Leadership is not confirmed: a broker learns from the metadata log whether its session is valid.
    const outcome = await this.execute((context) =>
      processHeartbeat(request, { registrationOffset, isSucceeded }, context)
    );
    const reply = outcome.result();
    const isLeaving = this.latest.image.brokers.get(brokerId)?.inControlledShutdown === true;
    if (!isLeaving) this.farewells.delete(brokerId);
    else if (!this.farewells.has(brokerId)) {
      this.farewells.set(brokerId, this.options.raft.logEndOffset);
    }
    return reply;
  }

  /** Whether all brokers but one have fetched the metadata log up to an offset. */
  private isKnown(endOffset: number, except: number): boolean {
    const { raft, nodeId } = this.options;
    const { voters = [], observers = [] } = raft.describe() ?? {};
    const replicas = [...voters, ...observers];
    // A broker whose disk was replaced is also listed with its old directory, which never fetches again.
    const informed = new Set(
      replicas.filter((each) => each.logEndOffset >= endOffset).map((each) => each.replicaId),
    );
    return replicas.every(({ replicaId }) =>
      informed.has(replicaId) || replicaId === except || replicaId === nodeId ||
      !isActive(this.latest.image, replicaId)
    );
  }
}

/** The offsets of all registrations, once these records are there too, the last of them at `lastOffset`. */
function withRegistrations(
  known: ReadonlyMap<number, number>,
  records: readonly MetadataRecord[],
  lastOffset: number,
): ReadonlyMap<number, number> {
  const baseOffset = lastOffset - records.length + 1;
  const registered = records.flatMap(({ type, data }, i): [number, number][] =>
    type === "RegisterBrokerRecord" ? [[data.brokerId, baseOffset + i]] : []
  );
  return registered.length === 0 ? known : new Map([...known, ...registered]);
}
