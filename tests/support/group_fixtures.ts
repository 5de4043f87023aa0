/** Share groups, streams groups and dead letters in known states, for the tests of admin tools. */
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { alterShareOffsets } from "../../client/admin/share_groups.ts";
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { LATEST, listOffset } from "../../client/consumer/reader.ts";
import { fetchRecords } from "./fetch_records.ts";
import type { AcquiredRecord } from "../../client/share/acquired_record.ts";
import { ShareConsumer } from "../../client/share/share_consumer.ts";
import { LoopDeadline, waitUntil } from "../../lib/testing/wait.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";

/** Broker configs under which groups start quickly, and locks and members outlast a slow test. */
export const QUICK_GROUPS = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.share.heartbeat.interval.ms": "100",
  "group.share.min.heartbeat.interval.ms": "100",
  "group.share.assignment.interval.ms": "0",
  "group.share.record.lock.duration.ms": "60000",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
  "group.streams.session.timeout.ms": "60000",
} as const;

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array | null) => bytes && new TextDecoder().decode(bytes);

/** Job `n` has the value `job-n` and the header `trace=n`. */
export function job(n: number, timestamp = Date.now()): RecordInput {
  return { value: encode(`job-${n}`), headers: [[encode("trace"), encode(`${n}`)]], timestamp };
}

/** Returns a partition's records from an offset on, as `value name=value ...`. */
export async function readAll(
  client: ClusterClient,
  topic: string,
  from: number,
  partition = 0,
): Promise<string[]> {
  const texts: string[] = [];
  const end = await listOffset(client, topic, partition, LATEST);
  for (let offset = from; offset < end;) {
    const { records, nextOffset } = await fetchRecords(client, topic, partition, offset);
    for (const { value, headers } of records) {
      const pairs = headers.map(([name, value]) => `${decode(name)}=${decode(value)}`);
      texts.push([decode(value), ...pairs].join(" "));
    }
    offset = nextOffset;
  }
  return texts;
}

/** A dead letter as a broker writes it (KIP-1191). `copy` is the copied value. */
export function deadLetter(
  source: { group: string; topic: string; partition: number; offset: number; "topic.id"?: string },
  copy?: string,
): RecordInput {
  return {
    value: copy === undefined ? null : encode(copy),
    headers: Object.entries({ ...source, "delivery.count": 5, message: "Failed" })
      .map(([name, value]) => [encode(`__dlq.errors.${name}`), encode(String(value))]),
    timestamp: Date.now(),
  };
}

export async function setGroupConfig(
  client: ClusterClient,
  resourceName: string,
  name: string,
  value: string,
): Promise<void> {
  const configs = [{ name, value, configOperation: 0 }];
  const { responses: [{ errorCode, errorMessage }] } = await client.request(
    IncrementalAlterConfigs,
    { resources: [{ resourceType: ConfigResourceType.GROUP, resourceName, configs }] },
  );
  requireNoError(errorCode, errorMessage);
}

/** Creates a share group at the start of partition 0, and acquires its first `count` records. */
export async function acquire(
  openCluster: () => ClusterClient,
  groupId: string,
  topic: string,
  count: number,
): Promise<{ consumer: ShareConsumer; records: AcquiredRecord[] } & AsyncDisposable> {
  using client = openCluster();
  await alterShareOffsets(client, groupId, [{ topic, partition: 0, offset: 0 }]);
  const consumer = new ShareConsumer({ openCluster, groupId, topics: [topic], renewsLocks: true });
  const records: AcquiredRecord[] = [];
  const deadline = new LoopDeadline(`${count} records`);
  while (records.length < count) {
    deadline.check();
    records.push(...await consumer.receive({ recordsMax: count - records.length, waitMs: 500 }));
  }
  return { consumer, records, [Symbol.asyncDispose]: () => consumer[Symbol.asyncDispose]() };
}

/**
 * Joins a streams group whose only subtopology reads `sourceTopics` and has a changelog. Unless
 * `isReady` is false, it waits until the member has tasks. The member sends no more heartbeats.
 */
export async function joinStreams(
  client: ClusterClient,
  groupId: string,
  sourceTopics: readonly string[],
  isReady = true,
): Promise<{ memberId: string; epoch: number }> {
  const memberId = "streams-member";
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const send = (fields: object) =>
    client.withRetries(async () => {
      const request = { groupId, memberId, ...fields };
      const response = await client.sendToCoordinator(groupId, StreamsGroupHeartbeat, request);
      requireNoError(response.errorCode, response.errorMessage);
      return response;
    });
  const stateChangelogTopics = [{ name: `${groupId}-counts-changelog` }];
  let response = await send({
    ...tasks,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    processId: "process-1",
    userEndpoint: { host: "app-1", port: 7000 },
    topology: {
      epoch: 0,
      subtopologies: [{ subtopologyId: "0", sourceTopics, stateChangelogTopics }],
    },
  });
  await waitUntil(async () => {
    if (!isReady || response.activeTasks?.length) return true;
    response = await send({ memberEpoch: response.memberEpoch });
    return false;
  });
  return { memberId, epoch: response.memberEpoch };
}
