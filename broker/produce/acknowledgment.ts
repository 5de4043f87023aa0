/**
 * Decides when a write is acknowledged: with acks=1 once it is written to the local log, and with
 * acks=all once all in-sync replicas have it. Otherwise it times out.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import {
  ACKS_ALL,
  type Partition,
  type PartitionWatcher,
} from "../../cluster/replicas/partition.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";

/** A write that waits for acknowledgment. */
export interface Write {
  readonly partition: Partition;
  readonly endOffset: number;
  /** The leader epoch of the append. The log may be truncated before the wait starts. */
  readonly leaderEpoch: number;
}

/** Whether the write has already succeeded, so that there is nothing to wait for. */
export function isAcknowledged(write: Write, acks: number): boolean {
  return (acks === ACKS_ALL ? acksAllResult : acksOneResult)(write) === ErrorCode.NONE;
}

/** Resolves with one error code per write, in order. */
export function waitForAcks(
  writes: readonly Write[],
  acks: number,
  timeoutMs: number,
  logs: LogManager,
  clock: Pick<Clock, "schedule">,
): Promise<number[]> {
  const resultOf = acks === ACKS_ALL ? acksAllResult : acksOneResult;
  return new Promise((resolve) => {
    logs.whenFlushed(() => new WaitingWrites(writes, resultOf, resolve).start(clock, timeoutMs));
  });
}

/** Returns the error code of a write, or null if it is still pending. */
type ResultOf = (write: Write) => number | null;

/** If this node has been a follower since the append, other records may have replaced the write. */
function hasLostLeadership({ partition, leaderEpoch }: Write): boolean {
  return !partition.log.isOffline &&
    !partition.hasLedSince(leaderEpoch);
}

const acksAllResult: ResultOf = (write) =>
  hasLostLeadership(write)
    ? ErrorCode.NOT_LEADER_OR_FOLLOWER
    : write.partition.replicationResult(write.endOffset);

const acksOneResult: ResultOf = (write) => {
  const { partition, endOffset } = write;
  // A slow leader may have a successor that it does not know of (ADR 69).
  if (endOffset <= partition.heldAcksOffset) return acksAllResult(write);
  return partition.localResult(endOffset) ??
    (hasLostLeadership(write) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : null);
};

/** Each write watches its own partition, so that a change costs the same however many writes a request has. */
class WaitingWrite implements PartitionWatcher {
  result: number | null;

  constructor(private readonly write: Write, private readonly request: WaitingWrites) {
    this.result = request.resultOf(write);
    if (this.result === null) write.partition.watch(this);
  }

  partitionChanged(): void {
    this.result = this.request.resultOf(this.write);
    if (this.result === null) return;
    this.unwatch();
    this.request.onWriteCompleted();
  }

  unwatch(): void {
    this.write.partition.unwatch(this);
  }
}

class WaitingWrites {
  private readonly writes: readonly WaitingWrite[];
  private pendingCount = 0;
  private timer: Timer | null = null;

  constructor(
    writes: readonly Write[],
    readonly resultOf: ResultOf,
    private readonly resolve: (codes: number[]) => void,
  ) {
    this.writes = writes.map((write) => new WaitingWrite(write, this));
    for (const { result } of this.writes) if (result === null) this.pendingCount++;
  }

  start(clock: Pick<Clock, "schedule">, timeoutMs: number): void {
    if (this.pendingCount === 0) this.finish();
    else this.timer = clock.schedule(timeoutMs, () => this.finish());
  }

  onWriteCompleted(): void {
    if (--this.pendingCount === 0) this.finish();
  }

  private finish(): void {
    this.timer?.cancel();
    for (const write of this.writes) if (write.result === null) write.unwatch();
    this.resolve(this.writes.map(({ result }) => result ?? ErrorCode.REQUEST_TIMED_OUT));
  }
}
