/** Lets the clients of a process that have equal options share connections (ADR 64). */
import type { ClusterClient, Node } from "../../client/cluster.ts";
import { sleep } from "../../lib/async/clock.ts";
import type { ConnectionOptions } from "../connection.d.ts";
import type { RetryOptions } from "./clients.ts";
import { copyOf, isClassInstance, keyOf } from "./connection_key.ts";

/** How long a client keeps an unused connection that it does not share. */
const IDLE_MS = 5_000;

/** How often a pool checks for fenced brokers. A single broker has no failover. */
const BROKER_CHECK_MS = 1_000;
const SINGLE_BROKER_CHECK_MS = 10_000;

type Open = (options?: RetryOptions) => ClusterClient;

interface Pool {
  readonly cluster: ClusterClient;
  readonly users: Set<ClusterClient>;
}

const pools = new Map<string, Pool>();

/** A long poll is overdue only after its wait, which would delay the failover from a hung broker. */
async function watchBrokers({ cluster, users }: Pool): Promise<void> {
  let known: readonly Node[] = [];
  for (;;) {
    await sleep(cluster.clock, known.length === 1 ? SINGLE_BROKER_CHECK_MS : BROKER_CHECK_MS);
    const [oldest] = users;
    if (oldest === undefined) return;
    // The users report an outage themselves.
    const live = await oldest.nodes().catch(() => known);
    const hasLostBroker = known.some(({ id }) => !live.some((node) => node.id === id));
    if (hasLostBroker) { for (const user of users) user.checkPendingRequests(); }
    known = live;
  }
}

export class SharingClients {
  /** Equal for the instances that share connections. */
  readonly key: string;
  private readonly current: ConnectionOptions;
  private readonly initial: ConnectionOptions;
  private readonly initialKey: string;

  /** `open` uses `options`, and `factoryOf` returns the same kind of function for a copy of them. */
  constructor(
    { bootstrapServers, clientId, tls, sasl }: ConnectionOptions,
    private readonly open: Open,
    private readonly factoryOf: (options: ConnectionOptions) => Open,
  ) {
    this.current = { bootstrapServers, clientId, tls, sasl };
    this.initial = copyOf(this.current);
    this.initialKey = keyOf(this.initial);
    // A class instance can change unnoticed, and each simulation has its own network.
    const owner = [tls, sasl].some(isClassInstance) ? this : globalThis.Deno?.connect;
    this.key = this.initialKey + keyOf(owner);
  }

  private createPool(): Pool {
    const pool = { cluster: this.factoryOf(this.initial)(), users: new Set<ClusterClient>() };
    pools.set(this.key, pool);
    void watchBrokers(pool);
    return pool;
  }

  /** The shared connections close with the last client that uses them. */
  openCluster(): ClusterClient {
    const { cluster, users } = pools.get(this.key) ?? this.createPool();
    const user: ClusterClient = this.open({
      idleMs: IDLE_MS,
      // The pool has the initial credentials, so a client stops using it once they are rotated.
      shared: () => keyOf(this.current) === this.initialKey ? cluster : undefined,
      onClose: () => {
        if (!users.delete(user) || users.size > 0) return;
        pools.delete(this.key);
        cluster.close();
      },
    });
    users.add(user);
    return user;
  }
}
