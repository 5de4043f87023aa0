/** Opens the metadata log, and repairs the damage that `LogInspection` has found (ADR 38). */
import { joinPath } from "../../lib/fs/files.ts";
import { segmentPaths } from "../../storage/segment/file_names.ts";
import { removeInvalidDerivedFiles } from "../log/derived_files.ts";
import { RaftLogHealth } from "../log/log_health.ts";
import { LogInspection } from "../log/log_start.ts";
import { quarantine, quarantineSegments } from "../log/quarantine.ts";
import { RaftLog, type RaftLogOptions } from "../log/raft_log.ts";
import { ReplicaCheckpoint } from "../log/replica_checkpoint.ts";
import { salvage } from "../log/salvage.ts";
import { snapshotPath } from "../log/snapshot.ts";
import { QUORUM_STATE_FILE } from "../quorum_state.ts";

/** Opens the log with its contiguous intact records. Damaged files are quarantined. */
export function openRaftLog(options: RaftLogOptions, found = new LogInspection(options)): RaftLog {
  const checkpoint = new ReplicaCheckpoint(options, {
    directoryId: options.directoryId,
    end: found.requiredEnd,
    election: found.election.state,
    isOnlyVoter: found.recorded?.isOnlyVoter ?? null,
  });
  const loss = found.damage === null ? null : found.description;
  const health = new RaftLogHealth(options, checkpoint, found.snapshot?.id.endOffset ?? 0, loss);
  prepareFiles(options, found, health);
  const log = new RaftLog(options, health, found.snapshot, found.logStartOffset);
  if (loss === null) return log;
  for (const batch of salvage(log.end, found.salvageOptions)) log.append(batch.bytes);
  return log;
}

function prepareFiles(options: RaftLogOptions, found: LogInspection, health: RaftLogHealth): void {
  const { files, directory, logger } = options;
  files.createDirectory(directory);
  // The repair removes the evidence of how far the log reached.
  if (found.damage !== null) {
    logger.warn("the metadata log is damaged; repairing it", { damage: found.description });
    health.checkpoint.updateNow({});
  }
  for (const { reason } of found.corrupt) {
    logger.warn("recovery: skipping a corrupt snapshot", { reason });
  }
  if (found.corrupt.length > 0 && found.damage === null) health.repairs++;
  const damaged = found.corrupt.map(({ id }) => snapshotPath(directory, id));
  if (found.election.damage !== null) {
    damaged.push(joinPath(directory, QUORUM_STATE_FILE));
    health.recordRepair(found.election.damage);
  }
  quarantine(files, directory, damaged);
  if (found.segments === null) return quarantineSegments(files, directory);
  const { tornTail, unusableSegments, epochs } = found.segments;
  for (const baseOffset of unusableSegments.toReversed()) {
    logger.warn("recovery: deleting a segment past the log end offset", { baseOffset });
    for (const path of segmentPaths(directory, baseOffset)) files.remove(path);
  }
  if (tornTail !== null) {
    const { path, position } = tornTail;
    logger.warn("recovery: truncating the metadata log at a page lost in a power failure", {
      path,
    });
    const file = files.openWrite(path);
    try {
      file.truncate(position); // The next fsync makes this durable.
    } finally {
      file.close();
    }
  }
  removeInvalidDerivedFiles(files, directory, epochs);
}
