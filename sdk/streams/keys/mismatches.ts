/** Counts and logs the keys that may not meet an equal key. Messages omit the keys, which may be confidential. */
import type { KeyMismatch } from "../api.d.ts";

export const REPARTITION_REMEDY = "read the topic with stream(topic, { tombstones: true })" +
  ".keyBy(name, (_, key) => key, keyCodec), followed by toTable(name) for a table";

export class KeyMismatches {
  readonly counts: Record<KeyMismatch, number> = {
    partitioner: 0,
    encoding: 0,
    propertyOrder: 0,
    stored: 0,
  };

  /** `warn` limits the rate of each subject. */
  constructor(private readonly warn: (subject: string, message: () => string) => void) {}

  /** Returns a function that reports one mismatch. */
  reporter(cause: KeyMismatch, topic: string, message: () => string): () => void {
    const subject = `keys ${cause} ${topic}`;
    return () => {
      this.counts[cause]++;
      this.warn(subject, message);
    };
  }
}
