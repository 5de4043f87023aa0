/**
 * Chooses `transaction.timeout.ms`. It is short, because the transaction of a crashed instance blocks its successor
 * and all consumers for that long. But one record can cause a commit of any size, which would time out in every
 * attempt, so the timeout doubles for commits as large as one that did.
 */

/** Kafka Streams' default. */
const TIMEOUT_MS = 10_000;

/** The default of the broker's `transaction.max.timeout.ms`. */
const TIMEOUT_MS_MAX = 900_000;

export class TransactionTimeout {
  private largeBytes = Infinity;
  private largeTimeoutMs = TIMEOUT_MS;

  forSize(bytes: number): number {
    return bytes >= this.largeBytes ? this.largeTimeoutMs : TIMEOUT_MS;
  }

  failed(bytes: number, elapsedMs: number): void {
    const timeoutMs = this.forSize(bytes);
    if (elapsedMs < timeoutMs) return;
    // The repeated commit may contain fewer of the other records.
    this.largeBytes = bytes / 2;
    this.largeTimeoutMs = Math.min(timeoutMs * 2, TIMEOUT_MS_MAX);
  }

  succeeded(bytes: number, elapsedMs: number): void {
    if (bytes >= this.largeBytes && elapsedMs < TIMEOUT_MS / 2) this.largeBytes = Infinity;
  }
}
