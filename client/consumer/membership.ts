/**
 * Runs a consumer's session: it selects the protocol, sends heartbeats, also while a rebalance listener runs, and
 * detects that the session has expired.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { type ClusterClient, isRetriableError } from "../cluster.ts";
import { ClassicSession } from "./classic_session.ts";
import {
  type Assigned,
  ConsumerSession,
  type MemberIdentity,
  NO_PARTITIONS,
  type Session,
  SESSION_TIMEOUT_MS,
  type SessionTimings,
} from "./group_session.ts";
import { StandaloneSession } from "./standalone_session.ts";

/** The backoff after a failed heartbeat. */
const RETRY_BACKOFF_MS = 1_000;

/** How long `leave` waits for a request in flight, which may itself be waiting for other members. */
const LEAVE_WAIT_MS = 1_000;

/** These errors mean that the cluster or the group does not support the consumer protocol (KIP-848). */
const NEEDS_CLASSIC: readonly ErrorName[] = ["UNSUPPORTED_VERSION", "GROUP_ID_NOT_FOUND"];

const GROUP_RESOURCE_TYPE = 32;
const SESSION_TIMEOUT_CONFIG = "consumer.session.timeout.ms";

export interface MembershipOptions extends SessionTimings {
  readonly cluster: ClusterClient;
  /** A separate client for heartbeats and for JoinGroup, which blocks its connection (default: `cluster`). */
  readonly groupCluster?: ClusterClient;
  /** If null, a subscription covers all partitions, and nothing is committed. */
  readonly groupId: string | null;
  /** Default: "consumer" (KIP-848) if the cluster and the group support it. */
  readonly protocol?: "consumer" | "classic";
  /**
   * `group.instance.id`, under the consumer protocol only. A new consumer evicts the member that has this ID, so it
   * does not wait for a crashed predecessor's session timeout. That member fails with UNRELEASED_INSTANCE_ID.
   */
  readonly instanceId?: string;
  /** Caps the coordinator's heartbeat interval, which speeds up rebalances. */
  readonly heartbeatMsMax?: number | (() => number);
  readonly clock?: Clock;
}

/** Calls of `revoke` and `assign` never overlap. */
export interface AssignmentOwner {
  /** Whether the session expires locally. If so, failed heartbeats are retried without being reported. */
  readonly expiresLocally: boolean;
  hasPartitions(): boolean;
  revoke(retained: Assigned, isLost: boolean): Promise<void>;
  assign(assigned: Assigned): Promise<void>;
  /** Called immediately, even during `revoke` or `assign`. A call of `revoke` follows. */
  onLost(): void;
  onError(error: unknown): void;
}

export class Membership {
  private session: Session;
  private topics: readonly string[] = [];
  private state: "active" | "leaving" | "left" = "active";
  /** Set from the loss of the partitions until the member starts to rejoin. Assignments are ignored meanwhile. */
  private isLost = false;
  private renewedMs = Infinity;
  private sessionTimeoutMs: number;
  private expiry: Timer | null = null;
  /** Resolves once all queued calls of the owner have ended. */
  private changes: Promise<void> = Promise.resolve();
  private running: Promise<void> = Promise.resolve();
  private woken = Promise.withResolvers<void>();
  private readonly createdMs: number;
  private readonly clock: Clock;
  private readonly cluster: ClusterClient;

  constructor(
    private readonly options: MembershipOptions,
    private readonly owner: AssignmentOwner,
  ) {
    this.cluster = options.groupCluster ?? options.cluster;
    this.clock = options.clock ?? this.cluster.clock;
    this.createdMs = this.cluster.clock.monotonic();
    this.sessionTimeoutMs = options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS;
    this.session = this.createSession(options.protocol ?? "consumer");
  }

  get identity(): MemberIdentity | undefined {
    return this.session.identity;
  }

  /** The monotonic time since which the coordinator has not confirmed this member. */
  get unconfirmedSinceMs(): number {
    return this.renewedMs === Infinity ? this.createdMs : this.renewedMs + this.session.heartbeatMs;
  }

  /** See `Session.topicIds`. */
  assignedTopicId(topic: string): string | undefined {
    return this.session.topicIds?.get(topic);
  }

  private createSession(protocol: "consumer" | "classic"): Session {
    const { groupId } = this.options;
    const options = {
      ...this.options,
      cluster: this.cluster,
      onAssignment: (assigned: Assigned, isLost = false) => this.apply(assigned, isLost),
      onRenewed: (sentMs: number) => this.renew(sentMs),
    };
    if (groupId === null) return new StandaloneSession(options);
    return new (protocol === "classic" ? ClassicSession : ConsumerSession)({ ...options, groupId });
  }

  subscribe(topics: readonly string[]): void {
    this.topics = topics;
    this.session.subscribe(topics);
    this.wake();
  }

  /** Sends the next heartbeat now. */
  wake(): void {
    this.woken.resolve();
  }

  /** Starts the heartbeats, unless it throws. A classic group is joined in the background. */
  start(): Promise<void> {
    const joining = this.join();
    this.running = joining.then(() => this.sendHeartbeats(), () => this.stop());
    return joining;
  }

