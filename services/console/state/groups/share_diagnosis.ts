/** Gathers the facts for `share_problems.ts`. Configs are read with the caller's permissions. */
import {
  configValues,
  groupResource,
  readConfigs,
  topicResource,
} from "../../../../client/admin/configs.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import type { GroupDescription } from "../../../../client/admin/groups.ts";
import { nullOn } from "../../../../client/admin/requests.ts";
import {
  type InFlightRange,
  type InFlightRecords,
  inFlightRecords,
} from "../../../../client/admin/share_in_flight.ts";
import type { TopicPartition } from "../../../../client/consumer/fetch.ts";
import { LATEST } from "../../../../client/consumer/reader.ts";
import { DEAD_LETTER_CONSENT, DEAD_LETTER_TOPIC } from "../../../../config/dead_letter_configs.ts";
import { sleep } from "../../../../lib/async/clock.ts";
import type { Notice } from "../../api/common.ts";
import { type GroupPartition, STALLED_SECONDS } from "../../api/groups.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { offsetsAt } from "../topics/topic_offsets.ts";
import {
  type ConfigValues,
  deadLettersFailing,
  DIAGNOSED_CONFIGS,
  ISOLATION_LEVEL,
  recordCount,
  sharePartitionProblems,
} from "./share_problems.ts";
import { NO_MEMBER, StallReasons } from "./stall_reasons.ts";

/** A healthy dead-letter write takes much less than this. */
const DEAD_LETTER_WRITE_MS_MAX = 1_000;

export interface ShareSnapshot {
  readonly group: GroupDescription;
  readonly configs: ConfigValues;
  readonly inFlight: InFlightRecords;
  readonly partitions: readonly GroupPartition[];
  /** Whether the whole group is stalled. */
  readonly isStalled: boolean;
}

const nameOf = ({ topic, partition }: TopicPartition) => partitionName(topic, partition);

export async function visibleShareConfigs(
  { cluster }: CallerContext,
  groupId: string,
): Promise<ConfigValues> {
  const configs = await readConfigs(cluster, groupResource(groupId), { keys: DIAGNOSED_CONFIGS })
    .catch(nullOn("GROUP_AUTHORIZATION_FAILED"));
  return configValues(configs ?? []);
}

function assignedPartitions({ members }: GroupDescription): Set<string> {
  return new Set(
    members.flatMap(({ assignment }) =>
      [...assignment ?? []].flatMap(([topic, partitions]) =>
        partitions.map((partition) => partitionName(topic, partition))
      )
    ),
  );
}

/** Returns notices by partition name. Only a second report distinguishes a failing write from one in progress. */
async function deadLetterProblems(
  { serviceHost, cluster }: CallerContext,
  { group, configs, inFlight, partitions }: ShareSnapshot,
): Promise<Map<string, Notice[]>> {
  const archiving = ({ ranges }: InFlightRecords) =>
    ranges.filter(({ state }) => state === "archiving");
  const keyOf = (range: InFlightRange) => `${nameOf(range)}:${range.firstOffset}`;
  const before = new Set(archiving(inFlight).map(keyOf));
  if (before.size === 0) return new Map();
  await sleep(serviceHost.clock, DEAD_LETTER_WRITE_MS_MAX);
  const { monitor } = getClusterState(serviceHost).nodes;
  const stuck = archiving(await inFlightRecords({ cluster, monitor }, group.groupId, partitions))
    .filter((range) => before.has(keyOf(range)));
  if (stuck.length === 0) return new Map();
  const topic = configs[DEAD_LETTER_TOPIC] || undefined;
  const keys = [DEAD_LETTER_CONSENT, "cleanup.policy"];
  const topicConfigs = topic === undefined
    ? {}
    : await readConfigs(cluster, topicResource(topic), { keys })
      .catch(nullOn("TOPIC_AUTHORIZATION_FAILED"))
      .then((entries) => configValues(entries ?? []), nullOn("UNKNOWN_TOPIC_OR_PARTITION"));
  const notices = [deadLettersFailing(topic, topicConfigs)];
  return new Map(stuck.map((range) => [nameOf(range), notices]));
}

/** Returns the partitions with their problems. */
export async function diagnoseShareGroup(
  context: CallerContext,
  snapshot: ShareSnapshot,
): Promise<GroupPartition[]> {
  const { serviceHost } = context;
  const { group: { groupId, groupEpoch, members }, configs, inFlight, partitions } = snapshot;
  const state = getClusterState(serviceHost);
  const topics = [
    ...new Set(partitions.flatMap(({ topic }) => serviceHost.topics.get(topic) ?? [])),
  ];
  const [deadLetters, stable] = await Promise.all([
    deadLetterProblems(context, snapshot),
    configs[ISOLATION_LEVEL] === "read_committed"
      ? offsetsAt(state.nodes, topics, LATEST, "committed")
      : null,
  ]);
  const assigned = assignedPartitions(snapshot.group);
  const rangesByName = Map.groupBy(inFlight.ranges, nameOf);
  const reasons = new StallReasons(context);

  async function problemsOf(row: GroupPartition): Promise<Notice[]> {
    const { partition, lag } = row;
    const [name, topic] = [nameOf(row), serviceHost.topics.get(row.topic)];
    // A stopping worker stays a member without a subscription until its jobs end.
    if (!lag || members.every((each) => each.subscribedTopicNames?.length === 0)) return [];
    if (!assigned.has(name)) return [NO_MEMBER];
    if (topic === undefined || row.committed === null || row.end === null) return [];
    const counts = inFlight.counts.get(name);
    if (counts === undefined) return [];
    const [start, end] = [
      inFlight.startOffsets.get(name) ?? Number(row.committed),
      Number(row.end),
    ];
    const ranges = rangesByName.get(name) ?? [];
    const finished = Math.max(0, end - start - lag);
    const blockedAt = stable?.get(topic.name)?.[partition] ?? end;
    const isAtOpenTransaction = blockedAt < end &&
      start + finished + recordCount(counts) >= blockedAt;
    // A change of members restarts the observation.
    const { sinceMs } = state.offsetWatch.observe(
      groupId,
      `${groupId}/${groupEpoch}/${name}`,
      start,
      state.now,
    );
    const problems = sharePartitionProblems({
      lag,
      finished,
      ranges,
      counts,
      isStalled: state.now - sinceMs > STALLED_SECONDS * 1000 ||
        (snapshot.isStalled && (row.lagSeconds ?? 0) >= STALLED_SECONDS),
      isAtOpenTransaction,
    }, configs);
    if (!isAtOpenTransaction) return problems;
    await state.times.load([{ topic, partition, offset: blockedAt }]);
    const blocked = { topic, partition, blockedAt, committed: null, progress: undefined };
    return [...problems, ...await reasons.of({ ...blocked, isUnassigned: false })];
  }

  return await Promise.all(partitions.map(async (row) => ({
    ...row,
    problems: [...deadLetters.get(nameOf(row)) ?? [], ...await problemsOf(row)],
  })));
}
