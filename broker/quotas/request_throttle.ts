/**
 * One request's way through the quotas of its client: what it took is counted, and its answer tells
 * for how long the client is throttled. The answer leaves at once; then the connection is muted, that
 * is, nothing is read from it, for that time (KIP-219). Made only while there are quotas.
 */
import { type MutationQuota, UNLIMITED } from "../../cluster/controller/operation.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  type ControllerMutationQuota,
  PermissiveMutationQuota,
  StrictMutationQuota,
  UNBOUNDED_MUTATIONS,
} from "../../quota/controller_mutation_quota.ts";
import {
  type ClientSensors,
  PERCENT_PER_MS,
  type QuotaManagers,
} from "../../quota/quota_managers.ts";
import type { Client } from "../network/client.ts";

export class RequestThrottle {
  private readonly sensors: ClientSensors;
  private readonly beganMs: number;
  private workedMs: number | null = null;
  private decidedMs: number | null = null;
  private mutations: ControllerMutationQuota = UNBOUNDED_MUTATIONS;

  constructor(
    private readonly quotas: QuotaManagers,
    private readonly client: Client,
    clientId: string | null,
    /** The request's size with its header. */
    private readonly requestBytes: number,
    private readonly clock: Clock,
    /** Time that was spent on the request before its client ID was known. */
    earlierMs = 0,
  ) {
    this.beganMs = clock.monotonic() - earlierMs;
    const { name } = client.principal;
    client.sensors = quotas.sensorsOf(client.sensors, name, clientId, this.nowMs);
    this.sensors = client.sensors;
  }

  private get nowMs(): number {
    return Math.trunc(this.clock.monotonic());
  }

  /** The handler has returned: what follows is waiting. */
  handled(): void {
    this.workedMs ??= this.clock.monotonic() - this.beganMs;
  }

  /** Does what a request had to wait for, whose time counts as well. */
  measure<T>(work: () => T): T {
    const beganMs = this.clock.monotonic();
    const result = work();
    this.workedMs = (this.workedMs ?? 0) + this.clock.monotonic() - beganMs;
    return result;
  }

  /** The most bytes that this fetch may have; Infinity where nothing limits it. */
  get fetchBytesMax(): number {
    return this.quotas.fetchBytesMax(this.sensors.fetch);
  }

  /**
   * What decides on changes to topics and partitions by this request. Before `strictSince`, clients
   * do not know THROTTLING_QUOTA_EXCEEDED: they wait afterwards.
   */
  mutationQuota(version: number, strictSince: number): MutationQuota {
    const { controllerMutation: bucket } = this.sensors;
    if (bucket === null) return UNLIMITED;
    this.mutations = version >= strictSince
      ? new StrictMutationQuota(bucket)
      : new PermissiveMutationQuota(bucket);
    return this.recorder(this.mutations);
  }

  private recorder(quota: ControllerMutationQuota): MutationQuota {
    return (partitions) => {
      if (!quota.accepts(partitions, this.nowMs)) throw new KafkaError("THROTTLING_QUOTA_EXCEEDED");
    };
  }

  /** Counts the time that the request took. Returns for how long the client is throttled. */
  request(): number {
    return Math.max(this.countRequest(), this.mutations.throttleMs(this.nowMs));
  }

  private countRequest(): number {
    this.handled();
    return this.sensors.request?.record(this.workedMs! * PERCENT_PER_MS, this.nowMs) ?? 0;
  }

  /** Counts what was produced, and the time for it if there is an answer. */
  produced(isAnswered: boolean): number {
    const producedMs = this.sensors.produce?.record(this.requestBytes, this.nowMs) ?? 0;
    return Math.max(producedMs, isAnswered ? this.countRequest() : 0);
  }

  /**
   * Counts what a fetch's answer would take. Returns for how long the client is throttled: if at all,
   * it gets nothing now, and what it does not get does not count.
   */
  fetched(bytes: number): number {
    const { fetch } = this.sensors;
    const { nowMs } = this;
    const requestMs = this.countRequest();
    const fetchedMs = fetch?.record(bytes, nowMs) ?? 0;
    const throttleMs = Math.max(requestMs, fetchedMs);
    if (throttleMs > 0) fetch?.count(-bytes, nowMs);
    this.decidedMs = throttleMs;
    return throttleMs;
  }

  /** The same for an answer that has come from another node: the client gets it, and waits afterwards. */
  fetchedElsewhere(bytes: number): void {
    const fetchedMs = this.sensors.fetch?.record(bytes, this.nowMs) ?? 0;
    this.decidedMs = Math.max(this.countRequest(), fetchedMs);
  }

  /** Nothing of this request counts: it is one between brokers. */
  exempt(): void {
    this.decidedMs = 0;
  }

  /** For how long the client is throttled, as `fetched` or `exempt` have decided, or by time. */
  decided(): number {
    return this.decidedMs ?? this.request();
  }

  /** Nothing more is read from the client's connection for so long. */
  mute(throttleMs: number): void {
    const { client } = this;
    const nowMs = this.clock.monotonic();
    const addedMs = nowMs + throttleMs - Math.max(nowMs, client.mutedUntilMs);
    if (addedMs > 0) client.activity.throttledMs += addedMs;
    client.mutedUntilMs = Math.max(client.mutedUntilMs, nowMs + throttleMs);
  }
}
