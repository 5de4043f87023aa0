/**
 * Tracks the fenced brokers that Metadata still lists. Takhin fences a dead process long before its
 * session expires, but a librdkafka producer hangs if its group coordinator leaves the metadata before the
 * producer has found the next one (librdkafka issue 5511). So the broker stays listed as long as in Kafka.
 */
import { isActive, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";

export class FencedBrokers {
  /** By broker ID, when this node learned of the failure, on the monotonic clock. At most one per registered broker. */
  private readonly fencedAtMs = new Map<number, number>();

  /** @param sessionMs Returns `broker.session.timeout.ms`. */
  constructor(private readonly clock: Clock, private readonly sessionMs: () => number) {}

  /** Call it only once the metadata is current, because a replayed failure may be of any age. */
  onImage(image: MetadataImage, before: MetadataImage): void {
    for (const id of before.brokers.keys()) {
      const broker = image.brokers.get(id);
      // As in Kafka, a broker that shuts down gracefully or is unregistered leaves immediately.
      const hasFailed = broker !== undefined && broker.fenced && !broker.inControlledShutdown;
      if (!hasFailed) this.fencedAtMs.delete(id);
      else if (isActive(before, id)) this.fencedAtMs.set(id, this.clock.monotonic());
    }
  }

  /** Whether the broker failed less than a session timeout ago, and is still fenced. */
  isRecent(brokerId: number): boolean {
    const fencedAtMs = this.fencedAtMs.get(brokerId) ?? -Infinity;
    return this.clock.monotonic() - fencedAtMs < this.sessionMs();
  }
}
