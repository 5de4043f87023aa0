/**
 * Sends ISR proposals to the controller (AlterPartition, KIP-497; `AlterPartitionManager` in
 * Kafka). One request is in flight at a time, and it batches all queued proposals.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { ErrorCode, type ErrorName, errorName } from "../../protocol/errors.ts";
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import type { Decoded, Draft } from "../../protocol/schema/schema.ts";
import { LeaderRecoveryState } from "../image/metadata_image.ts";
import type { IsrProposal } from "./isr.ts";

/** Backoff after a failed request. */
const RETRY_MS = 50;

/**
 * Backoff for a proposal based on stale partition state. Usually newer metadata has superseded it
 * by then.
 */
const STALE_RETRY_MS = 1000;

/**
 * Maximum number of partitions per request. A response is applied in a single event loop iteration.
 */
const PARTITIONS_MAX = 1000;

type Request = Draft<typeof AlterPartitionRequest>;
type Response = Decoded<typeof AlterPartitionResponse>;
type PartitionResponse = Response["topics"][number]["partitions"][number];

/** Errors which guarantee that the proposal was not and will not be committed. */
const DEFINITE_REJECTIONS: ReadonlySet<ErrorName> = new Set([
  "INELIGIBLE_REPLICA",
  "OPERATION_NOT_ATTEMPTED",
]);

export interface IsrProposalsOptions {
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Sends a request to the active controller. Rejects if it cannot be reached. */
  readonly alterPartition: (request: Request, timeoutMs?: number) => Promise<Response>;
}

const keyOf = (topicId: string, partition: number) => `${topicId}/${partition}`;

export class IsrProposals {
  /** The latest proposal for each partition, until the controller responds. */
  private readonly pending = new Map<string, IsrProposal>();
  private isInFlight = false;
  private readonly timers = new Set<Timer>();
  private isStopped = false;

  constructor(private readonly options: IsrProposalsOptions) {}

  /** Queues a proposal, replacing any earlier one for the same partition. */
  add(proposal: IsrProposal): void {
    this.pending.set(keyOf(proposal.topicId, proposal.partition), proposal);
    this.send();
  }

  private send(): void {
    if (this.isInFlight || this.isStopped) return;
    const batch = this.nextBatch();
    if (batch.length === 0) return;
    this.isInFlight = true;
    this.sendRequest(batch).then((succeeded) => {
      if (succeeded) this.sendNext();
      else this.runAfter(RETRY_MS, () => this.sendNext());
    });
  }

  private sendNext(): void {
    this.isInFlight = false;
    this.send();
  }

  private runAfter(delayMs: number, run: () => void): void {
    if (this.isStopped) return;
    const timer = this.options.clock.schedule(delayMs, () => {
      this.timers.delete(timer);
      run();
    });
    this.timers.add(timer);
  }

  private nextBatch(): IsrProposal[] {
    const open: IsrProposal[] = [];
    for (const [key, proposal] of this.pending) {
      if (!proposal.isOpen) this.pending.delete(key);
      else if (open.length < PARTITIONS_MAX) open.push(proposal);
    }
    return open;
  }

  /** Sends one request. Returns false if it failed and must be retried. */
  private async sendRequest(batch: readonly IsrProposal[]): Promise<boolean> {
    const { alterPartition, logger } = this.options;
    let response: Response;
    try {
      response = await alterPartition(this.requestOf(batch));
    } catch (error) {
      logger.debug("failed to send ISR update (AlterPartition) to the controller", {
        error: String(error),
      });
      return false;
    }
    if (response.errorCode !== ErrorCode.NONE) {
      const error = errorName(response.errorCode);
      logger.warn("controller rejected the ISR update (AlterPartition)", { error });
      return false;
    }
    this.handleResponse(batch, response);
    return true;
  }

  private requestOf(batch: readonly IsrProposal[]): Request {
    const topics = Map.groupBy(batch, ({ topicId }) => topicId);
    return {
      brokerId: this.options.nodeId,
      brokerEpoch: this.options.brokerEpoch(),
      topics: Array.from(topics, ([topicId, proposals]) => ({
        topicId,
        partitions: proposals.map(({ partition, leaderEpoch, partitionEpoch, isr, removal }) => ({
          partitionIndex: partition,
          leaderEpoch,
          partitionEpoch,
          newIsrWithEpochs: [...isr],
          leaderRecoveryState: removal ?? LeaderRecoveryState.RECOVERED,
        })),
      })),
    };
  }

  private handleResponse(batch: readonly IsrProposal[], { topics }: Response): void {
    const results = new Map<string, PartitionResponse>();
    for (const { topicId, partitions } of topics) {
      for (const result of partitions) results.set(keyOf(topicId, result.partitionIndex), result);
    }
    const stale: IsrProposal[] = [];
    for (const proposal of batch) {
      const key = keyOf(proposal.topicId, proposal.partition);
      if (this.pending.get(key) === proposal) this.pending.delete(key);
      const result = results.get(key);
      if (result === undefined || !this.handlePartitionResponse(proposal, result)) {
        stale.push(proposal);
      }
    }
    if (stale.length === 0) return;
    this.runAfter(STALE_RETRY_MS, () => {
      for (const proposal of stale) {
        // Do not replace a newer proposal that the leader is waiting for.
        if (!this.pending.has(keyOf(proposal.topicId, proposal.partition))) this.add(proposal);
      }
    });
  }

  /** Returns false if the proposal must be retried. */
  private handlePartitionResponse(proposal: IsrProposal, result: PartitionResponse): boolean {
    const { errorCode, isr, leaderId: leader, leaderEpoch, leaderRecoveryState } = result;
    if (errorCode === ErrorCode.NONE) {
      const { partitionEpoch } = result;
      proposal.committed({ isr, leader, leaderEpoch, leaderRecoveryState, partitionEpoch });
      return true;
    }
    const error = errorName(errorCode);
    const { topicId, partition } = proposal;
    this.options.logger.debug("controller rejected the ISR update for a partition", {
      topicId,
      partition,
      error,
    });
    if (!DEFINITE_REJECTIONS.has(error) && proposal.removal === undefined) return false;
    proposal.rejected(error);
    return true;
  }

  /** Drops all proposals and stops sending. */
  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
    this.timers.clear();
    this.pending.clear();
  }
}
