/**
 * Connection creation rate limits (KIP-612, `ConnectionQuotas`). Exceeding the broker-wide or
 * listener limit delays connections, and exceeding a per-IP limit closes them.
 */
import { RateSensor } from "./rate_sensor.ts";
import { SensorTable } from "./sensor_table.ts";
import type { RateWindows } from "./windowed_rate.ts";

export interface ConnectionRatesOptions {
  readonly windows: RateWindows;
  /**
   * The inter-broker listener, if there are other listeners. It is exempt from the broker-wide
   * limit.
   */
  readonly protectedListener: string | null;
  readonly sensorsMax?: number;
}

export class ConnectionRates {
  private readonly node: RateSensor;
  private readonly listeners = new Map<string, RateSensor>();
  private readonly addresses: SensorTable<RateSensor>;
  private limitByAddress: ReadonlyMap<string, number> = new Map();
  private defaultAddressLimit = Infinity;

  constructor(private readonly options: ConnectionRatesOptions, nowMs: number) {
    this.node = this.sensor(Infinity, nowMs);
    this.addresses = new SensorTable(() => {}, options.sensorsMax);
  }

  /** The throttle time is capped at one window. */
  private sensor(limit: number, nowMs: number): RateSensor {
    const { windows } = this.options;
    return new RateSensor(limit, windows, nowMs, windows.windowMs);
  }

  /** Sets the broker-wide limit, in connections per second (`max.connection.creation.rate`). */
  limitNode(perSecond: number): void {
    this.node.limit = perSecond;
  }

  /**
   * Sets a listener's limit, in connections per second (the same key with the listener's prefix).
   */
  limitListener(listener: string, perSecond: number, nowMs: number): void {
    const sensor = this.listeners.get(listener);
    if (sensor !== undefined) sensor.limit = perSecond;
    else this.listeners.set(listener, this.sensor(perSecond, nowMs));
  }

  /**
   * Sets the per-IP limits and their default, in connections per second
   * (`connection_creation_rate`).
   */
  limitAddresses(byAddress: ReadonlyMap<string, number>, defaultLimit: number): void {
    this.limitByAddress = byAddress;
    this.defaultAddressLimit = defaultLimit;
    for (const [address, sensor] of this.addresses.entries()) {
      sensor.limit = this.limitOfAddress(address);
    }
  }

  private limitOfAddress(address: string): number {
    return this.limitByAddress.get(address) ?? this.defaultAddressLimit;
  }

  /** Records a connection. Returns how long to delay it and all later ones, in milliseconds. */
  recordAccepted(listener: string, nowMs: number): number {
    const nodeMs = listener === this.options.protectedListener ? 0 : this.node.record(1, nowMs);
    return Math.max(nodeMs, this.listeners.get(listener)?.record(1, nowMs) ?? 0);
  }

  /**
   * Records a connection from an IP address. Returns 0 if it is allowed, or else the delay in
   * milliseconds before closing it, because the client would reconnect immediately. A rejected
   * connection does not count toward any rate.
   */
  recordAddress(listener: string, address: string, nowMs: number): number {
    const limit = this.limitOfAddress(address);
    if (limit === Infinity) return 0;
    const sensor = this.addresses.get(address) ??
      this.addresses.add(address, this.sensor(limit, nowMs));
    const throttleMs = sensor.record(1, nowMs);
    if (throttleMs > 0) {
      sensor.count(-1, nowMs);
      if (listener !== this.options.protectedListener) this.node.count(-1, nowMs);
      this.listeners.get(listener)?.count(-1, nowMs);
    }
    return throttleMs;
  }

  expire(nowMs: number): void {
    this.addresses.expire(nowMs);
  }
}
