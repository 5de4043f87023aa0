/** What holds of a stopped node's folders whoever wrote them. */
import { METADATA_LOG_NAME, metadataImageIn } from "./metadata_image_in.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { readPartitionMetadata } from "../../../storage/text_formats.ts";
import { readMetaProperties } from "../../../storage/manager/meta_properties.ts";
import { requireSame, requireTrue } from "../report.ts";

/** What Kafka has in `log.dirs`: by the end of `KafkaRaftServer`'s and `LogManager`'s constants. */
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
/** Both write small files anew beside the old ones and rename them then; a kill may come in between. */
const BEGUN = /(?<=checkpoint|metadata|snapshot|properties|shutdown|quorum-state)\.tmp$/;
const PARTITION = /^[a-zA-Z0-9._-]+-\d+$/;
const PUT_ASIDE = /^[a-zA-Z0-9._-]+-\d+\.[0-9a-f]{32}-(delete|stray|future)$/;
const LOG_FILE = /^\d{20}\.(log|index|timeindex|txnindex|snapshot)(\.deleted)?$/;
const PARTITION_FILES = new Set(["leader-epoch-checkpoint", "partition.metadata"]);
const METADATA_FILE = /^(quorum-state|\d{20}-\d{10}\.checkpoint(\.deleted)?)$/;

const NODE_ID = 1;

/**
 * Throws `CheckError` where a folder holds what Kafka does not know, or what is left there by a kill
 * after an orderly end. Returns how much there is.
 */
export function requireKafkasFiles(logDirs: readonly string[], end: "stop" | "kill"): string {
  const wholeName = (name: string) => end === "kill" ? name.replace(BEGUN, "") : name;
  let count = 0;
  for (const logDir of logDirs) {
    for (const { name, isDirectory } of systemFiles.list(logDir)) {
      const known = isDirectory
        ? PARTITION.test(name) || PUT_ASIDE.test(name)
        : TOP_FILES.has(wholeName(name));
      requireTrue(known, `${logDir} holds ${name}`);
      if (!isDirectory) continue;
      for (const file of systemFiles.list(joinPath(logDir, name))) {
        const fileName = wholeName(file.name);
        const isKnown = LOG_FILE.test(fileName) || PARTITION_FILES.has(fileName) ||
          (name === METADATA_LOG_NAME && METADATA_FILE.test(fileName));
        requireTrue(isKnown && !file.isDirectory, `${logDir}/${name} holds ${file.name}`);
        count++;
      }
    }
  }
  return `${count} files`;
}

/**
 * The metadata says of each partition the `directory.id` of the folder that it lies in, and its folder
 * says the topic's id. Throws `CheckError`. Returns how many partitions there are.
 */
export function requireDirectories(logDirs: readonly string[]): string {
  const image = metadataImageIn(joinPath(logDirs[0], METADATA_LOG_NAME));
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
