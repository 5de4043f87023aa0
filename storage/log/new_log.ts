/** Creates the files of a new log, with no fsync and without reading anything back. */
import { joinPath } from "../../lib/fs/files.ts";
import { LEADER_EPOCH_CHECKPOINT, writePartitionMetadata } from "../text_formats.ts";
import { LeaderEpochCache } from "./leader_epoch_cache.ts";
import { PartitionLog } from "./log.ts";
import type { LogEnvironment } from "./log_environment.ts";
import type { LoadOptions } from "./log_loader.ts";
import { LogSegments } from "../segment/log_segments.ts";
import { ProducerState } from "../producer/producer_state.ts";
import { partitionDirectoryName } from "../topic_partition.ts";

/** The log's directory must exist and be empty. */
export function createLog(environment: LogEnvironment, options: LoadOptions): PartitionLog {
  const { files } = environment;
  const { partition, directory, topicId, config, logStartOffset } = options;
  const name = partitionDirectoryName(partition);
  const checkpointed = environment.onCreate?.(directory, name) ?? null;
  if (checkpointed === null) writePartitionMetadata(files, directory, topicId);
  files.openWrite(joinPath(directory, LEADER_EPOCH_CHECKPOINT)).close();
  const segments = new LogSegments(environment, directory, config);
  segments.add(segments.newSegment(logStartOffset).createFirst());
  const producerState = new ProducerState(files, directory, name, []);
  producerState.restartAt(logStartOffset);
  const log = new PartitionLog(environment, partition, topicId, {
    segments,
    logStartOffset,
    logEndOffset: logStartOffset,
    recoveryPoint: logStartOffset,
    highWatermark: logStartOffset,
    leaderEpochs: new LeaderEpochCache(files, directory, true),
    producerState,
    isTopicIdDurable: false,
  });
  if (checkpointed !== null) log.syncs.writeTopicIdAfter(checkpointed, topicId);
  return log;
}
