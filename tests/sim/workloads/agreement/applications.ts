/** The applications that write records and group offsets, and enter them into the model. */
import { ErrorCode, errorName } from "../../../../protocol/errors.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import { RejectedError, type TransactionVersion } from "../../clients/transactional_producer.ts";
import type { Simulation } from "../../core/simulation.ts";
import { describeWrite, type Model, type Transaction, type Write } from "./model.ts";
import { Session, SessionKilledError } from "./session.ts";
import { EVENTS, OFFSETS, OUTPUT_TOPICS, TABLE, WRITTEN_TOPICS } from "./variant.ts";

/** The range of keys moves, so that a later record does not hide a missed tombstone. */
const KEY_STEP_MS = 600;
const KEYS = 3;
const TOMBSTONE_PERCENT = 40;
const COMMIT_PERCENT = 60;
const RESTART_PERCENT = 8;
const TRANSACTION_WRITES_MAX = 4;

/** After these errors, a producer must restart. After any other, it aborts and continues. */
const FATAL_ERRORS = ["PRODUCER_FENCED", "INVALID_TXN_STATE", "INVALID_PRODUCER_ID_MAPPING"];

function nextKey(sim: Simulation, owner: string): string {
  return `${owner}-${Math.floor(sim.nowMs / KEY_STEP_MS) + sim.between(1, KEYS)}`;
}

export interface Application {
  readonly name: string;
  /** The latest response, which explains a stall. */
  readonly status: string;
  /** Performs one random operation. */
  step(): Promise<unknown>;
  /** Writes to all of its topics and commits. Returns whether that succeeded. */
  probe(): Promise<boolean>;
  /** Ends the process. The next operation starts another one. */
  kill(): void;
}

export class ProducerApplication implements Application {
  private readonly sim: Simulation;
  private session: Session | null = null;
  /** The transactions whose markers may not all be written yet. */
  private incomplete: Transaction[] = [];
  private transactions = 0;

  constructor(
    private readonly client: SimulatedClient,
    private readonly model: Model,
    readonly name: string,
    private readonly version: TransactionVersion | null,
  ) {
    this.sim = client.sim;
  }

  get status(): string {
    return this.session?.status ?? "not started";
  }

  kill(): void {
    if (this.session !== null) this.session.isKilled = true;
  }

  async step(): Promise<void> {
    const { sim } = this;
    const choices = this.version === null ? [EVENTS, TABLE, TABLE] : WRITTEN_TOPICS;
    const length = sim.between(1, TRANSACTION_WRITES_MAX);
    const topics = Array.from({ length }, () => sim.pick(choices));
    await this.attempt(topics, sim.chance(COMMIT_PERCENT), async () => {
      await this.client.think();
      if (sim.chance(RESTART_PERCENT / length)) this.kill();
    });
    if (sim.chance(50)) await this.client.think();
  }

  probe(): Promise<boolean> {
    return this.attempt(this.version === null ? OUTPUT_TOPICS : WRITTEN_TOPICS, true);
  }

  private async attempt(
    topics: readonly string[],
    commits: boolean,
    afterWrite?: () => Promise<void>,
  ): Promise<boolean> {
    try {
      if (this.session === null || this.session.isKilled) {
        this.session = new Session(this.client, this.name, this.version);
        await this.init(this.session);
      }
      const { session } = this;
      const transaction = this.begin(session);
      for (const topic of topics) {
        if (!await this.write(session, transaction, topic)) return false;
        await afterWrite?.();
      }
      if (transaction !== null) await this.end(session, transaction, commits);
      return true;
    } catch (error) {
      if (!(error instanceof RejectedError || error instanceof SessionKilledError)) throw error;
      this.sim.log(`${this.name} exits: ${error}`);
      this.sim.count("producer restarted");
      this.kill();
      return false;
    }
  }

