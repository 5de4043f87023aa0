/**
 * Moves of this node's replicas between its log directories (KIP-113), as `ReplicaAlterLogDirsThread`
 * makes them in Kafka: what the log has is copied into a future log in the other directory, piece by
 * piece between the turns of the event loop; once that has caught up the controller is told where the
 * replica will lie (KIP-858); when it knows, and the copy has everything, the copy takes the log's
 * place within one turn.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { isDiskFailure } from "../../lib/fs/files.ts";
import { LoopShare } from "../../lib/async/loop_share.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { copyPiece, copyStart, isPrefixOf } from "../../storage/manager/future_log.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { folderPath, type LogFolder } from "../../storage/manager/partition_directories.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { DirectoryAssignment } from "./directory_reports.ts";
import type { ReplicationQuota } from "../replication/replication_quota.ts";

/** How much is copied in one turn of the event loop, at most, in bytes, but for the last piece. */
export const STEP_BYTES_MAX = 4 * 1024 * 1024;

export interface ReplicaMovesOptions {
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Runs something in a later turn of the event loop. */
  readonly later: (run: () => void) => void;
  readonly quota: ReplicationQuota;
  /** How many moves go on at one time. */
  readonly movesMax: () => number;
  /** How long a move waits that was throttled or has failed, in milliseconds. */
  readonly backoffMs: () => number;
  /** Tells the controller where a replica lies; fulfils once that is committed. */
  readonly assign: (assignment: DirectoryAssignment) => Promise<void>;
  /** The same without waiting for it. */
  readonly report: (assignment: DirectoryAssignment) => void;
  /** A log has taken another's place. */
  readonly onReplaced: (old: PartitionLog, log: PartitionLog) => void;
}

/** What the controller knows of a move. */
type Told = "no" | "asked" | "yes";

interface Move {
  readonly log: PartitionLog;
  readonly directory: LogDirectory;
  /** The id of the directory that the log is in. It is no longer known once that directory fails. */
  readonly sourceId: string;
  told: Told;
  /** True once an assignment was sent. A request that failed may still have been committed. */
  mayBeAssigned: boolean;
  isOver: boolean;
  pause: Timer | null;
  /** What came in the way last. */
  problem: string;
}

export class ReplicaMoves {
  /** By partition (`TOPIC-N`). */
  private readonly moves = new Map<string, Move>();
  private readonly underWay = new Set<Move>();
  /** Those that have something to do, in turn. */
  private ready: Move[] = [];
  private isScheduled = false;
  private readonly share: LoopShare;
  private stopped = false;

  constructor(private readonly options: ReplicaMovesOptions) {
    this.share = new LoopShare(options.clock);
  }

  /** The directory that a log is on its way to. */
  targetOf(log: PartitionLog): LogDirectory | undefined {
    return this.moves.get(log.name)?.directory;
  }

  /** Begins to move a log. Throws what the disk throws, KAFKA_STORAGE_ERROR for an offline log. */
  begin(log: PartitionLog, directory: LogDirectory): void {
    const { logs, logger } = this.options;
    logs.futures.create(log, directory, copyStart(log));
    logger.info("replica is being moved", { log: log.name, to: directory.path });
    this.add(log, directory);
  }

  /**
   * Goes on with a move that an earlier run began; a copy that is damaged, or has what the log has not,
   * is begun anew. Throws what the disk throws.
   */
  resume(log: PartitionLog, folder: LogFolder): void {
    const { logs, logger } = this.options;
    const { directory } = folder;
    const copy = this.openCopy(log, folder);
    // Before anything is written in the place of what the log has lost, if it has.
    if (copy === null || !isPrefixOf(copy, log) || this.mayMissCompaction(copy, log)) {
      if (copy === null) logs.folders.giveUp(folder);
      else logs.futures.drop(log.partition);
      return this.begin(log, directory);
    }
    logger.info("the move of a replica goes on", {
      log: log.name,
      to: directory.path,
      offset: copy.logEndOffset,
    });
    this.add(log, directory);
  }

  /**
   * The log may have been compacted while the copy's directory was offline. The copy could then hold records
   * whose tombstones or abort markers the log no longer has, and they would become visible again.
   */
  private mayMissCompaction(copy: PartitionLog, log: PartitionLog): boolean {
    const source = this.options.logs.directories.find(({ logs }) => logs.has(log));
    return (source?.cleanedOffset(log) ?? 0) > copy.logEndOffset;
  }

  /** The copy in a folder, or null where it cannot be used. Throws what the disk throws. */
  private openCopy(log: PartitionLog, folder: LogFolder): PartitionLog | null {
    const { logs, logger } = this.options;
    try {
      return logs.futures.open(log, folder);
    } catch (error) {
      if (isDiskFailure(error)) throw error;
      logger.warn("the copy of a log is damaged; it is begun anew", {
        log: log.name,
        folder: folderPath(folder),
        error: error instanceof Error ? error.message : String(error),
      });
      return null;
    }
  }

  private add(log: PartitionLog, directory: LogDirectory): void {
    const sourceId = this.options.logs.directoryIdOf(log);
    this.moves.set(log.name, {
      log,
      directory,
      sourceId,
      told: "no",
      mayBeAssigned: false,
      isOver: false,
      pause: null,
      problem: "",
    });
    this.fill();
  }

  /** Gives up a move; the controller is told, if it knew, that the replica stays where it is. */
  cancel(log: PartitionLog): void {
    const move = this.moves.get(log.name);
    if (move === undefined) return;
    this.end(move);
    this.options.logs.futures.drop(log.partition);
    this.revertAssignment(move);
  }

  private revertAssignment({ log, sourceId, mayBeAssigned }: Move): void {
    if (mayBeAssigned) this.options.report(assignment(log, sourceId));
  }

