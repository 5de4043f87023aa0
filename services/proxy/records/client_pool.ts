/**
 * Reuses Kafka clients between produce requests, which saves two ApiVersions requests and one Metadata request each.
 * A client serves one request at a time, so a slow request blocks no other. Other operations do not use the pool,
 * because it validates only the cached metadata of one topic.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { Deadline } from "../../../lib/async/deadline.ts";
import type { Caller, RetainedCaller, ServiceHost, TopicImage } from "../../host.ts";

/** For all callers together. The node's limit on HTTP requests bounds the leased clients. */
export const IDLE_CLIENTS_MAX = 64;
export const IDLE_MS_MAX = 30_000;

/** A client that has been used for this many topics is not reused, which bounds its metadata cache. */
export const TOPICS_MAX = 100;

/** Dispose of it once, when none of its Kafka requests is in flight. */
export interface ClientLease extends Disposable {
  readonly client: ClusterClient;
}

interface PooledClient {
  readonly key: string;
  readonly client: ClusterClient;
  readonly credential: RetainedCaller;
  /** The image of each topic at its last lease. The cached metadata is at least as recent. */
  readonly topics: Map<string, TopicImage | undefined>;
  readonly idleDeadline: Deadline;
  readonly unwatch: () => void;
  isRetired: boolean;
}

/** The port changes with each HTTP connection, and no ACL or quota depends on it. */
function keyOf({ port: _port, revocation: _revocation, ...identity }: Caller): string {
  return JSON.stringify(identity);
}

export class ClientPool implements Disposable {
  /** Least recently used first. */
  private readonly idle: PooledClient[] = [];
  private isClosed = false;

  constructor(private readonly host: ServiceHost, private readonly clock: Clock = host.clock) {}

  /** Returns a client that acts as the caller, and has no outdated metadata for the topic. */
  lease(caller: Caller, topic: string): ClientLease {
    const key = keyOf(caller);
    const pooled = this.takeIdle(key, caller) ?? this.open(key, caller);
    const image = this.host.topics.get(topic);
    const isCurrent = image !== undefined && image === pooled.topics.get(topic) &&
      this.host.permits(caller, "DESCRIBE", "TOPIC", topic);
    if (!isCurrent) pooled.client.invalidateTopic(topic);
    pooled.topics.set(topic, image);
    return { client: pooled.client, [Symbol.dispose]: () => this.release(pooled) };
  }

  private takeIdle(key: string, caller: Caller): PooledClient | null {
    const index = this.idle.findLastIndex((each) => each.key === key);
    if (index < 0) return null;
    const [pooled] = this.idle.splice(index, 1);
    pooled.idleDeadline.clear();
    // One identity can have several tokens or sessions, and only that of this request may apply.
    pooled.credential.renew(caller);
    return pooled;
  }

  private open(key: string, caller: Caller): PooledClient {
    const credential = this.host.retain(caller);
    const retire = () => this.retire(pooled);
    const pooled: PooledClient = {
      key,
      client: this.host.clientOf(credential.caller),
      credential,
      topics: new Map(),
      idleDeadline: new Deadline(this.clock, retire),
      unwatch: this.host.watchAccess(credential.caller, null, retire),
      isRetired: false,
    };
    return pooled;
  }

  private release(pooled: PooledClient): void {
    this.idle.push(pooled);
    pooled.idleDeadline.set(IDLE_MS_MAX);
    if (this.isClosed || pooled.isRetired || pooled.topics.size >= TOPICS_MAX) this.retire(pooled);
    if (this.idle.length > IDLE_CLIENTS_MAX) this.retire(this.idle[0]);
  }

  /**
   * A leased client is closed only on release, because the revocation may concern the credential of its previous
   * request. The node checks the current credential on each Kafka request.
   */
  private retire(pooled: PooledClient): void {
    pooled.isRetired = true;
    const index = this.idle.indexOf(pooled);
    if (index < 0) return;
    this.idle.splice(index, 1);
    pooled.idleDeadline.cancel();
    pooled.unwatch();
    pooled.client.close();
    pooled.credential.release();
  }

  [Symbol.dispose](): void {
    this.isClosed = true;
    while (this.idle.length > 0) this.retire(this.idle[0]);
  }
}