  private async join(): Promise<void> {
    const { protocol, groupId, sessionTimeoutMs } = this.options;
    if (this.session instanceof ClassicSession) return;
    try {
      while (this.isRunning && await this.exchange() === 0);
    } catch (error) {
      // The member has been admitted, and abandoning it would block its partitions.
      if (this.renewedMs < Infinity) return this.report(error);
      const needsClassic = error instanceof KafkaError && NEEDS_CLASSIC.includes(error.errorName);
      if (!needsClassic || protocol !== undefined) throw error;
      this.session = this.createSession("classic");
      return this.session.subscribe(this.topics);
    }
    if (this.owner.expiresLocally && groupId !== null && sessionTimeoutMs === undefined) {
      this.loadSessionTimeout(groupId).catch((error) => {
        if (!(error instanceof KafkaError)) this.report(error);
      });
    }
  }

  /** Under KIP-848, the broker sets the timeout. If it does not disclose it, Kafka's default is assumed. */
  private async loadSessionTimeout(resourceName: string): Promise<void> {
    const configurationKeys = [SESSION_TIMEOUT_CONFIG];
    const { results } = await this.cluster.sendToCoordinator(resourceName, DescribeConfigs, {
      resources: [{ resourceType: GROUP_RESOURCE_TYPE, resourceName, configurationKeys }],
    });
    const config = results[0]?.configs.find(({ name }) => name === SESSION_TIMEOUT_CONFIG);
    this.sessionTimeoutMs = Number(config?.value) || this.sessionTimeoutMs;
    this.renew(this.renewedMs);
  }

  private get isRunning(): boolean {
    return this.state !== "left" && !this.cluster.isClosed;
  }

  private async exchange(): Promise<number> {
    if (this.isLost) {
      await this.changes;
      if (!this.isRunning) return 0;
      this.session.reset();
      this.isLost = false;
    }
    const waitMs = await this.session.exchange();
    return this.isLost ? 0 : waitMs;
  }

  private async sendHeartbeats(): Promise<void> {
    while (this.isRunning) {
      const waitMs = await this.exchange().catch((error) => {
        this.report(error);
        return null;
      });
      if (waitMs === 0 || !this.isRunning) continue;
      await this.wait(waitMs === null ? RETRY_BACKOFF_MS : this.capped(waitMs));
    }
  }

  private capped(heartbeatMs: number): number {
    const { heartbeatMsMax: max = Infinity } = this.options;
    return Math.min(heartbeatMs, typeof max === "number" ? max : max());
  }

  private async wait(delayMs: number): Promise<void> {
    this.woken = Promise.withResolvers();
    const timer = this.clock.schedule(delayMs, this.woken.resolve);
    await this.woken.promise;
    timer.cancel();
  }

  private report(error: unknown): void {
    if (!this.owner.expiresLocally || !isRetriableError(error)) this.owner.onError(error);
  }

  private enqueue(change: () => Promise<void>): Promise<void> {
    return this.changes = this.changes.then(change).catch(this.owner.onError);
  }

  /** Applies an assignment, and sends heartbeats until the owner has accepted it. */
  private async apply(assigned: Assigned, isLost: boolean): Promise<void> {
    if (isLost && this.owner.hasPartitions()) this.lose();
    const isCurrent = () => this.state === "active" && this.check();
    let isDone = false;
    const applied = this.enqueue(async () => {
      if (isCurrent()) await this.owner.revoke(assigned, false).catch(this.owner.onError);
      if (isCurrent()) await this.owner.assign(assigned);
    }).then(() => {
      isDone = true;
      this.wake();
    });
    const needsHeartbeat = () => !isDone && !this.isLost && this.isRunning;
    while (needsHeartbeat()) {
      await this.wait(this.capped(this.session.heartbeatMs));
      try {
        if (needsHeartbeat() && !await this.session.keepAlive()) this.lose();
      } catch (error) {
        this.report(error);
      }
    }
    await applied;
  }

  /** The coordinator's timer started after `sentMs`, so the session expires here first. */
  private renew(sentMs: number): void {
    this.renewedMs = sentMs;
    this.expiry?.cancel();
    if (!this.owner.expiresLocally || !this.isRunning) return;
    const remainingMs = sentMs + this.sessionTimeoutMs - this.cluster.clock.monotonic();
    this.expiry = this.cluster.clock.schedule(remainingMs, () => {
      if (this.owner.hasPartitions()) this.lose();
    });
  }

  /** Returns whether the assignment is still valid. After a process pause, the expiry timer may not have run yet. */
  check(): boolean {
    const isExpired = this.owner.expiresLocally &&
      this.cluster.clock.monotonic() >= this.renewedMs + this.sessionTimeoutMs;
    if (isExpired && this.owner.hasPartitions()) this.lose();
    return !this.isLost;
  }

  private lose(): void {
    if (this.isLost || this.state === "left") return;
    this.isLost = true;
    void this.enqueue(() => this.owner.revoke(NO_PARTITIONS, true));
    this.wake();
    this.owner.onLost();
  }

  private stop(): void {
    this.state = "left";
    this.expiry?.cancel();
    this.wake();
  }

  /** Revokes all partitions, and leaves the group even if that throws. */
  async leave(): Promise<void> {
    if (this.state !== "active") return;
    this.state = "leaving";
    const revoked = this.changes.then(() => this.owner.revoke(NO_PARTITIONS, !this.check()));
    await (this.changes = Promise.allSettled([revoked]).then(() => this.stop()));
    const timeout = Promise.withResolvers<void>();
    const timer = this.clock.schedule(LEAVE_WAIT_MS, timeout.resolve);
    await Promise.race([this.running, timeout.promise]);
    timer.cancel();
    await this.session.leave(this.options.cluster);
    await revoked;
  }
}
