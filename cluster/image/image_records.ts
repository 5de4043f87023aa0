/**
 * Converts an image to the records of a metadata snapshot. Replaying them onto the empty image
 * reproduces it. Record types, versions and order match Kafka's `MetadataImage.write`.
 *
 * A snapshot never contains:
 * - records that change or remove others (removals, fencing, PartitionChange, ClearElr), whose
 *   effect is already included
 * - NoOp and transaction markers, because snapshots are taken between transactions
 * - ZkMigrationState and the ZooKeeper flags of RegisterBroker and RegisterController, which Kafka
 *   4 ignores
 * - configs that Kafka 4.3.1 does not support, which its image also drops
 */
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  areDirectoriesAssigned,
  METADATA_VERSION,
  partitionRecordVersion,
  registerBrokerRecordVersion,
} from "../features.ts";
import {
  type BrokerImage,
  configResourceOf,
  type ControllerImage,
  type Endpoint,
  type FeatureRange,
  type MetadataImage,
  type TopicImage,
} from "./metadata_image.ts";

/** Yields the records lazily so that the caller can write them incrementally. */
export function* imageRecords(image: MetadataImage): Generator<MetadataRecord, void> {
  // The metadata version comes first because it can affect how later records are read.
  yield* featureRecords(image);
  for (const broker of image.brokers.values()) yield brokerRecord(broker, image);
  for (const controller of image.controllers.values()) yield controllerRecord(controller);
  for (const topic of image.topicsById.values()) yield* topicRecords(topic, image);
  yield* configRecords(image);
  yield* quotaRecords(image);
  if (image.nextProducerId > 0) {
    const { nextProducerId } = image;
    yield metadataRecord("ProducerIdsRecord", 0, {
      brokerId: -1,
      brokerEpoch: -1,
      nextProducerId,
    });
  }
  for (const entry of image.acls.values()) {
    yield metadataRecord("AccessControlEntryRecord", 0, entry);
  }
  for (const credential of image.scramCredentials.values()) {
    yield metadataRecord("UserScramCredentialRecord", 0, credential);
  }
  for (const token of image.delegationTokens.values()) {
    yield metadataRecord("DelegationTokenRecord", 0, token);
  }
}

function* featureRecords({ features }: MetadataImage): Generator<MetadataRecord, void> {
  const byName = [...features].sort(([a], [b]) =>
    Number(b === METADATA_VERSION) - Number(a === METADATA_VERSION)
  );
  for (const [name, featureLevel] of byName) {
    yield metadataRecord("FeatureLevelRecord", 0, { name, featureLevel });
  }
}

function recordEndpoint({ name, host, port, securityProtocol }: Endpoint) {
  return { name, host, port, securityProtocol };
}

export function recordFeature({ name, min, max }: FeatureRange) {
  return { name, minSupportedVersion: min, maxSupportedVersion: max };
}

export function controllerRecord(controller: ControllerImage): MetadataRecord {
  return metadataRecord("RegisterControllerRecord", 0, {
    controllerId: controller.id,
    incarnationId: controller.incarnationId,
    endPoints: controller.endpoints.map(recordEndpoint),
    features: controller.features.map(recordFeature),
  });
}

export function brokerRecord(broker: BrokerImage, image: MetadataImage): MetadataRecord {
  return metadataRecord("RegisterBrokerRecord", registerBrokerRecordVersion(image), {
    brokerId: broker.id,
    brokerEpoch: broker.epoch,
    incarnationId: broker.incarnationId,
    endPoints: broker.endpoints.map(recordEndpoint),
    features: broker.features.map(recordFeature),
    rack: broker.rack,
    fenced: broker.fenced,
    inControlledShutdown: broker.inControlledShutdown,
    logDirs: [...broker.directories],
    cordonedLogDirs: broker.cordonedDirectories && [...broker.cordonedDirectories],
  });
}

function* topicRecords(
  { id, name, partitions }: TopicImage,
  image: MetadataImage,
): Generator<MetadataRecord, void> {
  yield metadataRecord("TopicRecord", 0, { name, topicId: id });
  const version = partitionRecordVersion(image);
  const withDirectories = areDirectoriesAssigned(image);
  for (const [partitionId, partition] of partitions.entries()) {
    const { elr, lastKnownElr } = partition;
    yield metadataRecord("PartitionRecord", version, {
      partitionId,
      topicId: id,
      replicas: [...partition.replicas],
      isr: [...partition.isr],
      removingReplicas: [...partition.removingReplicas],
      addingReplicas: [...partition.addingReplicas],
      leader: partition.leader,
      leaderRecoveryState: partition.leaderRecoveryState,
      leaderEpoch: partition.leaderEpoch,
      partitionEpoch: partition.partitionEpoch,
      directories: withDirectories ? [...partition.directories] : [],
      // A null tagged field is omitted from the record.
      eligibleLeaderReplicas: elr.length > 0 ? [...elr] : null,
      lastKnownElr: lastKnownElr.length > 0 ? [...lastKnownElr] : null,
    });
  }
}

function* configRecords({ configs }: MetadataImage): Generator<MetadataRecord, void> {
  for (const [key, values] of configs) {
    const { type: resourceType, name: resourceName } = configResourceOf(key);
    for (const [name, value] of values) {
      yield metadataRecord("ConfigRecord", 0, { resourceType, resourceName, name, value });
    }
  }
}

function* quotaRecords({ clientQuotas }: MetadataImage): Generator<MetadataRecord, void> {
  for (const { entity, values } of clientQuotas.values()) {
    for (const [key, value] of values) {
      yield metadataRecord("ClientQuotaRecord", 0, { entity, key, value, remove: false });
    }
  }
}
