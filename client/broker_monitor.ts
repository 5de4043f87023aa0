/**
 * Fails reads that wait for a dead or hung broker, long before the request timeout. A slow response alone proves
 * nothing (the caller may be throttled), so the broker is probed on a separate connection.
 *
 * `StallWatch` cannot replace this. It waits until the controller has fenced the broker, which makes it safe to
 * reroute writes but never happens without a quorum. A probe needs no controller, but proves only that this process
 * cannot reach the broker, so it may fail reads and nothing else.
 */
import { awaitWithTimeout, type Clock, systemClock } from "../lib/async/clock.ts";
import { Metadata } from "../protocol/messages/03_metadata.ts";
import { type ClusterClient, ConnectionError, type Node } from "./cluster.ts";

/** A read that is pending for this many milliseconds starts a probe. An idle fetch returns sooner. */
const PROBE_AFTER_MS = 750;

/** The probe's timeout is counted in ticks, so that one stall of our own event loop cannot use it up. */
const PROBE_TICKS_MAX = 4;
const TICK_MS = 500;

export interface BrokerMonitorOptions {
  /** Creates the client for one probe. */
  readonly open: () => ClusterClient;
  readonly clock?: Clock;
  /** The broker in this process, which is never probed. */
  readonly localId?: number;
}

const notResponding = ({ id }: Node): ConnectionError =>
  new ConnectionError(`broker ${id} is not responding`);

export class BrokerMonitor {
  private readonly clock: Clock;
  /** At most one probe per broker is in flight. It resolves to whether the broker responded in time. */
  private readonly probes = new Map<number, Promise<boolean>>();
  /** Brokers whose probe is overdue and still pending. */
  private readonly hung = new Set<number>();
  private ticksMax = PROBE_TICKS_MAX;

  constructor(private readonly options: BrokerMonitorOptions) {
    this.clock = options.clock ?? systemClock;
  }

  /**
   * Runs a read that depends on `node`, and throws `ConnectionError` if the broker stops responding. The read is
   * abandoned, not canceled, so it must have no side effects.
   */
  async read<T>(node: Node, run: () => Promise<T>): Promise<T> {
    if (node.id === this.options.localId) return await run();
    if (this.hung.has(node.id)) throw notResponding(node);
    const result = run().then((value) => ({ value }));
    for (;;) {
      const done = await awaitWithTimeout(this.clock, PROBE_AFTER_MS, result) ??
        await Promise.race([result, this.responds(node)]);
      if (done === false) throw notResponding(node);
      if (done !== true) return done.value;
    }
  }

  /** Extends the probe's timeout for a caller whose connections to healthy brokers take this long. */
  allowForConnect(connectMs: number): void {
    this.ticksMax = PROBE_TICKS_MAX + Math.floor(2 * connectMs / TICK_MS);
  }

  /** Probes a broker. */
  responds(node: Node): Promise<boolean> {
    const pending = this.probes.get(node.id);
    if (pending !== undefined) return pending;
    const client = this.options.open();
    const responded = client.sendToNode(node, Metadata, { topics: [] })
      // Any other error is a response from the broker.
      .then(() => true, (error) => !(error instanceof ConnectionError))
      .finally(() => {
        client.close();
        this.probes.delete(node.id);
        this.hung.delete(node.id);
      });
    const probe = this.awaitProbe(node, responded);
    this.probes.set(node.id, probe);
    return probe;
  }

  private async awaitProbe({ id }: Node, responded: Promise<boolean>): Promise<boolean> {
    for (let tick = 0; tick < this.ticksMax; tick++) {
      const result = await awaitWithTimeout(this.clock, TICK_MS, responded);
      if (result !== null) return result;
    }
    if (this.probes.has(id)) this.hung.add(id);
    return false;
  }
}
