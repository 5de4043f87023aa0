/**
 * Makes one stopped controller the only voter after the majority was lost (`cluster recover`, ADR 13).
 *
 * The lost majority may have written records that this controller never saw, and brokers may have applied them.
 * So the recovered metadata is written as a snapshot that is far ahead in every counter. No epoch, offset or
 * producer id is used twice, and every other node must replace its own log with that snapshot.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { encodeMetadataRecord, type MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { StoppedMember, type StoredQuorum } from "../../raft/membership/stopped_member.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { type MetaProperties, readMetaProperties } from "../../storage/manager/meta_properties.ts";
import type { StandaloneLogOptions } from "../../storage/log/standalone_log.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { fenceBroker } from "../controller/brokers.ts";
import { applyRecords } from "../image/apply.ts";
import { imageRecords } from "../image/image_records.ts";
import { incarnationOf, successionRecords } from "../image/incarnation.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { GAPS, type RecoveryGaps } from "./recovery_gaps.ts";
import { intactImage } from "./stored_image.ts";
import { requireSupportedDirectory } from "./supported_directory.ts";

/** Epochs are 32-bit integers. Recovery leaves half of their range for normal operation. */
const EPOCH_MAX = 2 ** 30;

function advanceEpoch(epoch: number, gap: number): number {
  if (epoch + gap <= EPOCH_MAX) return epoch + gap;
  throw new DirectoryUnusableError(
    `cannot recover: epoch ${epoch} is too close to the maximum; restore a snapshot of the topics instead`,
  );
}

/** The object store may hold topics and epochs that only the lost majority knew of. */
function withNextGeneration(image: MetadataImage): MetadataImage {
  const incarnation = incarnationOf(image);
  if (incarnation === null) return image;
  const records = successionRecords(incarnation, incarnation.generation + 1, "recovery");
  return applyRecords(image, records, image.offset, image.epoch).image;
}

/** The records of an image, with producer ids and the epochs of all partitions advanced. */
function* advancedRecords(image: MetadataImage, gaps: RecoveryGaps): Generator<MetadataRecord> {
  const nextProducerId = image.nextProducerId + gaps.producerId;
  for (const record of imageRecords({ ...image, nextProducerId })) {
    if (record.type !== "PartitionRecord") {
      yield record;
      continue;
    }
    const leaderEpoch = advanceEpoch(record.data.leaderEpoch, gaps.partitionEpoch);
    const partitionEpoch = advanceEpoch(record.data.partitionEpoch, gaps.partitionEpoch);
    yield { ...record, data: { ...record.data, leaderEpoch, partitionEpoch } };
  }
}

/** The caller must hold the lock of the data directory, and call `close`. */
export class MetadataRecovery {
  private readonly properties: MetaProperties;
  private readonly member: StoppedMember;

  /** Throws `DirectoryUnusableError` if there is no metadata log, or a newer release wrote it. */
  constructor(private readonly environment: StandaloneLogOptions, dataDirectory: string) {
    requireSupportedDirectory(environment.files, dataDirectory);
    const properties = readMetaProperties(environment.files, dataDirectory);
    const directory = joinPath(dataDirectory, `${CLUSTER_METADATA_TOPIC}-0`);
    this.member = new StoppedMember({
      ...environment,
      directory,
      directoryId: properties?.directoryId ?? "",
    });
    if (properties === null || (!environment.files.exists(directory) && this.damage === null)) {
      throw new DirectoryUnusableError(
        `${dataDirectory} has no metadata log; specify metadata.log.dir, or the first of log.dirs`,
      );
    }
    this.properties = properties;
  }

  /** Describes the metadata that this node has lost, or null. Recovery discards it. */
  get damage(): string | null {
    const { found } = this.member;
    return found.isComplete ? null : found.description;
  }

  get nodeId(): number {
    return this.properties.nodeId;
  }

  get storedQuorum(): StoredQuorum {
    return this.member.storedQuorum;
  }

  /**
   * Returns the voters that recovery removes. Throws `DirectoryUnusableError` if this node is not a
   * voter, or is the only one and has lost no metadata.
   */
  otherVoterIds(): number[] {
    const { nodeId, storedQuorum: { voterIds } } = this;
    if (this.damage !== null && voterIds.every((id) => id === nodeId)) return [];
    if (!voterIds.includes(nodeId)) {
      throw new DirectoryUnusableError(
        `node ${nodeId} is not a voter; run the recovery on one of the nodes ${
          voterIds.join(", ")
        }`,
      );
    }
    if (voterIds.length > 1) return voterIds.filter((id) => id !== nodeId);
    throw new DirectoryUnusableError(`node ${nodeId} is already the only voter`);
  }

  gaps(): RecoveryGaps {
    return GAPS;
  }

  /** Resolves once the result is fsynced. If it is interrupted, it can be run again. */
  async apply(): Promise<void> {
    const { member, properties: { nodeId: id, directoryId } } = this;
    const gaps = this.gaps();
    const image = this.otherVoterIds().reduce(
      (image, brokerId) => this.fence(image, brokerId),
      intactImage(member.found),
    );
    const values = Array.from(
      advancedRecords(withNextGeneration(image), gaps),
      encodeMetadataRecord,
    );
    const epoch = advanceEpoch(member.highestEpoch, gaps.raftEpoch);
    await member.restartAt(
      { epoch, endOffset: member.highestOffset + gaps.offset },
      values,
    );
    await member.makeOnlyVoter({ id, directoryId: directoryId ?? "" });
  }

  /**
   * Removes the broker of a lost controller from every ISR. Otherwise this node's broker would leave the ISRs
   * first when it restarts, and no surviving replica would be known to have all records.
   */
  private fence(image: MetadataImage, brokerId: number): MetadataImage {
    const broker = image.brokers.get(brokerId);
    if (broker === undefined) return image;
    const { nodeId, environment: { random } } = this;
    const context = { image, nodeId, config: new BrokerConfig(new Map()), random };
    const { records } = runToCompletion(fenceBroker(brokerId, broker.epoch, context));
    return applyRecords(image, records, image.offset, image.epoch).image;
  }

  close(): Promise<void> {
    return this.member.close();
  }
}
