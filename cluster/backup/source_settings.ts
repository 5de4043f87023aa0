/** Reads the settings for a snapshot from a node's files, because no request returns credentials. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { internalTopicNames, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { SnapshotError, type SourceSettings } from "../../storage/backup/create.ts";
import type { SnapshotTopic } from "../../storage/backup/manifest.ts";
import { findFiles } from "../../storage/backup/partition_files.ts";
import { ConcurrentChangeError } from "../../storage/backup/pinned_partition.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { keyIdOf } from "../../storage/encryption/encrypted_batch.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { readStoredImage } from "../metadata/stored_image.ts";
import { reservedSchemaIdOf } from "../image/used_schema_ids.ts";
import { highestSchemaIdIn } from "../../protocol/records/schema_ids.ts";
import { publicSettingsOf } from "./restored_settings.ts";
import { encodeSettings } from "./snapshot_settings.ts";
import { isSecuredCluster } from "./source_access.ts";

/** A running node may replace a file between the listing and the read. */
const READS_MAX = 20;

export interface SourceSettingsOptions {
  readonly files: FileSystem;
  readonly config: BrokerConfig;
  readonly nodeId: number;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly includesCredentials: boolean;
  /** The topics that the operator has excluded by name. */
  readonly excludedTopics?: readonly string[];
  /** Whether the settings are for a part of a cluster snapshot. */
  readonly isPart?: boolean;
  /** Called only if the schemas are encrypted. */
  readonly loadCipher: () => BatchCipher;
  readonly backoff: () => Promise<void>;
}

/** Throws `SnapshotError` if the files stay unreadable. */
export async function readSourceSettings(
  options: SourceSettingsOptions,
  topics: readonly SnapshotTopic[],
): Promise<SourceSettings> {
  const { files, config, metadataLogDir, includesCredentials, backoff } = options;
  for (let reads = 1;; reads++) {
    try {
      const image = readStoredImage(files, joinPath(metadataLogDir, `${CLUSTER_METADATA_TOPIC}-0`));
      const settings = encodeSettings(image, includesCredentials);
      return {
        ...settings,
        omitted: [...settings.omitted, ...describeExcluded(options, image)],
        omittedTopics: internalTopicNames(config).filter((name) =>
          image.topicsByName.has(name) && !topics.some((topic) => topic.name === name)
        ),
        ...isSecuredCluster(image, publicSettingsOf(config)) && { isSecured: true as const },
        ...options.isPart &&
          { directoryIds: [...image.brokers.values()].flatMap(({ directories }) => directories) },
        // A damaged `_schemas` must not prevent the backup of other topics.
        highestSchemaId: reads < READS_MAX ? localSchemaId(options, image) : undefined,
      };
    } catch (error) {
      const isRetriable = error instanceof MalformedFileError ||
        error instanceof CorruptBatchError ||
        error instanceof ConcurrentChangeError || errorCodeOf(error) === "ENOENT";
      if (!isRetriable) throw error;
      if (reads === READS_MAX) {
        throw new SnapshotError(
          `failed to read the cluster's settings: ${(error as Error).message}`,
        );
      }
    }
    await backoff();
  }
}

/** Throws `SnapshotError` for a mistyped name, because the snapshot would have the topic that was meant. */
function describeExcluded(
  { excludedTopics = [], config }: SourceSettingsOptions,
  image: MetadataImage,
): string[] {
  return excludedTopics.flatMap((name) => {
    if (!image.topicsByName.has(name)) {
      throw new SnapshotError(`--exclude-topic: topic ${name} not found`);
    }
    return internalTopicNames(config).includes(name) ? [] : `topic ${name}`;
  });
}

function localSchemaId(
  { files, nodeId, logDirs, loadCipher }: SourceSettingsOptions,
  image: MetadataImage,
): number | undefined {
  const topic = image.topicsByName.get(SCHEMAS_TOPIC);
  const reservedId = reservedSchemaIdOf(image);
  if (topic === undefined) return reservedId > 0 ? reservedId : undefined;
  if (!topic.partitions[0].replicas.includes(nodeId)) return undefined;
  const found = findFiles(files, logDirs, { topic: SCHEMAS_TOPIC, partition: 0 }, topic.id);
  if (found === null) throw new ConcurrentChangeError(`log for ${SCHEMAS_TOPIC}-0 not found`);
  const paths = found.filter(({ isLog }) => isLog).map(({ path }) => path);
  return highestSchemaIdInFiles(files, paths, reservedId, loadCipher);
}

/** Each record that cannot be decrypted counts as another ID. */
export function highestSchemaIdInFiles(
  files: FileSystem,
  paths: readonly string[],
  firstId: number,
  loadCipher: () => BatchCipher,
): number {
  let cipher: BatchCipher | undefined;
  let unreadRecords = 0;
  const batches = paths.values().flatMap((path) => batchesInFile(files, path)).flatMap(
    ({ batch }) => {
      const keyId = keyIdOf(batch);
      if (batch.isValid && keyId === null) return [batch];
      if (batch.isValid && (cipher ??= loadCipher()).keysInUse.byId.has(keyId!)) {
        return [cipher.decrypted(batch)];
      }
      unreadRecords += batch.recordCount;
      return [];
    },
  );
  const highest = highestSchemaIdIn(batches);
  return Math.max(firstId, highest) + unreadRecords;
}
