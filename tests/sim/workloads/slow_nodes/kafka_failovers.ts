/** Tracks the failovers that Kafka would have too. Only these may lose acknowledged acks=1 records. */
import type { Acknowledgment } from "../../clients/paced_producer.ts";
import type { WatchedCluster } from "./cluster.ts";

const SESSION_EXPIRED = /^fenced broker: .*session timed out/;

/** A broker that is fenced for a refused connection would keep its session for this long in Kafka. */
const SESSION_REST_MS = 9000;

const CHECK_INTERVAL_MS = 100;

export class KafkaFailovers {
  /** The last time at which each broker was down, or without a session. */
  private readonly lastFailedMs = new Map<number, number>();
  /** When the session of each fenced broker expires, or has expired. */
  private readonly expiriesMs = new Map<number, number>();

  constructor(private readonly cluster: WatchedCluster) {
    const { sim, watcher } = cluster;
    watcher.fenceListeners.push((id) => {
      if (!this.expiriesMs.has(id)) this.expiriesMs.set(id, sim.nowMs + SESSION_REST_MS);
    });
    cluster.onLogLine(SESSION_EXPIRED, (line) => {
      const id = Number(/"broker":(\d+)/.exec(line)![1]);
      this.expiriesMs.set(id, sim.nowMs);
      this.onFailed(id);
    });
    cluster.every(CHECK_INTERVAL_MS, () => this.checkSessions());
  }

  /** Records that a broker has just crashed or stopped, or has no session. */
  onFailed(id: number): void {
    this.lastFailedMs.set(id, this.cluster.sim.nowMs);
  }

  mayLose({ leader, createdMs }: Acknowledgment): boolean {
    return createdMs <= (this.lastFailedMs.get(leader) ?? -Infinity);
  }

  private checkSessions(): void {
    const { sim, watcher } = this.cluster;
    for (const [id, expiryMs] of this.expiriesMs) {
      if (!watcher.image.brokers.get(id)!.fenced) this.expiriesMs.delete(id);
      else if (sim.nowMs >= expiryMs) this.onFailed(id);
    }
  }
}
