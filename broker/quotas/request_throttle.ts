/**
 * Records one request against its client's quotas and computes the throttle time. The response is
 * sent immediately; then the connection is muted (not read from) for that time (KIP-219). Created
 * only if quotas are configured.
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
  private readonly startMs: number;
  private requestTimeMs: number | null = null;
  private produceThrottleMs: number | null = null;
  private fetchThrottleMs: number | null = null;
  /** The throttle time that the batches of this ShareFetch have caused. */
  private acquiredThrottleMs = 0;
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
    this.startMs = clock.monotonic() - earlierMs;
    const { name } = client.principal;
    client.sensors = quotas.sensorsOf(client.sensors, name, clientId, this.nowMs);
    this.sensors = client.sensors;
  }

  private get nowMs(): number {
    return Math.trunc(this.clock.monotonic());
  }

  /**
   * Marks the end of the handler's synchronous work. Time spent waiting after that does not count.
   */
  markHandled(): void {
    this.requestTimeMs ??= this.clock.monotonic() - this.startMs;
  }

  /** Whether the handler's synchronous work has ended. */
  get isHandled(): boolean {
    return this.requestTimeMs !== null;
  }

  /** Runs work that follows a wait, and adds its duration to the request time. */
  measure<T>(work: () => T): T {
    const startMs = this.clock.monotonic();
    const result = work();
    this.addTime(this.clock.monotonic() - startMs);
    return result;
  }

  /** Adds the duration of work that follows a wait, or that another thread has done. */
  addTime(ms: number): void {
    this.requestTimeMs = (this.requestTimeMs ?? 0) + ms;
  }

  /** The maximum size of this fetch response in bytes, or Infinity without a quota. */
  get fetchBytesMax(): number {
    return this.quotas.fetchBytesMax(this.sensors.fetch);
  }

  /**
   * Returns the mutation quota for this request. Before version `strictSince`, clients do not
   * understand THROTTLING_QUOTA_EXCEEDED, so they are throttled afterward instead.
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

  /** Records the request time, and returns the throttle time. */
  recordRequest(): number {
    return Math.max(this.recordRequestTime(), this.mutations.throttleMs(this.nowMs));
  }

  private recordRequestTime(): number {
    this.markHandled();
    return this.sensors.request?.record(this.requestTimeMs! * PERCENT_PER_MS, this.nowMs) ?? 0;
  }

  /**
   * Records the request's size once, and returns the throttle time. A client over its quota is muted immediately, so
   * that its pipelined requests wait.
   */
  recordProducedBytes(): number {
    if (this.produceThrottleMs !== null) return this.produceThrottleMs;
    const throttleMs = this.sensors.produce?.record(this.requestBytes, this.nowMs) ?? 0;
    if (throttleMs > 0) this.mute(throttleMs);
    return this.produceThrottleMs = throttleMs;
  }

  /**
   * Records the produced bytes, and the request time if there is a response. Returns the throttle
   * time.
   */
  recordProduce(hasResponse: boolean): number {
    return Math.max(this.recordProducedBytes(), hasResponse ? this.recordRequestTime() : 0);
  }

  /**
   * Records the size of a fetch response, and returns the throttle time. A throttled client gets an
   * empty response, so the bytes are then unrecorded.
   */
  recordFetch(bytes: number): number {
    const { client, nowMs, sensors: { fetch }, quotas: { allWindowsMs } } = this;
    const requestMs = this.recordRequestTime();
    const fetchedMs = fetch?.throttleMs(bytes, nowMs) ?? 0;
    const sinceMs = client.fetchesThrottledSinceMs ?? nowMs;
    // Waiting longer than all windows does not help if a batch exceeds their quota, if other connections keep using a
    // part of it, or if fetching alone exceeds the request quota. In Kafka, such a consumer never receives a record.
    const isStarved = nowMs - sinceMs >= allWindowsMs;
    if (fetchedMs === 0 && (requestMs === 0 || isStarved)) {
      fetch?.pass(bytes, nowMs);
    } else if (isStarved && fetch!.mayOverdraw(sinceMs, nowMs)) {
      fetch!.overdraw(bytes, nowMs);
    } else {
      // A starved client retries when the debt is paid, because it may be the next to overdraw.
      const paidMs = isStarved && fetch!.debtMs(nowMs) || Infinity;
      return this.fetchThrottleMs = this.waitForQuota(
        Math.max(requestMs, Math.min(fetchedMs, paidMs)),
      );
    }
    this.endWait();
    return this.fetchThrottleMs = 0;
  }

  /** Puts the connection in line for an overdraft. Returns `throttleMs`. */
  private waitForQuota(throttleMs: number): number {
    const { client, nowMs, sensors: { fetch }, quotas: { allWindowsMs } } = this;
    client.fetchesThrottledSinceMs ??= nowMs;
    fetch?.noteWait(client.fetchesThrottledSinceMs, nowMs, throttleMs + allWindowsMs);
    return throttleMs;
  }

  private endWait(): void {
    const { client, sensors: { fetch } } = this;
    if (client.fetchesThrottledSinceMs !== null) fetch?.endWait(client.fetchesThrottledSinceMs);
    client.fetchesThrottledSinceMs = null;
  }

  /** Whether earlier responses have used up the fetch quota. */
  get isFetchQuotaExceeded(): boolean {
    return (this.sensors.fetch?.throttleMs(0, this.nowMs) ?? 0) > 0;
  }

  /** The bytes that the client may still fetch, or Infinity without a quota. */
  get fetchBytesRemaining(): number {
    const bytes = this.sensors.fetch?.remaining(this.nowMs) ?? Infinity;
    // As in Kafka, a NaN quota throttles no client.
    return Number.isNaN(bytes) ? Infinity : Math.trunc(bytes);
  }

  /** The size limit for the first batch of a ShareFetch, which is Infinity if the client may overdraw. */
  get firstBatchBytesMax(): number {
    const { client, nowMs, sensors: { fetch } } = this;
    const mayOverdraw = fetch?.mayOverdraw(client.fetchesThrottledSinceMs ?? nowMs, nowMs) ?? true;
    return mayOverdraw ? Infinity : this.fetchBytesRemaining;
  }

  /** Records that a ShareFetch stays empty, because its first batch exceeds `firstBatchBytesMax`. */
  recordOversizedBatch(): void {
    this.waitForQuota(0);
    this.acquiredThrottleMs = Infinity;
  }

  /** Records acquired records immediately, so that the client's other waiting fetches see them. */
  recordAcquired(bytes: number): void {
    this.acquiredThrottleMs = this.sensors.fetch?.charge(bytes, this.nowMs) ?? 0;
    this.endWait();
  }

  /** Sets the throttle time of a ShareFetch. The fetch quota causes at most `throttleMsMax` of it. */
  finishShareFetch(throttleMsMax: number): void {
    const exceededMs = this.sensors.fetch?.throttleMs(0, this.nowMs) ?? 0;
    const fetchedMs = Math.max(exceededMs, this.acquiredThrottleMs);
    this.fetchThrottleMs = Math.max(this.recordRequestTime(), Math.min(fetchedMs, throttleMsMax));
  }

  /**
   * Like `recordFetch`, for a response from another node: the client receives the data and is
   * throttled afterward.
   */
  recordRemoteFetch(bytes: number): void {
    const fetchedMs = this.sensors.fetch?.charge(bytes, this.nowMs) ?? 0;
    this.fetchThrottleMs = Math.max(this.recordRequestTime(), fetchedMs);
  }

  /** Exempts an inter-broker request from all quotas. */
  exempt(): void {
    this.fetchThrottleMs = 0;
  }

  /**
   * Returns the throttle time that `recordFetch` or `exempt` set, or else that of the request time
   * quota.
   */
  finalThrottleMs(): number {
    return this.fetchThrottleMs ?? this.recordRequest();
  }

  /** Stops reading from the client's connection for `throttleMs`. */
  mute(throttleMs: number): void {
    const { client } = this;
    const nowMs = this.clock.monotonic();
    const addedMs = nowMs + throttleMs - Math.max(nowMs, client.mutedUntilMs);
    if (addedMs > 0) client.activity.throttledMs += addedMs;
    client.mutedUntilMs = Math.max(client.mutedUntilMs, nowMs + throttleMs);
  }
}
