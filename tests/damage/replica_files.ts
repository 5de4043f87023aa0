/** Checks that the files of a damaged replica match those of an intact one again. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { readPartitionMetadata } from "../../storage/text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { requireSameBatches, verifiedBatches } from "../support/damage/log_files.ts";
import { isCompacted, type Topic, type Written } from "./workload.ts";

export type LogName = Topic | typeof CLUSTER_METADATA_TOPIC;

export interface DataDirectory {
  readonly files: FileSystem;
  readonly path: string;
}

/** Throws an error that describes the first difference. */
export function verifyReplica(
  log: LogName,
  repaired: DataDirectory,
  intact: DataDirectory,
  written: Written,
): void {
  const both = <T>(read: (files: FileSystem, directory: string) => T) =>
    [repaired, intact].map(({ files, path }) => read(files, `${path}/${log}-0`));
  const [actual, expected] = both(verifiedBatches);
  if (log !== CLUSTER_METADATA_TOPIC && new Set(both(readPartitionMetadata)).size > 1) {
    throw new Error("partition.metadata lacks the topic ID");
  }
  if (log === CLUSTER_METADATA_TOPIC || log === "tiered") {
    // The earlier records are in a snapshot or in the object store.
    const starts = [actual, expected].map(([first]) => first?.baseOffset ?? Infinity);
    requireSameBatches(actual, expected, Math.max(...starts));
  } else if (isCompacted(log)) {
    // Replicas compact independently, so only the probes can find a missing batch.
    const [ours, theirs] = [actual, expected].map((it) => new Set(it.map(({ crc }) => crc)));
    requireSameBatches(
      actual.filter(({ crc }) => theirs.has(crc)),
      expected.filter(({ crc }) => ours.has(crc)),
    );
  } else requireSameBatches(actual, expected, written.topics.get(log)?.startOffset);
}
