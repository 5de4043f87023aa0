/**
 * A `PartitionHost` for tests. It collects ISR proposals, and every broker is eligible by default.
 */
import type { PartitionLog } from "../../storage/log/log.ts";
import type { Partition, PartitionHost } from "../replicas/partition.ts";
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
  demotedId: number | null = null;
  isThrottled = false;
  readonly lastProgressMs = new Map<number, number>();
  readonly racks = new Map<number, string>();
  /** The other brokers on this machine. */
  readonly colocated = new Set<number>();
  readonly backgroundSyncs: PartitionLog[] = [];
  /** Receives each partition whose waits must be sampled. */
  sampleWaits: (partition: Partition) => void = () => {};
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

  onFollowerProgress(brokerId: number): void {
    this.lastProgressMs.set(brokerId, this.nowMs());
  }

  hasThrottledReplicas(): boolean {
    return this.isThrottled;
  }

  isOnOtherMachine(brokerId: number): boolean {
    return brokerId !== this.nodeId && !this.colocated.has(brokerId);
  }

  syncInBackground(log: PartitionLog): void {
    this.backgroundSyncs.push(log);
  }

  rackOf(brokerId: number): string | null {
    return this.racks.get(brokerId) ?? null;
  }

  propose(proposal: IsrProposal): void {
    this.proposed.push(proposal);
  }
}