  private async init(session: Session): Promise<void> {
    const interval = await session.init();
    this.sim.log(`${this.name} is producer ${session.producerId}, epoch ${session.producerEpoch}`);
    for (const transaction of this.incomplete) {
      if (!transaction.isCommitRequested) transaction.decision ??= interval;
    }
    this.completeAllExcept(null);
  }

  private completeAllExcept(current: Transaction | null): void {
    for (const each of this.incomplete) if (each !== current) each.completedMs = this.sim.nowMs;
    this.incomplete = current === null ? [] : [current];
  }

  private begin({ producerId, producerEpoch }: Session): Transaction | null {
    if (this.version === null) return null;
    const transaction = {
      name: `${this.name}/${this.transactions++}@${producerId}:${producerEpoch}`,
      version: this.version,
      producerId,
      startMs: this.sim.nowMs,
      isCommitRequested: false,
      decision: null,
      completedMs: Infinity,
    };
    this.incomplete.push(transaction);
    return transaction;
  }

  /** Returns false if the write failed, and the producer has recovered without a restart. */
  private async write(
    session: Session,
    transaction: Transaction | null,
    topic: string,
  ): Promise<boolean> {
    const { sim, name } = this;
    const isTombstone = topic === TABLE && sim.chance(TOMBSTONE_PERCENT);
    const write = this.model.add({ topic, key: nextKey(sim, name), isTombstone, transaction });
    try {
      await session.send(write);
    } catch (error) {
      sim.log(`${name} failed to send ${describeWrite(write)}: ${error}`);
      if (!(error instanceof RejectedError) || FATAL_ERRORS.includes(error.errorName)) throw error;
      if (transaction !== null) await this.end(session, transaction, false);
      if (this.version !== 2) await this.init(session);
      return false;
    }
    sim.log(`${name} sent ${describeWrite(write)}`);
    this.completeAllExcept(transaction);
    return true;
  }

  private async end(session: Session, transaction: Transaction, commits: boolean): Promise<void> {
    if (session.isKilled) throw new SessionKilledError();
    transaction.isCommitRequested = commits;
    transaction.decision = await session.end(commits);
    const outcome = commits ? "committed" : "aborted";
    this.sim.log(`${transaction.name} is ${outcome}`);
    this.sim.count(`transaction ${outcome}`);
  }
}

/** Commits and deletes group offsets without transactions. */
export class OffsetApplication implements Application {
  readonly name = "group";
  status = "no response";

  constructor(private readonly client: SimulatedClient, private readonly model: Model) {}

  /** The application has no state to lose. */
  kill(): void {}

  async step(): Promise<void> {
    await this.write(this.client.sim.chance(TOMBSTONE_PERCENT));
    await this.client.think();
  }

  async probe(): Promise<boolean> {
    while (!await this.write(false)) await this.client.backOff();
    return true;
  }

  private async write(isTombstone: boolean): Promise<boolean> {
    const { client, client: { sim }, name } = this;
    const node = await client.coordinatorOf(0, name);
    const key = nextKey(sim, name);
    const write = this.model.add({ topic: OFFSETS, key, isTombstone, transaction: null });
    const fromMs = sim.nowMs;
    const code = await this.send(node, write) ?? ErrorCode.NETWORK_EXCEPTION;
    this.status = errorName(code);
    sim.log(`${name} sent ${describeWrite(write)}: ${this.status}`);
    if (code === ErrorCode.NONE) write.acknowledgment = { fromMs, toMs: sim.nowMs };
    else client.invalidateCoordinators();
    return code === ErrorCode.NONE;
  }

  private async send(node: number, write: Write): Promise<number | undefined> {
    const partitions = [{ partitionIndex: 0, committedOffset: write.id }];
    const body = { groupId: write.key, topics: [{ name: EVENTS, partitions }] };
    if (write.isTombstone) {
      const [response] = await this.client.send(node, OffsetDelete, 0, [body]);
      return response?.errorCode || response?.topics[0].partitions[0].errorCode;
    }
    const [response] = await this.client.send(node, OffsetCommit, 8, [body]);
    return response?.topics[0].partitions[0].errorCode;
  }
}
