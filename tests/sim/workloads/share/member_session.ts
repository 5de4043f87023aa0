/**
 * A member's share session with one broker. It accepts, releases, rejects and renews records at
 * random, keeps some beyond their lock duration, and sometimes closes or drops the session.
 */
import { readAcquired } from "../../../../client/share/acquired_batches.ts";
import { AcknowledgeType } from "../../../../coordinator/share/partition/acknowledgements.ts";
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { ShareFetch } from "../../../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../../../protocol/messages/79_share_acknowledge.ts";
import type { Decoded } from "../../../../protocol/schema/schema.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import type { Simulation } from "../../core/simulation.ts";
import { type Group, GROUP_ID, leaderEpochOn, LOCK_MS, type Source } from "./group.ts";
import { type Delivery, nameOf } from "./ledger.ts";

const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;

const VERSION = 2;
const OPEN_EPOCH = 0;
const CLOSE_EPOCH = -1;

/** The shortest duration of a lock, given the clock drift of a broker. */
const LOCK_MS_MIN = 0.97 * LOCK_MS;

/** Members always release one in this many offsets, so that some records exhaust their attempts. */
const POISON_PERIOD = 23;

const TYPES = [ACCEPT, ACCEPT, ACCEPT, ACCEPT, ACCEPT, ACCEPT, RELEASE, RELEASE, REJECT];

/** An acknowledgement gets INVALID_REQUEST if the leader has loaded the state again. */
const LOST_LOCK_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_RECORD_STATE,
  ErrorCode.INVALID_REQUEST,
]);

const decoder = new TextDecoder();

export interface Routing {
  /** The assigned partitions that the session's broker is believed to lead. */
  sources(): readonly Source[];
  invalidate(source: Source): void;
}

interface Lock extends Delivery {
  readonly partition: Source;
  /** When the member finishes processing the record. */
  readonly dueMs: number;
  readonly isRenewing: boolean;
}

/** The acknowledge type of each lock in a request. */
type Acknowledgements = ReadonlyMap<Lock, number>;

type FetchedPartition = Decoded<typeof ShareFetch.response>["responses"][0]["partitions"][0];

interface Response<P> {
  readonly errorCode: number;
  readonly responses: readonly { readonly topicId: string; readonly partitions: readonly P[] }[];
}

function resultOf<P extends { readonly partitionIndex: number }>(
  response: Response<P> | null,
  { topicId, partition }: Source,
): P | undefined {
  return response?.responses.find((each) => each.topicId === topicId)?.partitions
    .find(({ partitionIndex }) => partitionIndex === partition);
}

/** Joins consecutive offsets into batches with one type per offset. */
function batchesOf(sent: Acknowledgements, source: Source) {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = [];
  const locks = [...sent].filter(([{ partition }]) => partition === source);
  for (const [{ offset }, type] of locks.sort(([a], [b]) => a.offset - b.offset)) {
    if (batches.at(-1)?.lastOffset !== offset - 1) {
      batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [] });
    }
    batches.at(-1)!.lastOffset = offset;
    batches.at(-1)!.acknowledgeTypes.push(type);
  }
  return batches;
}

const sourcesOf = (sent: Acknowledgements) => Array.from(sent.keys(), (lock) => lock.partition);

function requestTopics(sources: readonly Source[], sent: Acknowledgements) {
  return Array.from(Map.groupBy(new Set(sources), ({ topicId }) => topicId), ([topicId, all]) => ({
    topicId,
    partitions: all.map((source) => ({
      partitionIndex: source.partition,
      acknowledgementBatches: batchesOf(sent, source),
    })),
  }));
}

export class MemberSession {
  private readonly sim: Simulation;
  private readonly client: SimulatedClient;
  private readonly acquireMode: number;
  private epoch = OPEN_EPOCH;
  /** The partitions that the broker has in the session. */
  private registered: readonly Source[] = [];
  /** By partition name and offset. */
  private readonly locks = new Map<string, Lock>();

