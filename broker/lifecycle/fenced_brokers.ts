/**
 * Tracks the fenced brokers that Metadata still lists. Takhin fences a dead process immediately, but a
 * librdkafka producer hangs if its group coordinator leaves the metadata before the producer has found the
 * next one (librdkafka issue 5511). So the broker stays listed until its session would expire in Kafka.
 */
import { isActive, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";

export interface FencedBrokersOptions {
  readonly clock: Clock;
  /** `broker.session.timeout.ms`. */
  readonly sessionMs: () => number;
  /** Returns when a broker last responded to this node, on the monotonic clock, or -Infinity. */
  readonly lastResponseMs: (brokerId: number) => number;
}

export class FencedBrokers {
  /**
   * By ID, the last response of each failed broker before it was fenced. It approximates the last heartbeat,
   * because the metadata does not show whether a session has expired.
   */
  private readonly lastResponsesMs = new Map<number, number>();

  constructor(private readonly options: FencedBrokersOptions) {}

  onImage(image: MetadataImage, before: MetadataImage): void {
    for (const id of before.brokers.keys()) {
      const broker = image.brokers.get(id);
      // As in Kafka, a broker that shuts down gracefully or is unregistered leaves immediately.
      const hasFailed = broker !== undefined && broker.fenced && !broker.inControlledShutdown;
      if (!hasFailed) this.lastResponsesMs.delete(id);
      else if (isActive(before, id)) this.lastResponsesMs.set(id, this.options.lastResponseMs(id));
    }
  }

  /** Whether the broker is fenced, but was alive less than a session timeout ago. */
  isRecent(brokerId: number): boolean {
    const { clock, sessionMs } = this.options;
    return clock.monotonic() - (this.lastResponsesMs.get(brokerId) ?? -Infinity) < sessionMs();
  }
}
