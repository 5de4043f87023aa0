/**
 * Sensors by key. As in Kafka, idle sensors expire after an hour. Their number is also bounded,
 * because clients choose their own IDs and can connect from many addresses.
 */
import type { Sensor } from "./rate_sensor.ts";

/** `INACTIVE_SENSOR_EXPIRATION_TIME_SECONDS`, in milliseconds. */
export const SENSOR_EXPIRY_MS = 3_600_000;

/** The maximum number of sensors per quota type. */
export const SENSORS_MAX = 10_000;

/** The fraction of sensors to evict, least recently used first, when the table is full. */
const EVICTION_RATIO = 0.1;

export class SensorTable<S extends Sensor> {
  private readonly sensors = new Map<string, S>();

  /** `onEvict` is called after sensors are removed. */
  constructor(private readonly onEvict: () => void, private readonly sensorsMax = SENSORS_MAX) {}

  get size(): number {
    return this.sensors.size;
  }

  get(key: string): S | undefined {
    return this.sensors.get(key);
  }

  add(key: string, sensor: S): S {
    if (this.sensors.size >= this.sensorsMax) this.evict();
    this.sensors.set(key, sensor);
    return sensor;
  }

  entries(): Iterable<[string, S]> {
    return this.sensors;
  }

  /** Removes sensors that have been idle for an hour. */
  expire(nowMs: number): void {
    const before = this.sensors.size;
    for (const [key, { lastUsedMs }] of this.sensors) {
      if (nowMs - lastUsedMs > SENSOR_EXPIRY_MS) this.sensors.delete(key);
    }
    if (this.sensors.size < before) this.onEvict();
  }

  private evict(): void {
    const byUse = [...this.sensors].sort(([, a], [, b]) => a.lastUsedMs - b.lastUsedMs);
    const count = Math.ceil(this.sensorsMax * EVICTION_RATIO);
    for (const [key] of byUse.slice(0, count)) this.sensors.delete(key);
    this.onEvict();
  }
}