  /** The disk has failed under a log; what is left of its move is of no use until the next start. */
  logFailed(log: PartitionLog): void {
    const move = this.moves.get(log.name);
    if (move === undefined) return;
    if (log !== move.log) return this.cancel(move.log);
    this.end(move);
    // Otherwise the controller would place the replica in a healthy directory and let it keep leading.
    this.revertAssignment(move);
  }

  /** The partition is given up. */
  forget(log: PartitionLog): void {
    const move = this.moves.get(log.name);
    if (move !== undefined) this.end(move);
    // The log manager no longer knows a log whose directory has failed, and would leave its copy.
    if (log.isOffline) this.options.logs.futures.drop(log.partition);
  }

  /** Begins nothing any more. What was copied is gone on with after the next start. */
  stop(): void {
    this.stopped = true;
    for (const move of this.moves.values()) this.end(move);
  }

  private end(move: Move): void {
    move.isOver = true;
    move.pause?.cancel();
    this.moves.delete(move.log.name);
    this.underWay.delete(move);
    this.fill();
  }

  /** As many as may go on at one time do, by the names of their partitions, as in Kafka. */
  private fill(): void {
    if (this.stopped) return;
    const free = Math.max(1, this.options.movesMax()) - this.underWay.size;
    if (free <= 0) return;
    const waiting = [...this.moves.values()].filter((move) => !this.underWay.has(move));
    for (const move of waiting.sort(byPartition).slice(0, free)) {
      this.underWay.add(move);
      this.continue(move);
    }
  }

  private continue(move: Move): void {
    this.ready.push(move);
    this.schedule();
  }

  private continueLater(move: Move): void {
    const { clock, backoffMs } = this.options;
    move.pause = clock.schedule(backoffMs(), () => {
      move.pause = null;
      this.continue(move);
    });
  }

  private schedule(): void {
    if (this.isScheduled || this.ready.length === 0) return;
    this.isScheduled = true;
    this.options.later(() => {
      this.isScheduled = false;
      if (this.share.mayStep()) this.step(this.ready.shift()!);
      this.schedule();
    });
  }

  private step(move: Move): void {
    if (move.isOver) return;
    this.share.beginStep();
    try {
      this.advance(move);
    } catch (error) {
      this.noteProblem(move, error);
      if (!move.isOver) this.continueLater(move);
    }
    this.share.endStep(() => this.recordsLeft());
  }

  /** How many records the moves that go on have to copy. */
  private recordsLeft(): number {
    let left = 0;
    for (const { log, pause } of this.underWay) {
      if (pause !== null) continue;
      const copy = this.options.logs.futures.of(log.partition)?.log;
      if (copy !== undefined) left += log.logEndOffset - copy.logEndOffset;
    }
    return left;
  }

  private advance(move: Move): void {
    const { logs, quota } = this.options;
    const { log, directory } = move;
    const { log: copy } = logs.futures.of(log.partition)!;
    // The copy takes over the log's producer state, which is incomplete during a truncation.
    if (move.told === "yes") log.finishTruncation();
    if (!isPrefixOf(copy, log)) {
      this.cancel(log);
      return this.begin(log, directory);
    }
    for (let bytes = 0; bytes < STEP_BYTES_MAX && !this.share.isStepOver;) {
      const isBehind = copy.logEndOffset < log.logEndOffset;
      if (isBehind && quota.isExceeded) return this.continueLater(move);
      const copied = copyPiece(log, copy);
      quota.record(copied);
      bytes += copied;
      if (copy.logEndOffset === log.logEndOffset) return this.caughtUp(move, copy);
    }
    this.continue(move);
  }

  private caughtUp(move: Move, copy: PartitionLog): void {
    if (move.told === "no") this.tell(move, copy);
    else if (move.told === "yes") this.replace(move);
  }

  /** Brings the bulk of the copy to the device, then tells the controller where the replica will be. */
  private tell(move: Move, copy: PartitionLog): void {
    move.told = "asked";
    copy.sync()
      .then(() => {
        if (move.isOver) return;
        move.mayBeAssigned = true;
        return this.options.assign(assignment(move.log, move.directory.id));
      })
      .then(
        () => {
          move.told = "yes";
          this.continue(move);
        },
        (error) => {
          if (move.isOver) return;
          move.told = "no";
          this.noteProblem(move, error);
          this.continueLater(move);
        },
      );
  }

  /** The next step runs while the log's own fsyncs are still delayed, so that the copy keeps up. */
  private syncCopy(move: Move): void {
    this.options.logs.futures.syncCopy(move.log, () => this.step(move)).catch((error) => {
      if (move.isOver) return;
      this.noteProblem(move, error);
      this.continueLater(move);
    });
  }

  private replace(move: Move): void {
    const { logs, logger, onReplaced } = this.options;
    const { log, directory } = move;
    if (!logs.futures.isReplaceable(log)) return this.syncCopy(move);
    const from = log.directory;
    const moved = logs.futures.replace(log);
    this.end(move);
    onReplaced(log, moved);
    logger.info("replica moved", { log: log.name, from, to: directory.path });
  }

  private noteProblem(move: Move, error: unknown): void {
    const problem = error instanceof Error ? error.message : String(error);
    if (move.problem === problem) return;
    move.problem = problem;
    this.options.logger.error("the move of a replica does not get on", {
      log: move.log.name,
      to: move.directory.path,
      error: problem,
    });
  }
}

function assignment({ topicId, partition }: PartitionLog, directoryId: string) {
  return { topicId, partition: partition.partition, directoryId };
}

function byPartition({ log: { partition: a } }: Move, { log: { partition: b } }: Move): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1;
  return a.partition - b.partition;
}