  constructor(
    private readonly group: Group,
    private readonly memberId: string,
    private readonly node: number,
    private readonly routing: Routing,
  ) {
    const { sim } = group.cluster;
    this.sim = sim;
    this.client = group.cluster.createClient({
      thinkTimeMsMax: sim.pick([20, 50, 200]),
      timeoutMs: sim.pick([300, 300, 700]),
    });
    this.acquireMode = sim.between(0, 1);
  }

  async run(isDone: () => boolean): Promise<void> {
    const { sim, group, client } = this;
    while (!isDone()) {
      await this.step();
      await (group.isDraining ? sim.sleep(10) : client.think());
    }
    this.reset();
  }

  private async step(): Promise<void> {
    const { sim, group: { isDraining } } = this;
    const locks = [...this.locks.values()];
    const isDue = ({ dueMs }: Lock) => isDraining || dueMs <= sim.nowMs;
    const due = new Map(locks.filter(isDue).map((lock) => [lock, this.typeOf(lock)]));
    const renewed = locks.filter((lock) =>
      lock.isRenewing && !isDue(lock) && lock.expiresMs < sim.nowMs + LOCK_MS / 2
    );
    const sources = this.routing.sources();
    if (this.epoch !== OPEN_EPOCH && !isDraining && sim.chance(2)) {
      if (sim.chance(50)) await this.acknowledge(due, CLOSE_EPOCH);
      else if (locks.length > 0) sim.count("share: disconnected with locks");
      this.reset();
    } else if (renewed.length > 0) {
      await this.acknowledge(new Map([...due, ...renewed.map((lock) => [lock, RENEW] as const)]));
    } else if (due.size > 0 && (sources.length === 0 || sim.chance(40))) {
      await this.acknowledge(due);
    } else if (sources.length > 0) await this.fetch([...sources, ...sourcesOf(due)], due);
  }

  private typeOf({ value, offset }: Lock): number {
    if (value === null) return GAP;
    if (this.group.isDraining) return ACCEPT;
    return offset % POISON_PERIOD === 0 ? RELEASE : this.sim.pick(TYPES);
  }

  private async acknowledge(sent: Acknowledgements, epoch = this.epoch++): Promise<void> {
    const requestedMs = this.sim.nowMs;
    const [response] = await this.client.send(this.node, ShareAcknowledge, VERSION, [{
      groupId: GROUP_ID,
      memberId: this.memberId,
      shareSessionEpoch: epoch,
      isRenewAck: [...sent.values()].includes(RENEW),
      topics: requestTopics(sourcesOf(sent), sent),
    }]);
    const codeOf = (source: Source) => resultOf(response, source)?.errorCode;
    this.complete(sent, requestedMs, response?.errorCode, codeOf);
  }

  private async fetch(sources: readonly Source[], sent: Acknowledgements): Promise<void> {
    const { group, node, sim, sim: { nowMs: requestedMs } } = this;
    const forgotten = this.registered.filter((source) => !sources.includes(source));
    const registered = this.registered = [...new Set(sources)];
    const epochs = registered.map((source) => leaderEpochOn(group, node, source));
    const [response] = await this.client.send(this.node, ShareFetch, VERSION, [{
      groupId: GROUP_ID,
      memberId: this.memberId,
      shareSessionEpoch: this.epoch++,
      maxWaitMs: sim.pick([0, 50, 200]),
      minBytes: sim.pick([1, 1, 1, 300]),
      maxBytes: sim.pick([200, 1 << 16, 1 << 16]),
      maxRecords: this.group.isDraining ? 100 : sim.pick([1, 5, 20, 100]),
      batchSize: sim.between(1, 10),
      shareAcquireMode: this.acquireMode,
      topics: requestTopics(registered, sent),
      forgottenTopicsData: forgotten.map(({ topicId, partition }) => (
        { topicId, partitions: [partition] }
      )),
    }]);
    const codeOf = (source: Source) => resultOf(response, source)?.acknowledgeErrorCode;
    this.complete(sent, requestedMs, response?.errorCode, codeOf);
    for (const [i, source] of registered.entries()) {
      if (response === null) this.group.ledger.recordLostFetch(source);
      const result = resultOf(response, source);
      if (result === undefined) continue;
      const leaderEpoch = leaderEpochOn(group, node, source) === epochs[i] ? epochs[i] : null;
      if (result.errorCode !== ErrorCode.NONE) this.onError("ShareFetch", result.errorCode, source);
      else await this.receive(source, result, requestedMs, leaderEpoch);
    }
  }

