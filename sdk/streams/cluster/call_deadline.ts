/** The deadline of `start` and `reset`. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { Calls } from "../../runtime/calls.ts";
import { portableClock } from "../../runtime/clock.ts";
import type { Duration } from "../api.d.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { delay } from "../runtime/waiting.ts";

const PROBE_INTERVAL_MS = 1_000;

/** Kafka's `default.api.timeout.ms`. */
const TIMEOUT_MS = 60_000;

/** A cluster that does not respond at all probably has a wrong address, so by default the call fails sooner. */
const FIRST_RESPONSE_TIMEOUT_MS = 10_000;

export class CallDeadline {
  private readonly calls = new Calls(portableClock);
  private readonly timeoutMs: number | undefined;

  constructor(private readonly name: string, timeout?: Duration) {
    this.timeoutMs = timeout === undefined ? undefined : toMilliseconds("timeout", timeout, 1);
  }

  /** At the deadline, closes `cluster` and throws `TimeoutError`. */
  run<T>(cluster: ClusterClient, work: () => Promise<T>): Promise<T> {
    const retryMs = this.timeoutMs === undefined ? undefined : Infinity;
    const response = cluster.withRetries(() => cluster.nodes(), retryMs);
    return this.limit(cluster, this.limit(cluster, response, FIRST_RESPONSE_TIMEOUT_MS).then(work));
  }

  private limit<T>(cluster: ClusterClient, work: Promise<T>, defaultMs = TIMEOUT_MS): Promise<T> {
    return this.calls.run(this.name, this.timeoutMs ?? defaultMs, cluster, work);
  }

  /**
   * A rebalance or a restoration can take any time, so this throws `TimeoutError` only if no broker responds for the
   * whole timeout. It closes `cluster`.
   */
  async whileReachable(cluster: ClusterClient, work: Promise<void>): Promise<void> {
    const done = new AbortController();
    const probe = async () => {
      for (;;) {
        await delay(done.signal, PROBE_INTERVAL_MS);
        await this.limit(cluster, cluster.withRetries(() => cluster.nodes(), Infinity));
      }
    };
    try {
      await Promise.race([work, probe()]);
    } finally {
      done.abort();
      cluster.close();
    }
  }
}
