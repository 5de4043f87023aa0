/**
 * The quotas of one type, such as `producer_byte_rate`, and the sensors of the clients that they
 * apply to (`ClientQuotaManager`). Nothing is measured unless a quota of this type exists.
 */
import { type EntityQuota, QuotaLimits, type QuotaTags } from "./quota_limits.ts";
import type { Sensor } from "./rate_sensor.ts";
import { SensorTable } from "./sensor_table.ts";

export class ClientQuotas<S extends Sensor> {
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
      const [user, clientId] = JSON.parse(key);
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
