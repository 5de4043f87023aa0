/** Lets the clients of a process that have equal options share connections (ADR 48). */
import { randomUUID } from "node:crypto";
import type { ClusterClient, Node } from "../../client/cluster.ts";
import { sleep } from "../../lib/async/clock.ts";
import type { RetryOptions } from "./clients.ts";

const UNSHARED_IDLE_MS = 5_000;
const BROKER_CHECK_MS = 1_000;

/** A check sends no request if another lookup is this recent. A worker's poll for delayed jobs usually is. */
const REUSE_MS_MAX = 750;

type Pool = { cluster: ClusterClient; users: Set<ClusterClient>; options: object };
const pools = new Map<string, Pool>();
const identities = new WeakMap<object, string>();

/** Functions and buffers equal only themselves. A class instance in `tls` or `sasl` can change unnoticed, so it equals nothing. */
export function keyOf(value: unknown, name = ""): string {
  if (Object(value) !== value) return `${JSON.stringify(value)}`;
  // The object literals of another realm, such as Jest's, have another prototype.
  const isLiteral = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? {}) === null;
  if (isLiteral) return `{${Object.entries(value!).map(([k, v]) => `${k}:${keyOf(v, k)}`).sort()}}`;
  if (name === "tls" || name === "sasl") return randomUUID();
  if (!identities.has(value!)) identities.set(value!, randomUUID());
  return identities.get(value!)!;
}

/** A long poll is overdue only after its wait, which would delay the failover from a hung broker. */
async function watchBrokers({ cluster, users }: Pool): Promise<void> {
  for (
    let known: readonly Node[] = [];
    !cluster.isClosed;
    await sleep(cluster.clock, BROKER_CHECK_MS)
  ) {
    const [oldest] = users;
    const { clock, lastBrokers } = cluster;
    const isRecent = lastBrokers !== null && clock.monotonic() - lastBrokers.atMs < REUSE_MS_MAX;
    // The users report an outage themselves.
    const live = isRecent ? lastBrokers.nodes : await oldest.nodes().catch(() => known);
    const hasLostBroker = known.some(({ id }) => !live.some((node) => node.id === id));
    if (hasLostBroker) users.forEach((user) => user.checkPendingRequests());
    known = live;
  }
}

/** `key` is that of the options when `open` was created. The shared connections close with their last user. */
export function openSharing(
  key: string,
  options: object,
  open: (options?: RetryOptions) => ClusterClient,
): ClusterClient {
  const pool = pools.get(key) ?? { cluster: open(), users: new Set(), options };
  const user = open({
    idleMs: UNSHARED_IDLE_MS,
    // An application can rotate its credentials by changing its options.
    shared: () => keyOf(options) === key && keyOf(pool.options) === key ? pool.cluster : undefined,
    onClose: () => {
      if (!pool.users.delete(user) || pool.users.size > 0) return;
      pools.delete(key);
      pool.cluster.close();
    },
  });
  pool.users.add(user);
  if (!pools.has(key)) void watchBrokers(pool);
  pools.set(key, pool);
  return user;
}
