/**
 * All client quotas: produce and fetch byte rates, request time (KIP-124) and controller mutations
 * (KIP-599). A connection caches its client's sensors, and looks them up again only after a quota
 * change or an eviction.
 */
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { FetchSensor } from "./fetch_sensor.ts";
import { type EntityQuota, QuotaLimits, type QuotaTags } from "./quota_limits.ts";
import { RateSensor, type Sensor } from "./rate_sensor.ts";
import { TokenBucket } from "./token_bucket.ts";
import type { RateWindows } from "./windowed_rate.ts";
import { SensorTable } from "./sensor_table.ts";

/** Request quotas are a percentage of each second, so one millisecond is 0.1 percent. */
export const PERCENT_PER_MS = 0.1;

/** The quota types, as named in configs and metadata records. */
export const CLIENT_QUOTA_KEYS = [
  "producer_byte_rate",
  "consumer_byte_rate",
  "request_percentage",
  "controller_mutation_rate",
] as const;
export type ClientQuotaKey = typeof CLIENT_QUOTA_KEYS[number];

/** A client's sensors. A sensor is null if no quota of its type exists. */
export interface ClientSensors {
  /** The sensors are valid while `QuotaManagers` has this version. */
  readonly version: number;
  readonly user: string;
  readonly clientId: string | null;
  readonly produce: RateSensor | null;
  readonly fetch: FetchSensor | null;
  readonly request: RateSensor | null;
  readonly controllerMutation: TokenBucket | null;
}

export interface QuotaManagersOptions {
  readonly windows: RateWindows;
  readonly controllerWindows: RateWindows;
  /** The maximum number of sensors per quota type. */
  readonly sensorsMax?: number;
}

export class QuotaManagers {
  /** Whether any client quota exists. Every request checks this first. */
  areEnabled = false;
  private version = 0;
  readonly produce: ClientQuotas<RateSensor>;
  readonly fetch: ClientQuotas<FetchSensor>;
  readonly request: ClientQuotas<RateSensor>;
  readonly controllerMutation: ClientQuotas<TokenBucket>;

  constructor(private readonly options: QuotaManagersOptions) {
    const { windows, controllerWindows, sensorsMax } = options;
    const invalidate = () => {
      this.version++;
    };
    const rates = (throttleMsMax?: number) =>
      new ClientQuotas(
        (limit, nowMs) => new RateSensor(limit, windows, nowMs, throttleMsMax),
        invalidate,
        sensorsMax,
      );
    this.produce = rates();
    this.fetch = new ClientQuotas(
      (limit, nowMs) => new FetchSensor(limit, windows, nowMs),
      invalidate,
      sensorsMax,
    );
    // The throttle time for request quotas is capped at one window.
    this.request = rates(windows.windowMs);
    this.controllerMutation = new ClientQuotas(
      (limit, nowMs) => new TokenBucket(limit, controllerWindows, nowMs),
      invalidate,
      sensorsMax,
    );
  }

  /** Replaces all quotas. */
  update(quotas: Readonly<Record<ClientQuotaKey, readonly EntityQuota[]>>): void {
    this.produce.update(quotas.producer_byte_rate);
    this.fetch.update(quotas.consumer_byte_rate);
    this.request.update(quotas.request_percentage);
    this.controllerMutation.update(quotas.controller_mutation_rate);
    this.areEnabled = CLIENT_QUOTA_KEYS.some((key) => quotas[key].length > 0);
    this.version++;
  }

  /** Returns `cached` if it is still valid for this client, and otherwise looks up the sensors. */
  sensorsOf(
    cached: ClientSensors | null,
    user: string,
    clientId: string | null,
    nowMs: number,
  ): ClientSensors {
    const same = cached?.version === this.version && cached.clientId === clientId &&
      cached.user === user;
    if (same) return cached;
    const produce = this.produce.sensorOf(user, clientId, nowMs);
    const fetch = this.fetch.sensorOf(user, clientId, nowMs);
    const request = this.request.sensorOf(user, clientId, nowMs);
    const controllerMutation = this.controllerMutation.sensorOf(user, clientId, nowMs);
    // Adding a sensor may have caused an eviction, which increments the version.
    const { version } = this;
    return { version, user, clientId, produce, fetch, request, controllerMutation };
  }

  /** The time after which a client's rates no longer include an amount. */
  get allWindowsMs(): number {
    const { windows, windowMs } = this.options.windows;
    return windows * windowMs;
  }

  /**
   * Returns the size above which a fetch is always throttled, regardless of earlier fetches
   * (`maxValueInQuotaWindow`).
   */
  fetchBytesMax(sensor: RateSensor | null): number {
    const { windows, windowMs } = this.options.windows;
    if (sensor === null || sensor.limit === Infinity) return Infinity;
    // A NaN quota gives 0, as in Kafka.
    return Math.trunc(sensor.limit * (windows - 1) * windowMs / 1000) || 0;
  }

  /** Evicts sensors that have been idle for an hour. */
  expire(nowMs: number): void {
    this.produce.expire(nowMs);
    this.fetch.expire(nowMs);
    this.request.expire(nowMs);
    this.controllerMutation.expire(nowMs);
  }
}

/**
 * The quotas of one type, such as `producer_byte_rate`, and the sensors of the clients that they apply
 * to (`ClientQuotaManager`). Nothing is measured unless a quota of this type exists.
 */
class ClientQuotas<S extends Sensor> {
  private limits = new QuotaLimits();
  private readonly sensors: SensorTable<S>;

  /** `onEvict` is called after evicting sensors that connections may still reference. */
  constructor(
    private readonly createSensor: (limit: number, nowMs: number) => S,
    onEvict: () => void,
    sensorsMax?: number,
  ) {
    this.sensors = new SensorTable(onEvict, sensorsMax);
  }

  /** Whether any quota of this type exists. */
  get areEnabled(): boolean {
    return this.limits.hasQuotas;
  }

  get sensorCount(): number {
    return this.sensors.size;
  }

  /** Replaces the quotas, preserving the measured rates. */
  update(quotas: Iterable<EntityQuota>): void {
    this.limits = new QuotaLimits(quotas);
    for (const [key, sensor] of this.sensors.entries()) {
      const [user, clientId] = parsePlainJson(key);
      sensor.limit = this.limits.limitOf({ user, clientId });
    }
  }

  /**
   * Returns a client's sensor, which other clients may share, or null if no quota of this type
   * exists.
   */
  sensorOf(user: string, clientId: string | null, nowMs: number): S | null {
    if (!this.areEnabled) return null;
    const tags: QuotaTags = this.limits.tagsOf(user, clientId);
    const key = JSON.stringify([tags.user, tags.clientId]);
    return this.sensors.get(key) ??
      this.sensors.add(key, this.createSensor(this.limits.limitOf(tags), nowMs));
  }

  expire(nowMs: number): void {
    this.sensors.expire(nowMs);
  }
}
