/** What a worker knows about the earlier deliveries of jobs. Kafka and older brokers report only their number. */
import { type AcquiredRecord, partitionKey } from "../../client/share/acquired_record.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { ATTEMPTS_DEFAULT, type Policy } from "./policy.ts";

const ENTRIES_MAX = 10_000;

/** For this long after a handler has thrown, redeliveries are attributed to an outage instead of a crash. */
const OUTAGE_MS = 60_000;

/** One redelivery is normal, for example after a deployment. */
const SUSPICIOUS_DELIVERY = 3;

/** "succeeded" means that the acceptance was not confirmed. */
export type Outcome = "succeeded" | "failed";

/** The timestamp distinguishes a job from its successor in a truncated log. */
const keyOf = (job: AcquiredRecord) =>
  `${partitionKey(job)}:${job.record.offset}:${job.record.timestamp}`;

export class History {
  private readonly entries = new Map<string, { outcome: Outcome; deliveryCount: number }>();
  private failedMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  add(record: AcquiredRecord, outcome: Outcome): void {
    if (outcome === "failed") this.failedMs = this.clock.monotonic();
    if (this.entries.size >= ENTRIES_MAX) this.entries.delete(this.entries.keys().next().value!);
    this.entries.set(keyOf(record), { outcome, deliveryCount: record.deliveryCount });
  }

  /** Removes and returns how the previous delivery ended, or null if that is unknown. */
  take(record: AcquiredRecord): Outcome | null {
    const reported = record.wasReleased ? "failed" : null;
    if (this.entries.size === 0) return reported;
    const key = keyOf(record);
    const entry = this.entries.get(key);
    this.entries.delete(key);
    if (entry?.outcome === "succeeded") return "succeeded";
    return entry?.deliveryCount === record.deliveryCount - 1 ? "failed" : reported;
  }

  /** Whether a job must not lose another attempt to a neighbor. If the policy is unknown, the limit may be 2. */
  isAtRisk({ deliveryCount, wasReleased }: AcquiredRecord, policy: Policy | null): boolean {
    if (deliveryCount === 1) return false;
    if (deliveryCount >= (policy?.attempts ?? ATTEMPTS_DEFAULT)) return true;
    if (wasReleased && policy !== null) return false;
    const isOutage = this.clock.monotonic() - this.failedMs < OUTAGE_MS;
    return !isOutage && (policy === null || deliveryCount >= SUSPICIOUS_DELIVERY);
  }
}