  private async receive(
    partition: Source,
    { records: bytes, acquiredRecords }: FetchedPartition,
    requestedMs: number,
    leaderEpoch: number | null,
  ): Promise<void> {
    if (acquiredRecords.length === 0) return;
    const { sim, sim: { nowMs }, node, memberId: member, group: { ledger } } = this;
    const { records } = await readAcquired(bytes ?? new Uint8Array(0), acquiredRecords);
    const values = new Map(records.map(({ record }) => [record.offset, record.value]));
    for (const { firstOffset, lastOffset, deliveryCount: count } of acquiredRecords) {
      const range = `${nameOf(partition)} ${firstOffset} to ${lastOffset}`;
      sim.log(`${member} acquired ${range} from node ${node}, attempt ${count}`);
      const isSlow = sim.chance(6);
      const dueMs = nowMs + (isSlow ? sim.between(LOCK_MS / 2, 2 * LOCK_MS) : sim.pick([0, 0, 60]));
      const times = { requestedMs, receivedMs: nowMs, heldUntilMs: nowMs, dueMs };
      const common = { member, partition, count, node, leaderEpoch, isRenewing: sim.chance(50) };
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const value = values.has(offset) ? decoder.decode(values.get(offset)!) : null;
        const lock = { ...common, ...times, offset, value, expiresMs: requestedMs + LOCK_MS_MIN };
        this.locks.set(`${nameOf(partition)} ${offset}`, lock);
        ledger.recordDelivery(lock);
      }
    }
  }

  /** Records the outcome of a request. `code` is undefined if there was no response. */
  private complete(
    sent: Acknowledgements,
    requestedMs: number,
    code: number | undefined,
    codeOf: (source: Source) => number | undefined,
  ): void {
    const { sim, group: { ledger }, memberId, node } = this;
    if (code === ErrorCode.NONE) {
      for (const lock of this.locks.values()) ledger.recordHeld(lock, requestedMs);
    }
    for (const [source, locks] of Map.groupBy(sent, ([{ partition }]) => partition)) {
      const result = codeOf(source);
      const list = locks.map(([{ offset }, type]) => `${offset}:${type}`);
      const outcome = result === undefined ? "no result" : errorName(result);
      sim.log(`${memberId} acknowledged ${nameOf(source)} ${list} at node ${node}: ${outcome}`);
      for (const [lock, type] of locks) this.completeLock(lock, type, requestedMs, result);
      if (result && !LOST_LOCK_ERRORS.has(result)) this.onError("acknowledgement", result, source);
    }
    if (code === ErrorCode.NONE) return;
    for (const source of this.registered) this.onError("share session", code, source);
    this.reset();
  }

  private completeLock(lock: Lock, type: number, requestedMs: number, code?: number): void {
    const { sim, node, group, group: { ledger } } = this;
    ledger.recordAcknowledgement(lock, type, code);
    const isLocked = sim.nowMs < lock.expiresMs && lock.leaderEpoch !== null &&
      lock.leaderEpoch === leaderEpochOn(group, node, lock.partition);
    if (type === REJECT && code === ErrorCode.NONE && isLocked) {
      ledger.historyOf(lock.partition, lock.offset).isRejectedUnderLock = true;
    }
    if (type === RENEW && code === ErrorCode.NONE) {
      sim.count("share: lock renewed");
      lock.expiresMs = requestedMs + LOCK_MS_MIN;
    } else this.locks.delete(`${nameOf(lock.partition)} ${lock.offset}`);
  }

  private onError(operation: string, code: number | undefined, source: Source): void {
    this.routing.invalidate(source);
    if (code === undefined || isRetriable(code)) return;
    this.sim.fail(`${this.memberId}: ${operation} of ${nameOf(source)}: ${errorName(code)}`);
  }

  /** The broker releases the records when the connection closes. */
  private reset(): void {
    this.client.disconnect(this.node);
    this.epoch = OPEN_EPOCH;
    this.registered = [];
    this.locks.clear();
  }
}
