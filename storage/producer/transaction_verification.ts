/**
 * Which producers are about to begin a transaction in a log: the coordinator is being asked whether
 * the partition belongs to it (KIP-890). Without that nobody would ever end what is written.
 *
 * A guard stands for one such question. It is good until something is written for the producer, so
 * that an answer that comes after the transaction was aborted lets nothing in.
 */
import { LazyMap } from "../../lib/collections/lazy_map.ts";
import type { ProducedBy } from "./producer_checks.ts";

/** Stands for one question to the coordinator; compared by identity. */
export type VerificationGuard = Readonly<Record<never, never>>;

interface Verification {
  readonly guard: VerificationGuard;
  readonly sinceMs: number;
  /** Whether the client speaks transaction version 2. */
  readonly bumpsEpoch: boolean;
  /** The lowest sequence that was seen in `epoch`: none beyond it is let in before it. */
  lowestSequence: number;
  epoch: number;
}

export class TransactionVerifications {
  private readonly byProducer = new LazyMap<number, Verification>();

  /** The guard of what a producer's first batch is verified with. */
  begin(batch: ProducedBy, bumpsEpoch: boolean, nowMs: number): VerificationGuard {
    const { producerId, baseSequence, producerEpoch } = batch;
    const known = this.byProducer.get(producerId);
    if (known === undefined) {
      const guard = {};
      this.byProducer.set(producerId, {
        guard,
        sinceMs: nowMs,
        bumpsEpoch,
        lowestSequence: baseSequence,
        epoch: producerEpoch,
      });
      return guard;
    }
    const isLower = producerEpoch === known.epoch && baseSequence < known.lowestSequence;
    if (isLower || producerEpoch > known.epoch) {
      known.lowestSequence = baseSequence;
      known.epoch = producerEpoch;
    }
    return known.guard;
  }

  find(producerId: number): Readonly<Verification> | undefined {
    return this.byProducer.get(producerId);
  }

  /** Whether this guard is still good. */
  isGood(producerId: number, guard: VerificationGuard | null): boolean {
    return guard !== null && this.byProducer.get(producerId)?.guard === guard;
  }

  /** Something was written for the producer: what is asked from now on is another question. */
  end(producerId: number): void {
    this.byProducer.delete(producerId);
  }

  /** Forgets questions that led to nothing. */
  removeExpired(nowMs: number, expirationMs: number): void {
    for (const [producerId, { sinceMs }] of this.byProducer.all) {
      if (nowMs - sinceMs >= expirationMs) this.byProducer.delete(producerId);
    }
  }
}
