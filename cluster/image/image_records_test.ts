import { assertEquals, assertNotEquals } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  METADATA_RECORDS,
  type MetadataRecord,
  metadataRecord,
  type MetadataRecordType,
} from "../../protocol/metadata_records/mod.ts";
import { RandomCluster } from "../testing/random_cluster.ts";
import { directoryOf, idOf } from "../testing/test_controller.ts";
import { applyRecords } from "./apply.ts";
import { imageRecords } from "./image_records.ts";
import { EMPTY_IMAGE, type MetadataImage } from "./metadata_image.ts";

/** Returns the image's records after a serialization round trip. */
function stored(image: MetadataImage): MetadataRecord[] {
  return Array.from(
    imageRecords(image),
    (record) => decodeMetadataRecord(encodeMetadataRecord(record)),
  );
}

function restored(image: MetadataImage): MetadataImage {
  return applyRecords(EMPTY_IMAGE, stored(image), image.offset, image.epoch).image;
}

const imageOf = (...records: MetadataRecord[]) =>
  applyRecords(EMPTY_IMAGE, records, records.length - 1, 1).image;

const STEPS = 80;
const SEEDS = 25;

Deno.test("imageRecords: a snapshot plus the remaining log equals a full replay", () => {
  for (const seed of seeds(SEEDS)) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < STEPS; i++) cluster.step();
    const { records, image } = cluster;
    const random = new SeededRandom(seed);
    for (let round = 0; round < 4; round++) {
      const at = 1 + Math.floor(random.fraction() * records.length);
      const before = applyRecords(EMPTY_IMAGE, records.slice(0, at), at - 1, 1).image;
      const snapshot = restored(before);
      assertEquals(snapshot, before, `seed ${seed}: snapshot at ${at}`);
      const rest = applyRecords(snapshot, records.slice(at), image.offset, image.epoch).image;
      assertEquals(rest, image, `seed ${seed}: snapshot at ${at} and the rest`);
    }
  }
});

Deno.test("imageRecords: an empty image has no records", () => {
  assertEquals(stored(EMPTY_IMAGE), []);
});

/** One record of every type that an image retains, with a non-default value in every field. */
const RETAINED: readonly MetadataRecord[] = [
  metadataRecord("FeatureLevelRecord", 0, { name: "metadata.version", featureLevel: 30 }),
  metadataRecord("FeatureLevelRecord", 0, { name: "group.version", featureLevel: 1 }),
  metadataRecord("RegisterBrokerRecord", 4, {
    brokerId: 1,
    brokerEpoch: 10,
    incarnationId: idOf(1),
    endPoints: [{ name: "P", host: "h", port: 9092, securityProtocol: 3 }],
    features: [{ name: "f", minSupportedVersion: 1, maxSupportedVersion: 2 }],
    rack: "r",
    fenced: false,
    inControlledShutdown: true,
    logDirs: [directoryOf(1), directoryOf(2)],
    cordonedLogDirs: [directoryOf(2)],
  }),
  metadataRecord("RegisterControllerRecord", 0, {
    controllerId: 3,
    incarnationId: idOf(3),
    endPoints: [{ name: "C", host: "h", port: 9093, securityProtocol: 3 }],
    features: [{ name: "f", minSupportedVersion: 1, maxSupportedVersion: 2 }],
  }),
  metadataRecord("TopicRecord", 0, { name: "t", topicId: idOf(5) }),
  metadataRecord("PartitionRecord", 2, {
    partitionId: 0,
    topicId: idOf(5),
    replicas: [1, 2, 3, 4],
    isr: [1, 2],
    removingReplicas: [2],
    addingReplicas: [1],
    leader: 1,
    leaderRecoveryState: 1,
    leaderEpoch: 3,
    partitionEpoch: 4,
    directories: [directoryOf(1), directoryOf(2), directoryOf(3), directoryOf(4)],
    eligibleLeaderReplicas: [3],
    lastKnownElr: [4],
  }),
  metadataRecord("ConfigRecord", 0, {
    resourceType: 2,
    resourceName: "t",
    name: "retention.ms",
    value: "7",
  }),
  metadataRecord("ClientQuotaRecord", 0, {
    entity: [{ entityType: "user", entityName: null }],
    key: "producer_byte_rate",
    value: 0.1,
    remove: false,
  }),
  metadataRecord("ProducerIdsRecord", 0, { brokerId: -1, brokerEpoch: -1, nextProducerId: 3000 }),
  metadataRecord("AccessControlEntryRecord", 0, {
    id: idOf(8),
    resourceType: 2,
    resourceName: "t",
    patternType: 4,
    principal: "User:a",
    host: "*",
    operation: 3,
    permissionType: 2,
  }),
  metadataRecord("UserScramCredentialRecord", 0, {
    name: "u",
    mechanism: 1,
    salt: new Uint8Array([1]),
    storedKey: new Uint8Array([2]),
    serverKey: new Uint8Array([3]),
    iterations: 4096,
  }),
  metadataRecord("DelegationTokenRecord", 0, {
    owner: "o",
    requester: "q",
    renewers: ["n"],
    issueTimestamp: 1,
    maxTimestamp: 2,
    expirationTimestamp: 3,
    tokenId: "i",
  }),
];

