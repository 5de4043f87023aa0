/** Invariants of a stopped node's log directories, regardless of which broker wrote them. */
import { loadMetadataImage, METADATA_LOG_NAME } from "./load_metadata_image.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { readPartitionMetadata } from "../../../storage/text_formats.ts";
import { readMetaProperties } from "../../../storage/manager/meta_properties.ts";
import { requireSame, requireTrue } from "../report.ts";

/**
 * The files that Kafka creates in `log.dirs`, from the constants in `KafkaRaftServer` and
 * `LogManager`.
 */
const TOP_FILES = new Set([
  ".kafka_cleanshutdown",
  ".lock",
  "bootstrap.checkpoint",
  "cleaner-offset-checkpoint",
  "log-start-offset-checkpoint",
  "meta.properties",
  "recovery-point-offset-checkpoint",
  "replication-offset-checkpoint",
]);
/** The files that only Takhin creates, and that Kafka ignores. */
const TAKHIN_TOP_FILE =
  /^(\.ballast|metadata-replica-checkpoint)$|(\.takhin-backup|-checkpoint\.copy)(\.tmp)?$/;
/** Both brokers replace small files by renaming a temporary file, which a kill may leave behind. */
const TEMPORARY_SUFFIX = /(?<=checkpoint|metadata|snapshot|properties|shutdown|quorum-state)\.tmp$/;
const PARTITION = /^[a-zA-Z0-9._-]+-\d+$/;
const RENAMED_PARTITION = /^[a-zA-Z0-9._-]+-\d+\.[0-9a-f]{32}-(delete|stray|future)$/;
const LOG_FILE = /^\d{20}\.(log|index|timeindex|txnindex|snapshot)(\.deleted)?$/;
const PARTITION_FILES = new Set(["leader-epoch-checkpoint", "partition.metadata"]);
const METADATA_FILE = /^(quorum-state|\d{20}-\d{10}\.checkpoint(\.deleted)?)$/;

const NODE_ID = 1;

/**
 * Throws `CheckError` if a directory contains a file that Kafka does not know, or a temporary file
 * after a graceful shutdown. Returns a summary with the file count.
 */
export function requireOnlyKafkaFiles(logDirs: readonly string[], end: "stop" | "kill"): string {
  const finalName = (name: string) => end === "kill" ? name.replace(TEMPORARY_SUFFIX, "") : name;
  let count = 0;
  for (const logDir of logDirs) {
    for (const { name, isDirectory } of systemFiles.list(logDir)) {
      const known = isDirectory
        ? PARTITION.test(name) || RENAMED_PARTITION.test(name)
        : TOP_FILES.has(finalName(name)) || TAKHIN_TOP_FILE.test(name);
      requireTrue(known, `unexpected entry in ${logDir}: ${name}`);
      if (!isDirectory) continue;
      for (const file of systemFiles.list(joinPath(logDir, name))) {
        const fileName = finalName(file.name);
        const isKnown = /\.takhin\.deleted(\.tmp)?$/.test(fileName) || LOG_FILE.test(fileName) ||
          PARTITION_FILES.has(fileName) ||
          (name === METADATA_LOG_NAME && METADATA_FILE.test(fileName));
        requireTrue(
          isKnown && !file.isDirectory,
          `unexpected entry in ${logDir}/${name}: ${file.name}`,
        );
        count++;
      }
    }
  }
  return `${count} files`;
}

/**
 * Throws `CheckError` unless the metadata has the `directory.id` of each partition's log directory,
 * and each `partition.metadata` has the topic ID. Returns a summary with the partition count.
 */
export function requireDirectories(logDirs: readonly string[]): string {
  const image = loadMetadataImage(joinPath(logDirs[0], METADATA_LOG_NAME));
  const expected: string[] = [];
  for (const { name, id, partitions } of image.topicsByName.values()) {
    partitions.forEach(({ replicas, directories }, i) => {
      expected.push(`${name}-${i} ${id} ${directories[replicas.indexOf(NODE_ID)]}`);
    });
  }
  const found = logDirs.flatMap((logDir) => {
    const { directoryId } = readMetaProperties(systemFiles, logDir)!;
    return systemFiles.list(logDir)
      .filter(({ name, isDirectory }) =>
        isDirectory && PARTITION.test(name) && name !== METADATA_LOG_NAME
      )
      .map(({ name }) => {
        const topicId = readPartitionMetadata(systemFiles, joinPath(logDir, name));
        return `${name} ${topicId} ${directoryId}`;
      });
  });
  requireSame(found.sort().join("\n"), expected.sort().join("\n"), "partitions and directories");
  return `${found.length} partitions`;
}
