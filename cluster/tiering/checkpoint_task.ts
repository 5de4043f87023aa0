/** Writes a cluster checkpoint whenever metadata that a restore needs has changed. */
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { publicSettingsOf } from "../backup/restored_settings.ts";
import { topicDefaultsOf } from "../backup/topic_defaults.ts";
import type { ImageChanges } from "../image/apply.ts";
import type { MetadataImage, PartitionImage, TopicImage } from "../image/metadata_image.ts";
import type { ImageListener } from "../metadata/metadata_loader.ts";
import type { ClusterTask } from "./cluster_tasks.ts";
import { longIntervalMs, type TieringContext } from "./context.ts";
import {
  checkpointKey,
  encodeCheckpoint,
  generationOfCheckpoint,
  listCheckpoints,
  storeIdOf,
} from "../remote_restore/checkpoint.ts";

const RETAINED_CHECKPOINTS = 5;

/** An image shares these with its predecessor unless they have changed. */
const RESTORED_PARTS = [
  "features",
  "configs",
  "acls",
  "scramCredentials",
  "delegationTokens",
  "clientQuotas",
  "nextProducerId",
] as const satisfies readonly (keyof MetadataImage)[];

export class CheckpointTask implements ClusterTask {
  readonly operation = "writing the cluster checkpoint";
  /** Starts above `writtenChanges`, because the previous writer may have missed the last change. */
  private changes = 1;
  private writtenChanges = 0;
  private writtenKeyId: string | null = null;
  private isInTransaction = false;
  /** The checkpoints that the last write has left, and when to check that they still exist. */
  private retained: readonly string[] = [];
  private auditMs = Infinity;

  constructor(private readonly context: TieringContext) {}

  private get cipher() {
    return this.context.logs.logEnvironment.cipher ?? KEYLESS;
  }

  readonly onImage: ImageListener = (image, changes, before, origin) => {
    this.isInTransaction = origin.kind === "log" && !origin.isComplete;
    if (affectsRestore(before, image, changes)) this.changes++;
  };

  isDue(): boolean {
    return !this.isInTransaction &&
      (this.isOutdated || this.context.clock.monotonic() >= this.auditMs);
  }

  private get isOutdated(): boolean {
    const hasNewKey = this.cipher.keysInUse.currentId !== this.writtenKeyId;
    return this.changes > this.writtenChanges || hasNewKey;
  }

  async run(): Promise<void> {
    const { io, clock, config, logger } = this.context;
    if (!this.isOutdated) {
      const keys = await listCheckpoints(io);
      const lost = this.retained.slice(-2).find((key) => !keys.includes(key));
      if (lost !== undefined) {
        logger.warn("replacing a checkpoint that the object store has lost", { key: lost });
        this.changes++;
      }
    }
    if (this.isOutdated && !this.isInTransaction) await this.write();
    this.auditMs = clock.monotonic() + longIntervalMs(config);
  }

  private async write(): Promise<void> {
    const { io, claim, clock, scheduler, config, clusterId } = this.context;
    const { changes, cipher, cipher: { keysInUse: { currentId } } } = this;
    const image = this.context.image();
    const origin = {
      clusterId,
      storeId: storeIdOf(config),
      settings: publicSettingsOf(config),
      topicDefaults: topicDefaultsOf(config),
    };
    // A cluster that a restore has fenced must not delete the checkpoints of its successor.
    const { generation } = await claim.renew();
    const bytes = await scheduler.run(encodeCheckpoint(image, cipher, clock.now(), origin));
    await io.put(checkpointKey(generation, image.offset), bytes);
    // A restore that has omitted something can be repeated from an earlier generation.
    const own = (await listCheckpoints(io)).filter((key) =>
      generationOfCheckpoint(key) === generation
    );
    // The metadata may never change again, and one lost object must not prevent a restore.
    if (own.length === 1) await io.put(checkpointKey(generation, image.offset - 1), bytes);
    const expired = own.slice(0, -RETAINED_CHECKPOINTS);
    if (expired.length > 0) await io.delete(expired);
    this.retained = own;
    this.writtenChanges = changes;
    this.writtenKeyId = currentId;
  }
}

/** A restore elects new leaders, so changes of leaders, ISRs and registrations do not count. */
export function affectsRestore(
  before: MetadataImage,
  after: MetadataImage,
  { topics, removedTopics }: ImageChanges,
): boolean {
  return removedTopics.size > 0 || RESTORED_PARTS.some((part) => before[part] !== after[part]) ||
    topics.values().some((id) =>
      !hasSameAssignments(before.topicsById.get(id), after.topicsById.get(id))
    );
}

function hasSameAssignments(a: TopicImage | undefined, b: TopicImage | undefined): boolean {
  return a !== undefined && a.partitions.length === b?.partitions.length &&
    a.partitions.every((partition, i) => hasSameReplicas(partition, b.partitions[i]));
}

function hasSameReplicas(a: PartitionImage, b: PartitionImage): boolean {
  const areEqual = (x: readonly number[], y: readonly number[]) =>
    x.length === y.length && x.every((id, i) => id === y[i]);
  return a === b ||
    (areEqual(a.replicas, b.replicas) && areEqual(a.removingReplicas, b.removingReplicas));
}