/** Fields that an image does not retain. Kafka 4 ignores the ZooKeeper flags. */
const OMITTED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  RegisterBrokerRecord: ["isMigratingZkBroker"],
  RegisterControllerRecord: ["zkMigrationReady"],
  // The broker that received the block is irrelevant later; Kafka also writes -1.
  ProducerIdsRecord: ["brokerId", "brokerEpoch"],
  // Removed quotas are not in the image.
  ClientQuotaRecord: ["remove"],
};

/** Record types that never appear in a snapshot, and why. */
const OMITTED_TYPES: Partial<Record<MetadataRecordType, string>> = {
  UnregisterBrokerRecord: "the broker is removed",
  UnregisterControllerRecord: "the controller is removed",
  PartitionChangeRecord: "merged into PartitionRecord",
  FenceBrokerRecord: "merged into RegisterBrokerRecord",
  UnfenceBrokerRecord: "merged into RegisterBrokerRecord",
  RemoveTopicRecord: "the topic is removed",
  BrokerRegistrationChangeRecord: "merged into RegisterBrokerRecord",
  RemoveAccessControlEntryRecord: "the ACL is removed",
  RemoveUserScramCredentialRecord: "the credential is removed",
  RemoveDelegationTokenRecord: "the token is removed",
  ClearElrRecord: "merged into PartitionRecord",
  NoOpRecord: "it changes nothing",
  ZkMigrationStateRecord: "Kafka 4 ignores it",
  BeginTransactionRecord: "snapshots are taken between transactions",
  EndTransactionRecord: "snapshots are taken between transactions",
  AbortTransactionRecord: "snapshots are taken between transactions",
};

Deno.test("imageRecords: returns the original records in Kafka's order", () => {
  const image = imageOf(...RETAINED.toReversed().toSorted(topicFirst));
  assertEquals(
    Array.from(imageRecords(image), encodeMetadataRecord),
    RETAINED.map(encodeMetadataRecord),
  );
});

/** Partitions cannot come before their topic. */
function topicFirst(a: MetadataRecord, b: MetadataRecord): number {
  return Number(a.type === "PartitionRecord") - Number(b.type === "PartitionRecord");
}

Deno.test("imageRecords: every record type is either retained or explicitly omitted", () => {
  const retained = new Set<string>(RETAINED.map(({ type }) => type));
  for (const { message } of METADATA_RECORDS) {
    const reason = OMITTED_TYPES[message.name as MetadataRecordType];
    assertEquals(retained.has(message.name), reason === undefined, message.name);
  }
});

Deno.test("imageRecords: every field is either covered or explicitly omitted", () => {
  for (const { type, version, data } of RETAINED) {
    const defaults: object = metadataRecord(type, version, {}).data;
    for (const [name, value] of Object.entries(defaults)) {
      if (name === "unknownTaggedFields" || OMITTED_FIELDS[type]?.includes(name)) continue;
      const retained = (data as unknown as Record<string, unknown>)[name];
      assertNotEquals(retained, value, `${type}.${name} has its default`);
    }
  }
});

Deno.test("imageRecords: record versions follow metadata.version", () => {
  const versions = (level: number) => {
    const image = imageOf(
      metadataRecord("FeatureLevelRecord", 0, { name: "group.version", featureLevel: 1 }),
      metadataRecord("FeatureLevelRecord", 0, { name: "metadata.version", featureLevel: level }),
      metadataRecord("RegisterBrokerRecord", 1, { brokerId: 1, brokerEpoch: 10 }),
      metadataRecord("TopicRecord", 0, { name: "t", topicId: idOf(5) }),
      metadataRecord("PartitionRecord", 0, { partitionId: 0, topicId: idOf(5), replicas: [1] }),
    );
    assertEquals(restored(image), image, `metadata version ${level}`);
    return stored(image).map(({ type, version }) => `${type} ${version}`);
  };
  assertEquals(versions(7), [
    "FeatureLevelRecord 0",
    "FeatureLevelRecord 0",
    "RegisterBrokerRecord 1",
    "TopicRecord 0",
    "PartitionRecord 0",
  ]);
  assertEquals(versions(17).slice(2), [
    "RegisterBrokerRecord 3",
    "TopicRecord 0",
    "PartitionRecord 1",
  ]);
  assertEquals(versions(30).slice(2), [
    "RegisterBrokerRecord 4",
    "TopicRecord 0",
    "PartitionRecord 2",
  ]);
});

Deno.test("imageRecords: metadata.version comes first", () => {
  const feature = (name: string) =>
    metadataRecord("FeatureLevelRecord", 0, { name, featureLevel: 1 });
  const names = stored(imageOf(feature("a"), feature("metadata.version"), feature("b")))
    .map(({ data }) => (data as { name: string }).name);
  assertEquals(names, ["metadata.version", "a", "b"]);
});
