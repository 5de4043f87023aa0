/**
 * Sends Kafka requests to the active controller, whether it runs in this process or on another node
 * (`NodeToControllerChannelManager`).
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { LeaderAndEpoch, RaftListener } from "../../raft/raft_listener.ts";

/** The least time for which a request is retried by default, in milliseconds. */
const DEFAULT_TIMEOUT_MS_MIN = 30_000;

/** The maximum backoff after a controller was unreachable or not active, in milliseconds. */
const RETRY_BACKOFF_MS = 50;

/** Handles a request in this process, as the controller listener would. */
export type LocalHandler = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: Draft<Message<Q>>,
) => Promise<Decoded<Message<S>>>;

export interface ControllerChannelOptions {
  readonly nodeId: number;
  /** Returns the last known leader of the metadata log. */
  readonly leader: () => LeaderAndEpoch;
  readonly controllers: Pick<PeerConnections, "request">;
  readonly handleLocally: LocalHandler;
  readonly clock: Clock;
  /** `request.timeout.ms` */
  readonly requestTimeoutMs: number;
}

export class ControllerChannel implements RaftListener {
  /** Callbacks of the requests that are waiting for a controller or its response. */
  private readonly waiting = new Set<() => void>();
  isClosed = false;

  constructor(private readonly options: ControllerChannelOptions) {}

  /**
   * Sends a request to the active controller. Retries, with the new leader if there is one, while
   * the controller is unreachable or not active, so a request may be delivered twice. Rejects with
   * REQUEST_TIMED_OUT if no controller responds within `timeoutMs`.
   */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    timeoutMs = Math.max(DEFAULT_TIMEOUT_MS_MIN, this.options.requestTimeoutMs),
  ): Promise<Decoded<Message<S>>> {
    const { clock } = this.options;
    const endMs = clock.monotonic() + timeoutMs;
    while (!this.isClosed) {
      const { leaderId } = this.options.leader();
      const response = leaderId < 0
        ? null
        : await this.raceLeaderChange(leaderId, this.sendTo(leaderId, api, body), endMs);
      if (response !== null) return response;
      if (clock.monotonic() >= endMs) break;
      await this.backOff(Math.min(endMs, clock.monotonic() + RETRY_BACKOFF_MS));
    }
    const reason = this.isClosed
      ? "this node is shutting down"
      : `no response from the controller within ${timeoutMs} ms`;
    throw new KafkaError("REQUEST_TIMED_OUT", `${api.name}: ${reason}`);
  }

  /**
   * Returns the node's response, or null if it is unreachable or no longer the active controller.
   */
  private async sendTo<Q extends Fields, S extends Fields>(
    id: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>> | null> {
    const { nodeId, controllers, handleLocally } = this.options;
    try {
      const response = id === nodeId
        ? await handleLocally(api, body)
        : await controllers.request(id, api, body);
      return hasRequestError(response, formerControllerErrors(api)) ? null : response;
    } catch (error) {
      if (error instanceof PeerUnreachableError) return null;
      throw error;
    }
  }

  /**
   * Waits for a leader's response. Returns null on timeout, on close, or once there is a new
   * leader, because the old one may never respond.
   */
  private async raceLeaderChange<T>(
    leaderId: number,
    pending: Promise<T>,
    endMs: number,
  ): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<null>();
    const isReplaced = () => {
      const { leaderId: currentId } = this.options.leader();
      return currentId >= 0 && currentId !== leaderId;
    };
    const stop = this.wakeAt(endMs, (isTimedOut) => {
      if (isTimedOut || this.isClosed || isReplaced()) resolve(null);
    });
    try {
      return await Promise.race([pending, promise]);
    } finally {
      stop();
    }
  }

  /** Waits until `endMs` or the next leader change. */
  private backOff(endMs: number): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.wakeAt(endMs, () => {
        stop();
        resolve();
      });
    });
  }

  /**
   * Calls `wake` at `endMs`, and on every leader change before that. Returns a function that
   * cancels both.
   */
  private wakeAt(endMs: number, wake: (isTimedOut: boolean) => void): () => void {
    const { clock } = this.options;
    const timer = clock.schedule(endMs - clock.monotonic(), () => wake(true));
    const onChange = () => wake(false);
    this.waiting.add(onChange);
    return () => {
      timer.cancel();
      this.waiting.delete(onChange);
    };
  }

  private wake(): void {
    for (const onChange of [...this.waiting]) onChange();
  }

  handleLeaderChange(): void {
    this.wake();
  }

  /** Fails all pending and future requests. */
  close(): void {
    this.isClosed = true;
    this.wake();
  }
}

/**
 * The errors of a node that is no longer the active controller. DescribeQuorum uses the same error
 * as a former partition leader. KAFKA_STORAGE_ERROR means that the node is exiting because its
 * metadata log has failed.
 */
const formerControllerErrors = ({ key }: Api): readonly number[] => [
  key === DescribeQuorum.key ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NOT_CONTROLLER,
  ErrorCode.KAFKA_STORAGE_ERROR,
];

/**
 * Whether the entire request failed with one of these codes. Some APIs report that only per item.
 */
function hasRequestError(response: unknown, codes: readonly number[]): boolean {
  if (typeof response !== "object" || response === null) return false;
  if (Array.isArray(response)) return hasRequestError(response[0], codes);
  const { errorCode } = response as { errorCode?: number };
  if (errorCode !== undefined && errorCode !== ErrorCode.NONE) return codes.includes(errorCode);
  return Object.values(response).some((field) =>
    Array.isArray(field) && hasRequestError(field, codes)
  );
}
