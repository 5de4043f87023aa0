/** Describes what a consumer waits for, to the progress rule. `Turn` describes a running handler. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { Wait } from "../../runtime/progress.ts";
import { messageOf } from "../../runtime/thrown.ts";
import type { TopicPartition } from "../api.d.ts";
import type { Consumption } from "./consumption.ts";
import type { Partition } from "./partition.ts";

function causeSince({ lastRetry }: ClusterClient, sinceMs: number): Error | string {
  return lastRetry !== null && lastRetry.atMs >= sinceMs ? lastRetry.error : "there is no response";
}

export class Waits {
  constructor(private readonly consumption: Consumption) {}

  /** Settles like `work`, which waits for a server. */
  request<T>(subject: string, work: Promise<T>, id?: TopicPartition): Promise<T> {
    const { monitor, cluster } = this.consumption;
    return monitor.during(
      work,
      (sinceMs) => ({ ...id, code: "UNAVAILABLE", subject, cause: causeSince(cluster, sinceMs) }),
    );
  }

  /** Settles like `work`, which waits for the callback that `subject` names. */
  callback<T>(subject: string, work: Promise<T>): Promise<T> {
    const cause = "the callback has not returned";
    return this.consumption.monitor.during(work, () => ({ code: "HANDLER_STUCK", subject, cause }));
  }

  /** The waits of the background loops. */
  *current(): Iterable<Wait> {
    const { scheduler, member, groupCluster, subscription, settings } = this.consumption;
    yield* subscription.missing.values();
    for (const partition of scheduler.partitions.values()) yield* this.ofPartition(partition);
    const sinceMs = member.unconfirmedSinceMs;
    if (settings.group === null || sinceMs === undefined) return;
    const subject = `Joining or rebalancing group "${settings.group}"`;
    yield { code: "UNAVAILABLE", subject, sinceMs, cause: causeSince(groupCluster, sinceMs) };
  }

  private *ofPartition(partition: Partition): Iterable<Wait> {
    const { scheduler, member, cluster } = this.consumption;
    const { id, name, failure } = partition;
    if (failure !== null && (!partition.isPaused || failure.hasPaused)) {
      const { offset, sinceMs } = failure;
      const subject = `Processing ${name}`;
      const cause = `offset ${offset} failed: ${messageOf(failure.cause)}`;
      yield { ...id, code: "HANDLER_FAILING", subject, cause, sinceMs };
    }
    const wait = partition.isFlowing ? member.fetchWait(id) : undefined;
    if (wait === undefined) return;
    const { sinceMs, cause = causeSince(cluster, sinceMs) } = wait;
    const subject = `Fetching ${name}`;
    // Nothing is retried while the buffers are full, so that time does not count.
    yield { ...id, code: "UNAVAILABLE", subject, cause, sinceMs: sinceMs + scheduler.fullForMs };
  }
}
