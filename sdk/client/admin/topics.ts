/** One attempt of each admin call on a topic. */
import { createTopics, type TopicDefinition } from "../../../client/admin/create_topic.ts";
import { nullOn, type RequestSender, requireAll } from "../../../client/admin/requests.ts";
import { createPartitions, deleteTopics, topicMetadata } from "../../../client/admin/topics.ts";
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { codeOf, ErrorCode, errorMessage } from "../../../protocol/errors.ts";
import type { Position, TopicDescription } from "../api.d.ts";
import { ClientError } from "../errors.ts";
import type { Session } from "./session.ts";

/** Shorter than the request timeout, so that the broker responds first. */
const CHANGE_OPTIONS = { timeoutMs: 20_000 };

/** Returns the current metadata with sorted partitions, or null if the topic does not exist. */
export async function findTopic(
  broker: RequestSender,
  name: string,
): Promise<TopicMetadata | null> {
  const [topic] = await topicMetadata(broker, [name]);
  if (topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return null;
  requireNoError(topic.errorCode, `topic ${name}: ${errorMessage(topic.errorCode)}`);
  topic.partitions.sort((a, b) => a.partitionIndex - b.partitionIndex);
  return topic;
}

/** Kafka's error is retriable, which would turn a misspelled name into a timeout. */
export function notFound(session: Session, subject: string): ClientError {
  return new ClientError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `${subject} does not exist: check the name, or create it`,
    {
      outcome: session.mayHaveChanged ? "unknown" : "failed",
      retriable: false,
    },
  );
}

export async function requireTopic(session: Session, name: string): Promise<TopicMetadata> {
  const topic = await findTopic(session.cluster, name);
  if (topic === null) throw notFound(session, `Topic "${name}"`);
  return topic;
}

/** Returns the offsets of the partitions that have a leader. */
export function onlineOffsets(
  cluster: ClusterClient,
  topic: TopicMetadata,
  timestamp: number,
): Promise<Map<number, number>> {
  const online = topic.partitions.filter(({ leaderId }) => leaderId >= 0);
  cluster.invalidateTopic(topic.name!);
  return listOffsets(cluster, topic.name!, online.map((each) => each.partitionIndex), timestamp);
}

/** Waits until the leaders serve the new partitions, from `first` to `total`. */
async function awaitPartitions(
  session: Session,
  name: string,
  first: number,
  total: number,
): Promise<void> {
  const { cluster } = session;
  await session.propagation(async (broker) =>
    ((await findTopic(broker, name))?.partitions.length ?? 0) >= total
  );
  cluster.invalidateTopic(name);
  const all = (await cluster.topic(name)).partitions.map((each) => each.partitionIndex);
  await listOffsets(cluster, name, all.filter((partition) => partition >= first), LATEST);
}

export async function createTopic(session: Session, definition: TopicDefinition): Promise<boolean> {
  const { cluster } = session;
  const { name } = definition;
  // An existing topic needs no permission to create it, and creating one needs none to describe it.
  const ifDenied = nullOn("TOPIC_AUTHORIZATION_FAILED");
  if (await findTopic(cluster, name).catch(ifDenied) === null) {
    await session.change(() => createTopics(cluster, [definition], CHANGE_OPTIONS).then(requireAll))
      .catch(nullOn("TOPIC_ALREADY_EXISTS"));
  } else if (!session.mayHaveChanged) return false;
  await awaitPartitions(session, name, 0, 1).catch(ifDenied);
  return session.mayHaveChanged;
}

export async function growTopic(session: Session, name: string, total: number): Promise<void> {
  const count = (await requireTopic(session, name)).partitions.length;
  if (count !== total) {
    try {
      await session.change(() => createPartitions(session.cluster, name, total, CHANGE_OPTIONS));
    } catch (error) {
      if (count > total || codeOf(error) !== ErrorCode.INVALID_PARTITIONS) throw error;
      // Another client, or an earlier attempt, may have added the partitions since the read.
      await awaitPartitions(session, name, count, total);
      if ((await requireTopic(session, name)).partitions.length !== total) throw error;
    }
  }
  await awaitPartitions(session, name, count, total);
}

export async function deleteTopic(session: Session, name: string): Promise<boolean> {
  const { cluster } = session;
  const topic = await findTopic(cluster, name);
  // A retry must not delete a topic that was created again in the meantime.
  if (!session.mayHaveChanged || topic?.topicId === session.topicId) {
    session.topicId = topic?.topicId ?? null;
    await session.change(() => deleteTopics(cluster, [name], CHANGE_OPTIONS).then(requireAll))
      .catch(nullOn("UNKNOWN_TOPIC_OR_PARTITION"));
  }
  await session.propagation(async (broker) =>
    (await findTopic(broker, name))?.topicId !== session.topicId
  );
  return session.mayHaveChanged;
}

export async function describeTopic(session: Session, name: string): Promise<TopicDescription> {
  const topic = await requireTopic(session, name);
  const starts = await onlineOffsets(session.cluster, topic, EARLIEST);
  const ends = await onlineOffsets(session.cluster, topic, LATEST);
  const partitions = topic.partitions.map(({ partitionIndex: partition, ...each }) => ({
    partition,
    leader: each.leaderId < 0 ? null : each.leaderId,
    replicas: each.replicaNodes,
    isr: each.isrNodes,
    startOffset: starts.get(partition) ?? null,
    endOffset: ends.get(partition) ?? null,
  }));
  return { name, partitions };
}

export async function offsetsAt(
  session: Session,
  topic: string,
  timestamp: number,
): Promise<Position[]> {
  const { cluster } = session;
  const all = (await requireTopic(session, topic)).partitions.map((each) => each.partitionIndex);
  cluster.invalidateTopic(topic);
  // The end is read first, so that a record that arrives in between is not skipped.
  const ends = await listOffsets(cluster, topic, all, LATEST);
  const found = timestamp === LATEST ? ends : await listOffsets(cluster, topic, all, timestamp);
  return all.map((partition) => {
    const offset = found.get(partition)!;
    return { topic, partition, offset: offset < 0 ? ends.get(partition)! : offset };
  });
}
