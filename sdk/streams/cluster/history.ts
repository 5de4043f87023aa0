/** Checks that a topology can continue from the state and offsets that earlier runs left in the cluster. */
import {
  type CommittedOffset,
  committedOffsets,
  partitionName,
} from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { decodeStreamsCommit, gapMessage } from "../../../protocol/data/streams_commit.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { isAsync, nodesOf } from "../processing/graph.ts";
import { compareDefinitions, type Difference, requireAccepted } from "./definitions.ts";
import { checkFailover } from "./failover.ts";
import { changelogTopics, repartitionTopics, type TopicInfo } from "./layout.ts";
import { describeMoved, requirePromoted, sourceIdsOf, withCurrentIds } from "./moved_topics.ts";
import { awaitTopics, describeTopics } from "./topics.ts";
import {
  committedRecords,
  otherOwnerOf,
  readTopologyRecord,
  type TopologyRecord,
  topologyTopic,
} from "./topology_record.ts";

export interface History {
  readonly record: TopologyRecord | null;
  readonly mirroredFrom: TopologyRecord["mirroredFrom"];
  /** The accepted changes and other facts that the user should know. */
  readonly warnings: readonly string[];
}

interface Evidence {
  readonly cluster: ClusterClient;
  readonly applicationId: string;
  readonly offsets: ReadonlyMap<string, CommittedOffset>;
  readonly record: TopologyRecord | null;
  /** The plan's changelogs and repartition topics, and those of them that exist. */
  readonly names: readonly string[];
  readonly existing: ReadonlyMap<string, TopicInfo>;
}

const isRecorded = (record: TopologyRecord | null, topic: string) =>
  record !== null && topic in record.topics;

/** A group without a record may have offsets from a tool or a plain consumer, which commit no metadata. */
function hasProgress({ offsets, record }: Evidence): boolean {
  return [...offsets.values()].some(({ metadata }) => record !== null || metadata !== "");
}

async function hasBeenWritten({ cluster, existing }: Evidence, topic: string): Promise<boolean> {
  const partitions = Array.from({ length: existing.get(topic)?.partitions ?? 0 }, (_, i) => i);
  if (partitions.length === 0) return false;
  const ends = await listOffsets(cluster, topic, partitions, LATEST);
  return [...ends.values()].some((offset) => offset > 0);
}

/** The committed offsets are past records whose effects were only in these topics. */
async function requireNoneDeleted(evidence: Evidence): Promise<void> {
  const { cluster, applicationId, record, names } = evidence;
  if (!hasProgress(evidence)) return;
  const expected = names.filter((name) => record === null || isRecorded(record, name));
  const own = topologyTopic(applicationId);
  const found = await awaitTopics(cluster, record === null ? expected : [own, ...expected]);
  const hasNewId = (name: string) => found.get(name)?.topicId !== record?.topics[name];
  // If the application was copied without a mirror, all its topics have new IDs.
  const comparesIds = record !== null && !hasNewId(own);
  const deleted = expected.filter((name) => !found.has(name) || (comparesIds && hasNewId(name)));
  if (deleted.length === 0) return;
  throw new TopologyError(
    `Application ${applicationId} has committed offsets, but the data of its internal topics was ` +
      `deleted: ${deleted.join(", ")}. Its results would be incorrect. Call reset() to reprocess ` +
      "all input.",
  );
}

/** A new store must not start with stale records, or with records in another format. */
async function requireAddedUnused(evidence: Evidence): Promise<void> {
  const { cluster, applicationId, record, existing } = evidence;
  for (const topic of existing.keys()) {
    if (isRecorded(record, topic)) continue;
    const owner = await otherOwnerOf(cluster, applicationId, topic);
    if (owner !== null) {
      throw new TopologyError(
        `Internal topic ${topic} belongs to application ${owner}. Use another name for the store ` +
          "or repartition, or another application ID.",
      );
    }
    if (record === null || !await hasBeenWritten(evidence, topic)) continue;
    throw new TopologyError(
      `Internal topic ${topic} has stale records from an earlier topology. Use a new name for the ` +
        "store or repartition that was added, or delete the topic.",
    );
  }
}

