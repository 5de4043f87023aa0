/**
 * The way to the active controller, wherever it is: in this process or on another node. It is asked in
 * Kafka's own requests either way (`NodeToControllerChannelManager`).
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";

/** How long a request may take where the asker does not say, in milliseconds. */
const ASK_MS_MAX = 30_000;

/** After a controller could not be reached or did not lead, the next try comes no later, in milliseconds. */
const RETRY_MS = 50;

/** Answers a request in this process, as the listener for controllers would. */
export type AnswerHere = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: Draft<Message<Q>>,
) => Promise<Decoded<Message<S>>>;

export interface ControllerChannelOptions {
  readonly nodeId: number;
  /** Who leads the metadata log, as far as is known here. */
  readonly leader: () => LeaderAndEpoch;
  readonly controllers: Pick<PeerConnections, "ask">;
  readonly answerHere: AnswerHere;
  readonly clock: Clock;
}

export class ControllerChannel implements RaftListener {
  /** Those that wait for a controller, or for its answer. */
  private readonly waiting = new Set<() => void>();
  private isClosed = false;

  constructor(private readonly options: ControllerChannelOptions) {}

  /**
   * Has the active controller answer a request. Whoever does not lead, or cannot be reached, is asked again
   * or its successor is, so a request may come twice. Rejects with REQUEST_TIMED_OUT where no controller
   * has answered within `timeoutMs`.
   */
  async ask<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    timeoutMs = ASK_MS_MAX,
  ): Promise<Decoded<Message<S>>> {
    const { clock } = this.options;
    const endMs = clock.monotonic() + timeoutMs;
    while (!this.isClosed) {
      const { leaderId } = this.options.leader();
      const answer = leaderId < 0
        ? null
        : await this.unlessReplaced(leaderId, this.askNode(leaderId, api, body), endMs);
      if (answer !== null) return answer;
      if (clock.monotonic() >= endMs) break;
      await this.pause(Math.min(endMs, clock.monotonic() + RETRY_MS));
    }
    const why = this.isClosed ? "this node stops" : `no controller answers within ${timeoutMs} ms`;
    throw new KafkaError("REQUEST_TIMED_OUT", `${api.name}: ${why}`);
  }

  /** The node's answer; null where it cannot be reached, or does not lead any more. */
  private async askNode<Q extends Fields, S extends Fields>(
    id: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>> | null> {
    const { nodeId, controllers, answerHere } = this.options;
    try {
      const answer = id === nodeId
        ? await answerHere(api, body)
        : await controllers.ask(id, api, body);
      return isToldIn(answer, formerControllerErrors(api)) ? null : answer;
    } catch (error) {
      if (error instanceof PeerGoneError) return null;
      throw error;
    }
  }

  /** What a leader was asked for. Null once another one is known, since this one may never answer. */
  private async unlessReplaced<T>(
    leaderId: number,
    asked: Promise<T>,
    endMs: number,
  ): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<null>();
    const isReplaced = () => {
      const { leaderId: now } = this.options.leader();
      return now >= 0 && now !== leaderId;
    };
    const stop = this.wakeAt(endMs, (isLate) => {
      if (isLate || this.isClosed || isReplaced()) resolve(null);
    });
    try {
      return await Promise.race([asked, promise]);
    } finally {
      stop();
    }
  }

  /** Waits for that time, or for news of the leader. */
  private pause(endMs: number): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.wakeAt(endMs, () => {
        stop();
        resolve();
      });
    });
  }

  /** Calls `wake` at that time, and until then with each news of the leader. Returns what ends that. */
  private wakeAt(endMs: number, wake: (isLate: boolean) => void): () => void {
    const { clock } = this.options;
    const timer = clock.schedule(endMs - clock.monotonic(), () => wake(true));
    const onNews = () => wake(false);
    this.waiting.add(onNews);
    return () => {
      timer.cancel();
      this.waiting.delete(onNews);
    };
  }

  private wake(): void {
    for (const onNews of [...this.waiting]) onNews();
  }

  handleLeaderChange(): void {
    this.wake();
  }

  /** Nobody is asked any more: those that wait are told. */
  close(): void {
    this.isClosed = true;
    this.wake();
  }
}

/**
 * What a node answers that does not lead: to what is asked about the quorum itself, the same as a partition's
 * former leader. KAFKA_STORAGE_ERROR comes while it ends, since its metadata log has failed.
 */
const formerControllerErrors = ({ key }: Api): readonly number[] => [
  key === DescribeQuorum.key ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NOT_CONTROLLER,
  ErrorCode.KAFKA_STORAGE_ERROR,
];

/** Whether a request failed with such an error as a whole: some APIs tell that only for each item. */
function isToldIn(answer: unknown, codes: readonly number[]): boolean {
  if (typeof answer !== "object" || answer === null) return false;
  if (Array.isArray(answer)) return isToldIn(answer[0], codes);
  const { errorCode } = answer as { errorCode?: number };
  if (errorCode !== undefined && errorCode !== ErrorCode.NONE) return codes.includes(errorCode);
  return Object.values(answer).some((field) => Array.isArray(field) && isToldIn(field, codes));
}
