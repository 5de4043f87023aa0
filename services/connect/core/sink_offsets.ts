/** The offsets of a sink, which are those of its consumer group. The requests use the caller's ACLs. */
import {
  commitOffsets,
  committedOffsets,
  comparePartitions,
  deleteCommittedOffsets,
  partitionName,
} from "../../../client/admin/group_offsets.ts";
import { deleteGroup } from "../../../client/admin/groups.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import type { Json, JsonObject, SourceOffset } from "../../../connect/data/record.ts";
import { canonicalJson } from "../../../connect/store/offset_records.ts";
import { sinkGroupId } from "../../../connect/tasks/task.ts";
import { errorMessage, errorName, KafkaError } from "../../../protocol/errors.ts";
import { topicNameProblem } from "../../host.ts";
import { badRequest, conflict } from "./errors.ts";

/** An entry of a request. A null offset deletes the partition's offset. */
export interface RequestedOffset {
  readonly partition: JsonObject | null;
  readonly offset: JsonObject | null;
}

export interface SinkOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | null;
}

const PARTITION_MAX = 2 ** 31 - 1;

const GROUP_IN_USE = ["UNKNOWN_MEMBER_ID", "GROUP_SUBSCRIBED_TO_TOPIC", "NON_EMPTY_GROUP"];

const textOf = (value: Json) => typeof value === "string" ? value : canonicalJson(value);

function parseInteger(value: Json, noun: "Partition" | "Offset", max: number): number {
  const text = textOf(value);
  if (!/^[+-]?\d+$/.test(text)) {
    throw badRequest(
      `Failed to parse the following Kafka ${noun.toLowerCase()} value in the provided offsets: ` +
        `'${text}'. ${noun} values for sink connectors need to be integers.`,
    );
  }
  if (Number(text) >= 0 && Number(text) <= max) return Number(text);
  throw badRequest(`${noun} ${text} is invalid. It must be between 0 and ${max}.`);
}

function parseOffset(offset: JsonObject | null): number | null {
  if (offset === null) return null;
  if (offset.kafka_offset !== undefined) {
    return parseInteger(offset.kafka_offset, "Offset", Number.MAX_SAFE_INTEGER);
  }
  throw badRequest(
    "The offset for a sink connector should either be null or contain the key 'kafka_offset'",
  );
}

function parseSinkOffset({ partition, offset }: RequestedOffset): SinkOffset {
  if (partition === null) {
    throw badRequest("The partition for a sink connector offset cannot be null or missing");
  }
  const { kafka_topic: name, kafka_partition: index } = partition;
  if (name === undefined || index === undefined) {
    throw badRequest(
      "The partition for a sink connector offset must contain the keys 'kafka_topic' and " +
        "'kafka_partition'",
    );
  }
  if (name === null) {
    throw badRequest("Kafka topic names must be valid strings and may not be null");
  }
  if (index === null) {
    throw badRequest("Kafka partitions must be valid numbers and may not be null");
  }
  const topic = textOf(name);
  const problem = topicNameProblem(topic);
  if (problem !== null) throw badRequest(`Invalid kafka_topic: ${problem}`);
  return {
    topic,
    partition: parseInteger(index, "Partition", PARTITION_MAX),
    offset: parseOffset(offset),
  };
}

/** If a partition is repeated, its last entry applies. */
export function parseSinkOffsets(requested: readonly RequestedOffset[]): SinkOffset[] {
  const offsets = requested.map(parseSinkOffset);
  return [
    ...new Map(offsets.map((each) => [partitionName(each.topic, each.partition), each])).values(),
  ];
}

export async function readSinkOffsets(
  cluster: ClusterClient,
  name: string,
): Promise<SourceOffset[]> {
  const committed = await committedOffsets(cluster, sinkGroupId(name));
  return [...committed.values()].sort(comparePartitions).map(({ topic, partition, offset }) => ({
    partition: { kafka_partition: partition, kafka_topic: topic },
    offset: { kafka_offset: offset },
  }));
}

/** A group that does not exist has no offsets to delete. */
async function changeGroup(name: string, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    if (error.errorName === "GROUP_ID_NOT_FOUND") return;
    if (error.errorName === "UNKNOWN_TOPIC_OR_PARTITION") throw badRequest(error.message);
    if (!GROUP_IN_USE.includes(error.errorName)) throw error;
    throw conflict(
      `Failed to modify the offsets of connector ${name}, because its consumer group ` +
        `${sinkGroupId(name)} still has members. Retry when its tasks have stopped.`,
    );
  }
}

export function writeSinkOffsets(
  cluster: ClusterClient,
  name: string,
  offsets: readonly SinkOffset[],
): Promise<void> {
  const groupId = sinkGroupId(name);
  const commits = offsets.flatMap(({ offset, ...rest }) =>
    offset === null ? [] : { ...rest, offset }
  );
  const deletions = Map.groupBy(
    offsets.filter(({ offset }) => offset === null),
    ({ topic }) => topic,
  );
  return changeGroup(name, async () => {
    const [failed] = commits.length === 0 ? [] : await commitOffsets(cluster, groupId, commits);
    if (failed !== undefined) {
      const { topic, partition, errorCode } = failed;
      throw new KafkaError(
        errorName(errorCode),
        `Failed to alter the offset of ${partitionName(topic, partition)}: ${
          errorMessage(errorCode)
        }`,
      );
    }
    for (const [topic, deleted] of deletions) {
      const partitions = deleted.map(({ partition }) => partition);
      await deleteCommittedOffsets(cluster, groupId, topic, partitions);
    }
  });
}

export function deleteSinkOffsets(cluster: ClusterClient, name: string): Promise<void> {
  return changeGroup(name, () => deleteGroup(cluster, sinkGroupId(name)));
}