async function requireRemovedDrained({ cluster, record, names, offsets }: Evidence): Promise<void> {
  const removed = Object.keys(record?.topics ?? {})
    .filter((topic) => topic.endsWith("-repartition") && !names.includes(topic));
  for (const [topic, { partitions }] of await describeTopics(cluster, removed)) {
    for (let partition = 0; partition < partitions; partition++) {
      const name = partitionName(topic, partition);
      const next = await committedRecords(cluster, topic, partition, offsets.get(name)?.offset)
        .next();
      if (next.done) continue;
      throw new TopologyError(
        `The topology no longer reads ${topic}, but partition ${partition} has unprocessed records ` +
          `from offset ${next.value.offset}. Run the previous version until it has no lag, or ` +
          "delete the topic to discard them.",
      );
    }
  }
}

/** A deleted topic loses its offsets, so the new topic's records would be added to the state of the old ones. */
async function recreatedSources(evidence: Evidence, plan: TopologyPlan): Promise<Difference[]> {
  const { cluster, applicationId, record } = evidence;
  if (record?.sources === undefined) return [];
  const { sources: ids, topics } = record;
  const stateful = plan.subtopologies.flatMap(({ sources }) => sources).filter((source) =>
    Object.hasOwn(ids, source.topic) &&
    nodesOf([source]).some((node) => node.repartition || (!isAsync(node) && node.stores.length > 0))
  ).map(({ topic }) => topic);
  const own = topologyTopic(applicationId);
  const found = await describeTopics(cluster, [own, ...stateful]);
  // If the application was copied without a mirror, all its topics have new IDs.
  if (found.get(own)?.topicId !== topics[own]) return [];
  const recreated = stateful.filter((name) =>
    found.has(name) && found.get(name)!.topicId !== ids[name]
  );
  if (recreated.length === 0) return [];
  const written = await Promise.all(evidence.names.map((name) => hasBeenWritten(evidence, name)));
  if (!written.includes(true)) return [];
  return recreated.map((name) => ({
    name,
    description:
      `source topic "${name}" was deleted and created again, so its records add to the old topic's state`,
    isAcceptable: true,
  }));
}

async function warnOfOrphanedState(evidence: Evidence): Promise<string[]> {
  if (evidence.offsets.size > 0) return [];
  for (const topic of evidence.names.filter((name) => name.endsWith("-changelog"))) {
    if (!await hasBeenWritten(evidence, topic)) continue;
    return [
      `Group ${evidence.applicationId} has no committed offsets, but ${topic} is not empty. If ` +
      "the offsets expired or were deleted, input is applied to the state twice: call reset().",
    ];
  }
  return [];
}

/** Throws `TopologyError` if a restore or a forced promotion has left no commit that the application can resume from. */
export function requireNoGap(applicationId: string, offsets: Iterable<CommittedOffset>): void {
  for (const { metadata } of offsets) {
    const gap = decodeStreamsCommit(metadata)?.gap;
    if (gap !== undefined) throw new TopologyError(gapMessage(applicationId, gap));
  }
}

/** Throws `TopologyError` if the plan cannot continue from the existing state. It changes nothing. */
export async function checkHistory(
  cluster: ClusterClient,
  plan: TopologyPlan,
  acceptChanges: readonly string[],
): Promise<History> {
  const { applicationId } = plan;
  const names = [...repartitionTopics(plan), ...changelogTopics(plan)];
  // Another instance creates topics, writes the record and commits, so these reads go in the opposite order.
  const offsets = await committedOffsets(cluster, applicationId);
  const record = await readTopologyRecord(cluster, applicationId);
  const existing = await describeTopics(cluster, names);
  const moved = await describeMoved(cluster, plan, record);
  requirePromoted(plan, moved);
  requireNoGap(applicationId, offsets.values());
  const current = record && withCurrentIds(record, moved);
  const evidence = { cluster, applicationId, offsets, record: current, names, existing };
  const differences = compareDefinitions(record?.definitions ?? plan.definitions, plan.definitions)
    .concat(await recreatedSources(evidence, plan));
  const warnings = differences.map(({ description }) => `Accepted change: ${description}`);
  try {
    requireAccepted(applicationId, differences, acceptChanges);
    await requireNoneDeleted(evidence);
    await requireAddedUnused(evidence);
    await requireRemovedDrained(evidence);
    warnings.push(...await checkFailover(cluster, plan, moved, offsets));
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    const latest = await readTopologyRecord(cluster, applicationId);
    if (JSON.stringify(latest) === JSON.stringify(record)) throw error;
    // Another instance has recorded a topology meanwhile, and may have written to its new topics.
    return await checkHistory(cluster, plan, acceptChanges);
  }
  warnings.push(...await warnOfOrphanedState(evidence));
  return { record, mirroredFrom: sourceIdsOf(record, moved), warnings };
}
