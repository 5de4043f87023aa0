/** The broker settings, groups and records of the share group benchmarks. */
import { requireNoError } from "../../client/cluster.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import type { Broker } from "../brokers/broker.ts";
import { createBatch } from "../micro/records.ts";
import type { PartContext } from "../parts/part.ts";

export const RECORD_BYTES = 100;

const SETTINGS = {
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
  "group.share.max.size": "1000",
  // The records have a fixed timestamp.
  "log.retention.ms": "-1",
};

const IN_FLIGHT_MAX = 100;
const TIMEOUT_MS = 30_000;
const SET_OPERATION = 0;

export const withShareSettings = (context: PartContext): PartContext => ({
  ...context,
  brokers: context.brokers.map((kind) => kind.with(() => SETTINGS)),
});

/** Makes the groups start at the beginning of their topics. */
export function configureGroups(broker: Broker, groupIds: readonly string[]): Promise<void> {
  return broker.withClient(async (client) => {
    const { responses } = await client.request(IncrementalAlterConfigs, {
      resources: groupIds.map((resourceName) => ({
        resourceType: ConfigResourceType.GROUP,
        resourceName,
        configs: [
          { name: "share.auto.offset.reset", configOperation: SET_OPERATION, value: "earliest" },
        ],
      })),
    });
    for (const { errorCode, errorMessage } of responses) requireNoError(errorCode, errorMessage);
  });
}

/** Writes at least `recordCount` records to partition 0, in batches of exactly `batchRecords`. */
export function produceBatches(
  broker: Broker,
  topic: string,
  recordCount: number,
  batchRecords: number,
): Promise<void> {
  const partitionData = [{ index: 0, records: createBatch(RECORD_BYTES, batchRecords) }];
  return broker.withClient(async (client) => {
    const { topicId } = await client.topic(topic);
    const topicData = [{ name: topic, topicId, partitionData }];
    const send = async () => {
      const request = { acks: 1, timeoutMs: TIMEOUT_MS, topicData };
      const { responses } = await client.sendToLeader(topic, 0, Produce, request);
      requireNoError(responses[0].partitionResponses[0].errorCode);
    };
    for (let left = Math.ceil(recordCount / batchRecords); left > 0; left -= IN_FLIGHT_MAX) {
      await Promise.all(Array.from({ length: Math.min(left, IN_FLIGHT_MAX) }, send));
    }
  });
}
