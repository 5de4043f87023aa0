/** The state of one admin call, which lasts across its attempts. */
import { type RequestSender, viaBroker } from "../../../client/admin/requests.ts";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { awaitWithTimeout, sleep } from "../../../lib/async/clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";

/** How long a call waits for all brokers to apply its change, which is already committed. */
const PROPAGATION_MS_MAX = 2_000;
const PROPAGATION_POLL_MS = 20;

/** A retriable error, such as a timeout or a lost leadership, can also follow the write. */
function isRejection(error: unknown): boolean {
  return error instanceof KafkaError && error.errorName !== "UNKNOWN_SERVER_ERROR" &&
    (error.errorName === "UNKNOWN_TOPIC_OR_PARTITION" || !isRetriableError(error));
}

export class Session {
  mayHaveChanged = false;
  /** The topic that the first attempt of a deletion found. */
  topicId: string | null = null;

  constructor(readonly cluster: ClusterClient) {}

  /** Sends a request that changes the cluster. Read something first, so that an unreachable cluster is a certain failure. */
  async change<T>(send: () => Promise<T>): Promise<T> {
    const before = this.mayHaveChanged;
    this.mayHaveChanged = true;
    try {
      return await send();
    } catch (error) {
      if (isRejection(error)) this.mayHaveChanged = before;
      throw error;
    }
  }

  /** Waits until the brokers show a change, so that the caller's next request sees it. */
  async propagation(isVisible: (broker: RequestSender) => Promise<boolean>): Promise<void> {
    const { cluster, cluster: { clock } } = this;
    const dueMs = clock.monotonic() + PROPAGATION_MS_MAX;
    const polls = (await cluster.nodes()).map(async (node) => {
      while (clock.monotonic() < dueMs && !await isVisible(viaBroker(cluster, node))) {
        await sleep(clock, PROPAGATION_POLL_MS);
      }
    });
    // A broker that is down, or that denies the read, does not undo the change.
    await awaitWithTimeout(clock, PROPAGATION_MS_MAX, Promise.allSettled(polls));
  }
}
