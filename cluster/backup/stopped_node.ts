/**
 * The topics in the folders of a node that was stopped in order, as the source of a snapshot. Its
 * checkpoints say where logs begin and end; nobody changes anything meanwhile, since whoever asks
 * holds the locks of the folders.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import {
  LOG_START_CHECKPOINT,
  type OffsetsByPartition,
  readCleanShutdown,
  readOffsetCheckpoint,
  RECOVERY_POINT_CHECKPOINT,
} from "../../storage/text_formats.ts";
import { readProducerSnapshot } from "../../storage/producer/producer_snapshot.ts";
import {
  type PartitionOffsets,
  SnapshotError,
  type SnapshotSource,
  type SourceTopic,
} from "../../storage/backup/create.ts";
import { findFiles } from "../../storage/backup/partition_files.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import { readStoredImage } from "../metadata/stored_image.ts";

export interface StoppedNodeOptions {
  readonly files: FileSystem;
  readonly nodeId: number;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** The names of the topics; null for all. */
  readonly chosen: readonly string[] | null;
}

export class StoppedNode implements SnapshotSource {
  private readonly image: MetadataImage;

  /** Throws `SnapshotError` where the node was not stopped in order, or there is no such topic. */
  constructor(private readonly options: StoppedNodeOptions) {
    const { files, logDirs, metadataLogDir } = options;
    for (const logDir of logDirs) {
      if (readCleanShutdown(files, logDir).clean) continue;
      throw new SnapshotError(
        `the node of ${logDir} was not stopped in order, so that its logs may end with damage; ` +
          "start it and stop it again, or take the snapshot while it runs",
      );
    }
    this.image = readStoredImage(files, joinPath(metadataLogDir, `${CLUSTER_METADATA_TOPIC}-0`));
  }

  topics(): Promise<SourceTopic[]> {
    const { chosen } = this.options;
    const { topicsByName } = this.image;
    const names = chosen ?? [...topicsByName.keys()].sort();
    return Promise.resolve(names.map((name) => {
      const topic = topicsByName.get(name);
      if (topic === undefined) throw new SnapshotError(`there is no topic ${name}`);
      return this.sourceTopic(topic);
    }));
  }

  private sourceTopic({ name, id, partitions }: TopicImage): SourceTopic {
    const { nodeId } = this.options;
    const elsewhere = partitions.findIndex(({ replicas }) => !replicas.includes(nodeId));
    if (elsewhere >= 0) {
      throw new SnapshotError(`partition ${elsewhere} of ${name} is not on node ${nodeId}`);
    }
    return {
      name,
      id,
      configs: Object.fromEntries(configsOf(this.image, ConfigResourceType.TOPIC, name)),
      leaderEpochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
    };
  }

  startOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    const recorded = this.checkpoint(LOG_START_CHECKPOINT);
    return this.forEach(topics, (topic, partition, name) => {
      const { baseOffset } = this.segments(topic, partition)[0];
      return Math.max(baseOffset, recorded.get(name)?.offset ?? 0);
    });
  }

  /** After an orderly stop a log ends with its recovery point. */
  endOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    const recorded = this.checkpoint(RECOVERY_POINT_CHECKPOINT);
    return this.forEach(topics, (topic, partition, name) => {
      const end = recorded.get(name)?.offset;
      if (end === undefined) {
        throw new SnapshotError(`${RECOVERY_POINT_CHECKPOINT} does not say where ${name} ends`);
      }
      return Math.min(end, this.firstUndecided(topic, partition));
    });
  }

  nextProducerId(): Promise<number> {
    return Promise.resolve(this.image.nextProducerId);
  }

  private forEach(
    topics: readonly SourceTopic[],
    offsetOf: (topic: SourceTopic, partition: number, name: string) => number,
  ): Promise<PartitionOffsets> {
    const offsets = topics.flatMap((topic) =>
      topic.leaderEpochs.map((_, i): [string, number] => {
        const name = `${topic.name}-${i}`;
        return [name, offsetOf(topic, i, name)];
      })
    );
    return Promise.resolve(new Map(offsets));
  }

  private checkpoint(file: string): OffsetsByPartition {
    const { files, logDirs } = this.options;
    const entries = logDirs.flatMap((logDir) => [
      ...readOffsetCheckpoint(files, joinPath(logDir, file)),
    ]);
    return new Map(entries);
  }

  private segments({ name, id }: SourceTopic, partition: number) {
    const { files, logDirs } = this.options;
    const found = findFiles(files, logDirs, { topic: name, partition }, id);
    if (found !== null) return found;
    throw new SnapshotError(`no log of ${name}-${partition} is in ${logDirs.join(", ")}`);
  }

  /** First offset of the oldest transaction that was open at the stop, or infinity. */
  private firstUndecided(topic: SourceTopic, partition: number): number {
    const { files } = this.options;
    const { path } = this.segments(topic, partition)[0];
    const folder = path.slice(0, path.lastIndexOf("/"));
    const newest = files.list(folder).map(({ name }) => name)
      .filter((name) => /^\d{20}\.snapshot$/.test(name)).sort().at(-1);
    if (newest === undefined) return Infinity;
    const open = readProducerSnapshot(files, joinPath(folder, newest))
      .map(({ currentTxnFirstOffset }) => currentTxnFirstOffset)
      .filter((offset) => offset >= 0);
    return Math.min(...open, Infinity);
  }
}
