/** Recognizes an application's topics after a mirror's promotion or rollback, which changes their IDs (ADR 59). */
import type { ClusterClient } from "../../../client/cluster.ts";
import { readTopicOrigins, type TopicOrigin } from "../../../client/topic_origins.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { changelogTopics, inputTopics, repartitionTopics, type TopicInfo } from "./layout.ts";
import { describeTopics } from "./topics.ts";
import { type TopologyRecord, topologyTopic } from "./topology_record.ts";

export interface MovedTopic extends TopicInfo {
  /** Null if it is not a mirror topic, and undefined if the principal may not read its configs. */
  readonly mirror: TopicOrigin | null | undefined;
}

export type MovedTopics = ReadonlyMap<string, MovedTopic>;

/** Returns the plan's existing topics, or none once the application has recorded its topology in this cluster. */
export async function describeMoved(
  cluster: ClusterClient,
  plan: TopologyPlan,
  record: TopologyRecord | null,
): Promise<MovedTopics> {
  const own = topologyTopic(plan.applicationId);
  const moved = new Map<string, MovedTopic>();
  if ((await describeTopics(cluster, [own])).get(own)?.topicId === record?.topics[own]) {
    return moved;
  }
  const sinks = plan.subtopologies.flatMap(({ sinks }) => sinks.map(({ topic }) => topic));
  const names = new Set([own, ...inputTopics(plan), ...changelogTopics(plan), ...sinks]);
  const found = await describeTopics(cluster, [...names]);
  const origins = await readTopicOrigins(cluster, [...found.keys()]);
  for (const [name, info] of found) moved.set(name, { ...info, mirror: origins.get(name) });
  return moved;
}

/** Joining the group would stop the copying of its offsets, while the application may still run in the source. */
export function requirePromoted(plan: TopologyPlan, moved: MovedTopics): void {
  const internal = [
    topologyTopic(plan.applicationId),
    ...changelogTopics(plan),
    ...repartitionTopics(plan),
  ];
  if (!internal.some((name) => moved.get(name)?.mirror)) return;
  const inputs = plan.subtopologies.flatMap(({ sources }) => sources.map(({ topic }) => topic));
  const pending = [...new Set([...internal, ...inputs])]
    .filter((name) => moved.get(name)?.mirror?.promotionOffsets === null);
  if (pending.length === 0) return;
  throw new TopologyError(
    `Application ${plan.applicationId} is still being mirrored. Stop it in the source cluster, ` +
      `and run "takhin mirror promote --topics ${pending.join(",")}".`,
  );
}

/** Returns the record with the current ID of each topic that continues the recorded one. */
export function withCurrentIds(record: TopologyRecord, moved: MovedTopics): TopologyRecord {
  const currentId = (name: string, id: string): string => {
    const topic = moved.get(name);
    if (topic === undefined) return id;
    const isSame = topic.mirror === undefined || [id, record.mirroredFrom?.[name] ?? id]
      .some((each) => each === topic.topicId || each === topic.mirror?.sourceTopicId);
    return isSame ? topic.topicId : id;
  };
  const translate = (ids: TopologyRecord["topics"]) =>
    Object.fromEntries(Object.entries(ids).map(([name, id]) => [name, currentId(name, id)]));
  return {
    ...record,
    topics: translate(record.topics),
    sources: record.sources && translate(record.sources),
  };
}

/** Returns `mirroredFrom` for the next record. */
export function sourceIdsOf(
  record: TopologyRecord | null,
  moved: MovedTopics,
): TopologyRecord["mirroredFrom"] {
  if (record === null || moved.size === 0) return record?.mirroredFrom;
  const ids = Object.entries({ ...record.topics, ...record.sources });
  return Object.fromEntries(
    ids.map(([name, id]) => [name, moved.get(name)?.mirror?.sourceTopicId ?? id]),
  );
}
