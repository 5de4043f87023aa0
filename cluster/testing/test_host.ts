/**
 * A `PartitionHost` for tests. It collects ISR proposals, and every broker is eligible by default.
 */
import type { PartitionHost } from "../replicas/partition.ts";
import type { IsrProposal } from "../replication/isr.ts";
import type { IsrLog } from "../replication/isr_log.ts";

/** The `replica.lag.time.max.ms` used in tests. */
export const LAG_MS_MAX = 30_000;

export class TestHost implements PartitionHost {
  readonly proposed: IsrProposal[] = [];
  /** Brokers that cannot join the ISR. */
  readonly fenced = new Set<number>();
  readonly offlineDirectories = new Set<string>();
  isOutOfSession = false;
  /** Whether a local pause may explain `isOutOfSession`. */
  wasPaused = false;
  get isSessionLossConfirmed(): boolean {
    return this.isOutOfSession && !this.wasPaused;
  }
  isStopped = false;
  isrLog?: IsrLog;
  /** Broker epochs, for tests that set them. */
  readonly epochs = new Map<number, number>();

  constructor(readonly nodeId: number, private readonly clock: () => number = () => 0) {}

  nowMs(): number {
    return this.clock();
  }

  failureTimeoutMs(): number {
    return 1_500;
  }

  lagMsMax(): number {
    return LAG_MS_MAX;
  }

  brokerEpoch(): number {
    return this.epochs.get(this.nodeId) ?? -1;
  }

  isEligibleForIsr(brokerId: number, brokerEpoch: number): boolean {
    return !this.fenced.has(brokerId) &&
      (brokerEpoch === -1 || brokerEpoch === (this.epochs.get(brokerId) ?? brokerEpoch));
  }

  isDirectoryOnline(_brokerId: number, directoryId: string): boolean {
    return !this.offlineDirectories.has(directoryId);
  }

  isStaleBrokerEpoch(brokerId: number, brokerEpoch: number): boolean {
    return brokerEpoch !== -1 && (this.epochs.get(brokerId) ?? -1) > brokerEpoch;
  }

  propose(proposal: IsrProposal): void {
    this.proposed.push(proposal);
  }
}
