/**
 * Brings the proposals of all partitions that this node leads to the controller (AlterPartition, KIP-497): one
 * request at a time, with all that have come up by then (`AlterPartitionManager` in Kafka).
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
import type { InSyncProposal } from "./isr.ts";

/** After how long a request is sent again that nobody could answer, in milliseconds. */
const RETRY_MS = 50;

/**
 * After how long a proposal is made again about which the controller knows another state of the partition than
 * this node, in milliseconds: mostly the metadata has overtaken it by then.
 */
const STALE_RETRY_MS = 1000;

/** The most partitions in one request. A response is applied in a single event loop iteration. */
const PARTITIONS_MAX = 1000;

type Request = Draft<typeof AlterPartitionRequest>;
type Response = Decoded<typeof AlterPartitionResponse>;
type PartitionAnswer = Response["topics"][number]["partitions"][number];

/** The controller has looked at the present state of the partition, and changed nothing. */
const REFUSALS: ReadonlySet<ErrorName> = new Set(["INELIGIBLE_REPLICA", "OPERATION_NOT_ATTEMPTED"]);

export interface InSyncProposalsOptions {
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Has the active controller answer; rejects where none can be reached. */
  readonly alterPartition: (request: Request) => Promise<Response>;
}

const keyOf = (topicId: string, partition: number) => `${topicId}/${partition}`;

export class InSyncProposals {
  /** The latest of each partition, until the controller has answered it. */
  private readonly unanswered = new Map<string, InSyncProposal>();
  private isAsking = false;
  private readonly timers = new Set<Timer>();
  private isStopped = false;

  constructor(private readonly options: InSyncProposalsOptions) {}

  /** Takes the place of an earlier proposal of the same partition. */
  add(proposal: InSyncProposal): void {
    this.unanswered.set(keyOf(proposal.topicId, proposal.partition), proposal);
    this.send();
  }

  private send(): void {
    if (this.isAsking || this.isStopped) return;
    const asked = this.takeOpen();
    if (asked.length === 0) return;
    this.isAsking = true;
    this.ask(asked).then((isAnswered) => {
      if (isAnswered) this.goOn();
      else this.later(RETRY_MS, () => this.goOn());
    });
  }

  private goOn(): void {
    this.isAsking = false;
    this.send();
  }

  private later(delayMs: number, run: () => void): void {
    if (this.isStopped) return;
    const timer = this.options.clock.schedule(delayMs, () => {
      this.timers.delete(timer);
      run();
    });
    this.timers.add(timer);
  }

  private takeOpen(): InSyncProposal[] {
    const open: InSyncProposal[] = [];
    for (const [key, proposal] of this.unanswered) {
      if (!proposal.isOpen) this.unanswered.delete(key);
      else if (open.length < PARTITIONS_MAX) open.push(proposal);
    }
    return open;
  }

  /** Returns whether there was an answer. */
  private async ask(asked: readonly InSyncProposal[]): Promise<boolean> {
    const { alterPartition, logger } = this.options;
    let response: Response;
    try {
      response = await alterPartition(this.requestOf(asked));
    } catch (error) {
      logger.debug("the controller cannot be asked for in-sync sets", { error: String(error) });
      return false;
    }
    if (response.errorCode !== ErrorCode.NONE) {
      const error = errorName(response.errorCode);
      logger.warn("the controller takes no proposals of in-sync sets", { error });
      return false;
    }
    this.settle(asked, response);
    return true;
  }

  private requestOf(asked: readonly InSyncProposal[]): Request {
    const topics = Map.groupBy(asked, ({ topicId }) => topicId);
    return {
      brokerId: this.options.nodeId,
      brokerEpoch: this.options.brokerEpoch(),
      topics: Array.from(topics, ([topicId, proposals]) => ({
        topicId,
        partitions: proposals.map(({ partition, leaderEpoch, partitionEpoch, isr }) => ({
          partitionIndex: partition,
          leaderEpoch,
          partitionEpoch,
          newIsrWithEpochs: [...isr],
          leaderRecoveryState: LeaderRecoveryState.RECOVERED,
        })),
      })),
    };
  }

  private settle(asked: readonly InSyncProposal[], { topics }: Response): void {
    const answers = new Map<string, PartitionAnswer>();
    for (const { topicId, partitions } of topics) {
      for (const answer of partitions) answers.set(keyOf(topicId, answer.partitionIndex), answer);
    }
    const stale: InSyncProposal[] = [];
    for (const proposal of asked) {
      const key = keyOf(proposal.topicId, proposal.partition);
      if (this.unanswered.get(key) === proposal) this.unanswered.delete(key);
      const answer = answers.get(key);
      if (answer === undefined || !this.settleOne(proposal, answer)) stale.push(proposal);
    }
    if (stale.length === 0) return;
    this.later(STALE_RETRY_MS, () => {
      for (const proposal of stale) {
        // The partition may have a newer one, for which its leader waits.
        if (!this.unanswered.has(keyOf(proposal.topicId, proposal.partition))) this.add(proposal);
      }
    });
  }

  /** Returns whether the proposal is done with. */
  private settleOne(proposal: InSyncProposal, answer: PartitionAnswer): boolean {
    const { errorCode, isr, leaderId: leader, leaderEpoch, leaderRecoveryState } = answer;
    if (errorCode === ErrorCode.NONE) {
      const { partitionEpoch } = answer;
      proposal.committed({ isr, leader, leaderEpoch, leaderRecoveryState, partitionEpoch });
      return true;
    }
    const error = errorName(errorCode);
    const { topicId, partition } = proposal;
    this.options.logger.debug("an in-sync set is refused", { topicId, partition, error });
    if (!REFUSALS.has(error)) return false;
    proposal.refused();
    return true;
  }

  /** Asks nothing any more. */
  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
    this.timers.clear();
    this.unanswered.clear();
  }
}
