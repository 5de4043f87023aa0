/**
 * An in-memory controller for tests, without logs or a network. It runs operations on an image and
 * collects their records.
 */
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { uuidText } from "../../protocol/codec/uuid.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
  type MetadataRecordData,
  type MetadataRecordType,
} from "../../protocol/metadata_records/mod.ts";
import { CreateTopicsRequest } from "../../protocol/messages/19_create_topics.ts";
import { BrokerRegistrationRequest } from "../../protocol/messages/62_broker_registration.ts";
import { BrokerHeartbeatRequest } from "../../protocol/messages/63_broker_heartbeat.ts";
import type { Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { bootstrapRecords } from "../controller/bootstrap.ts";
import { processHeartbeat, registerBroker } from "../controller/brokers.ts";
import {
  type ControllerContext,
  type ControllerOperation,
  runOperationInSteps,
} from "../controller/operation.ts";
import { createTopics } from "../controller/topics.ts";
import { ELR_VERSION, METADATA_VERSION, SUPPORTED_FEATURES } from "../features.ts";
import type { MayLead } from "../partition_change.ts";
import { applyRecords } from "../image/apply.ts";
import { EMPTY_IMAGE, type MetadataImage, type PartitionImage } from "../image/metadata_image.ts";
import { migrationOf } from "../mixed/migration.ts";

export const CLUSTER_ID = "SBPLDKBhRv-bnLLGkySCcg";

/** The features that a Takhin broker supports. */
export const FEATURES = SUPPORTED_FEATURES.map(({ name, min, max }) => ({
  name,
  minSupportedVersion: min,
  maxSupportedVersion: max,
}));

/**
 * Returns a request with all fields filled in, by encoding and decoding it (default: the latest
 * version).
 */
export function requestOf<F extends Fields>(
  message: Message<F>,
  fields: Draft<Message<F>>,
  version = Number(message.versions.split("-").at(-1)),
): Decoded<Message<F>> {
  return decodeBytes(message, version, encodeBytes(message, version, fields));
}

/** Returns a deterministic UUID for a number. */
export function idOf(number: number): string {
  const bytes = new Uint8Array(16).fill(7);
  new DataView(bytes.buffer).setUint32(12, number);
  return uuidText(bytes);
}

/** Returns the default log directory ID of a test broker. */
export const directoryOf = (brokerId: number) => idOf(1000 + brokerId);

export interface TestControllerOptions {
  /** Brokers to register and unfence. */
  readonly brokers?: readonly number[];
  readonly metadataVersion?: number;
  readonly elr?: boolean;
  /** The controller's static configuration. Unless it is null, `min.insync.replicas` is 1. */
  readonly config?: Readonly<Record<string, string | null>>;
}

export class TestController {
  image: MetadataImage = EMPTY_IMAGE;
  /** All applied records, in log order. */
  readonly records: MetadataRecord[] = [];
  readonly config: BrokerConfig;
  /** Whether the new leaders have fetched the changes of a controlled shutdown. */
  isHandoffComplete = true;
  private readonly random = new SeededRandom(1);
  private incarnations = 0;

  constructor(
    { brokers = [1], metadataVersion = 33, elr = true, config = {} }: TestControllerOptions = {},
  ) {
    const entries = Object.entries<string | null>({ "min.insync.replicas": "1", ...config })
      .filter((entry): entry is [string, string] => entry[1] !== null);
    this.config = new BrokerConfig(checkBrokerConfigs(entries));
    this.apply(
      bootstrapRecords().map((record) => {
        if (record.type !== "FeatureLevelRecord") return record;
        const { name } = record.data;
        const level = name === METADATA_VERSION
          ? metadataVersion
          : name === ELR_VERSION && !elr
          ? 0
          : record.data.featureLevel;
        return metadataRecord("FeatureLevelRecord", 0, { name, featureLevel: level });
      }),
    );
    for (const id of brokers) this.addBroker(id);
  }

  mayLead: MayLead | undefined;
  voters: readonly { readonly id: number }[] = [];

  get context(): ControllerContext {
    const { image, config, random, mayLead } = this;
    return {
      image,
      config,
      nodeId: 1,
      random,
      mayLead,
      migration: migrationOf(image, this.voters),
    };
  }

  /** Applies records after a serialization round trip. */
  apply(records: readonly MetadataRecord[]): void {
    const stored = records.map((record) => decodeMetadataRecord(encodeMetadataRecord(record)));
    this.records.push(...stored);
    this.image = applyRecords(this.image, stored, this.records.length - 1, 1).image;
  }

  /** Runs an operation, applies its records and returns its response. */
  submit<R>(operation: ControllerOperation<R>): R {
    const { records, response } = runToCompletion(runOperationInSteps(operation, this.context));
    this.apply(records);
    return response;
  }

  /** Runs an operation and returns its records. */
  recordsOf(operation: ControllerOperation<unknown>): MetadataRecord[] {
    const before = this.records.length;
    this.submit(operation);
    return this.records.slice(before);
  }

  /** Registers a new incarnation of a broker. Returns its epoch. */
  register(
    brokerId: number,
    fields: Partial<Draft<typeof BrokerRegistrationRequest>> = {},
    hasSession = false,
  ): number {
    const request = requestOf(BrokerRegistrationRequest, {
      brokerId,
      clusterId: CLUSTER_ID,
      incarnationId: idOf(++this.incarnations),
      listeners: [{ name: "PLAINTEXT", host: "localhost", port: 9000 + brokerId }],
      features: FEATURES,
      logDirs: [directoryOf(brokerId)],
      ...fields,
    });
    const epoch = this.records.length;
    return this.submit((context) => registerBroker(request, CLUSTER_ID, epoch, hasSession, context))
      .brokerEpoch;
  }

  /** Sends a heartbeat from a broker that has replayed its registration. */
  heartbeat(brokerId: number, fields: Partial<Draft<typeof BrokerHeartbeatRequest>> = {}) {
    const request = requestOf(BrokerHeartbeatRequest, {
      brokerId,
      brokerEpoch: this.image.brokers.get(brokerId)?.epoch ?? -1,
      currentMetadataOffset: this.records.length - 1,
      cordonedLogDirs: [],
      ...fields,
    });
    const progress = { registrationOffset: 0, isHandoffComplete: () => this.isHandoffComplete };
    return this.submit((context) => processHeartbeat(request, progress, context));
  }

  /** Registers and unfences a broker. */
  addBroker(brokerId: number, fields: Partial<Draft<typeof BrokerRegistrationRequest>> = {}): void {
    this.register(brokerId, fields);
    this.heartbeat(brokerId);
  }

  fence(brokerId: number): void {
    this.heartbeat(brokerId, { wantFence: true });
  }

  /** Creates a topic with a manual assignment and returns its ID. */
  createTopic(
    name: string,
    assignments: readonly (readonly number[])[] = [[1]],
    configs: Readonly<Record<string, string>> = {},
  ): string {
    const request = requestOf(CreateTopicsRequest, {
      topics: [{
        name,
        numPartitions: -1,
        replicationFactor: -1,
        assignments: assignments.map((brokerIds, partitionIndex) => ({
          partitionIndex,
          brokerIds: [...brokerIds],
        })),
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      }],
    });
    const [result] = this.submit((context) => createTopics(request, context)).topics!;
    assertEquals([result.errorCode, result.errorMessage], [0, null], `topic ${name}`);
    return result.topicId!;
  }

  partition(topic: string, index = 0): PartitionImage {
    return this.image.topicsByName.get(topic)!.partitions[index];
  }
}

/** Returns the data of all records of one type. */
export function dataOf<K extends MetadataRecordType>(
  records: readonly MetadataRecord[],
  type: K,
): MetadataRecordData<K>[] {
  return records.filter((record) => record.type === type)
    .map(({ data }) => data as MetadataRecordData<K>);
}
