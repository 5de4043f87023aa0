/**
 * Decides when a write is acknowledged: with acks=1 once it is written to the local log, and with
 * acks=all once all in-sync replicas have it. As in Kafka, the request's timeout limits only the wait
 * for followers, and not that for the local disk.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import {
  ACKS_ALL,
  type Partition,
  type PartitionWatcher,
} from "../../cluster/replicas/partition.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";

/** Bounds the wait for the local disk if the request's own timeout is shorter. */
const DISK_TIMEOUT_MS_MIN = 30_000;

/** A write that waits for acknowledgment. */
export interface Write {
  readonly partition: Partition;
  readonly endOffset: number;
  /** The leader epoch of the append. The log may be truncated before the wait starts. */
  readonly leaderEpoch: number;
}

/** Whether the write has already succeeded, so that there is nothing to wait for. */
export function isAcknowledged(write: Write, acks: number): boolean {
  return resultOf(write, acks) === ErrorCode.NONE;
}

/** Resolves with one error code per write, in order. */
export function waitForAcks(
  writes: readonly Write[],
  acks: number,
  timeoutMs: number,
  logs: LogManager,
  clock: Pick<Clock, "schedule">,
): Promise<number[]> {
  return new Promise((resolve) => {
    logs.whenFlushed(() => new WaitingWrites(writes, acks, resolve).start(clock, timeoutMs));
  });
}

/** If this node has been a follower since the append, other records may have replaced the write. */
function hasLostLeadership({ partition, leaderEpoch }: Write): boolean {
  return !partition.log.isOffline &&
    !partition.hasLedSince(leaderEpoch);
}

/** A write with acks=1 waits too while the leader may have a successor that it does not know of (ADR 69). */
function awaitsCommit({ partition, endOffset }: Write, acks: number): boolean {
  return acks === ACKS_ALL || partition.heldAcks.includes(endOffset);
}

function awaitsFollowers(write: Write, acks: number): boolean {
  const { isrSize, hasMinIsr } = write.partition;
  return awaitsCommit(write, acks) && (isrSize > 1 || !hasMinIsr);
}

/** Returns the error code of a write, or null if it is still pending. */
function resultOf(write: Write, acks: number): number | null {
  const { partition, endOffset } = write;
  const lostResult = hasLostLeadership(write) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : null;
  return awaitsCommit(write, acks)
    ? lostResult ?? partition.replicationResult(endOffset)
    : partition.localResult(endOffset) ?? lostResult;
}

/** Each write watches its own partition, so that a change costs the same however many writes a request has. */
class WaitingWrite implements PartitionWatcher {
  result: number | null;

  constructor(readonly write: Write, private readonly request: WaitingWrites) {
    this.result = resultOf(write, request.acks);
    if (this.result === null) write.partition.watch(this);
  }

  partitionChanged(): void {
    const result = resultOf(this.write, this.request.acks);
    if (result !== null) this.complete(result);
  }

  complete(result: number): void {
    this.result = result;
    this.write.partition.unwatch(this);
    this.request.onWriteCompleted();
  }
}

class WaitingWrites {
  private readonly writes: readonly WaitingWrite[];
  private pendingCount = 0;
  private timer: Timer | null = null;

  constructor(
    writes: readonly Write[],
    readonly acks: number,
    private readonly resolve: (codes: number[]) => void,
  ) {
    this.writes = writes.map((write) => new WaitingWrite(write, this));
    for (const { result } of this.writes) if (result === null) this.pendingCount++;
  }

  start(clock: Pick<Clock, "schedule">, timeoutMs: number): void {
    if (this.pendingCount === 0) return this.finish();
    this.timer = clock.schedule(timeoutMs, () => {
      const remainingMs = DISK_TIMEOUT_MS_MIN - Math.max(timeoutMs, 0);
      this.timeOut((write) => remainingMs <= 0 || awaitsFollowers(write, this.acks));
      if (this.pendingCount === 0) return;
      this.timer = clock.schedule(remainingMs, () => this.timeOut(() => true));
    });
  }

  private timeOut(isExpired: (write: Write) => boolean): void {
    for (const each of this.writes) {
      if (each.result === null && isExpired(each.write)) each.complete(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  onWriteCompleted(): void {
    if (--this.pendingCount === 0) this.finish();
  }

  private finish(): void {
    this.timer?.cancel();
    this.resolve(this.writes.map(({ result }) => result!));
  }
}
