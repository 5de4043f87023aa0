/**
 * The groups of sink connectors. Unlike a consumer's, a sink's config is known, and so is the offset
 * at which it starts in a partition without a commit.
 */
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../../../config/internal_topics.ts";
import type { StoredConnector } from "../../../../connect/store/connector.ts";
import { sinkGroupId } from "../../../../connect/tasks/task.ts";
import { awaitWithTimeout } from "../../../../lib/async/clock.ts";
import type { Steps } from "../../../../lib/async/steps.ts";
import type { Pattern } from "../../../../lib/text/re2.ts";
import type { Nodes } from "../nodes.ts";
import { holdsInternalState } from "../topics/internal_state.ts";
import { topicOffsets } from "../topics/topic_offsets.ts";
import type { CommittedTopic } from "./group_offsets.ts";

/** If the config topic is unavailable for longer, the configs that were read last apply. */
const CONFIGS_WAIT_MS = 500;

const GROUP_PREFIX = sinkGroupId("");

type ByGroup = ReadonlyMap<string, readonly CommittedTopic[]>;

/** Returns the sink connectors that own any of these groups. It does not authorize the caller. */
export async function sinksOf(
  host: ServiceHost,
  groupIds: Iterable<string>,
): Promise<StoredConnector[]> {
  const candidates = [...groupIds].filter((id) => id.startsWith(GROUP_PREFIX));
  const hasConnect = host.config.boolean("takhin.connect.enable") &&
    host.topics.has(CONNECT_CONFIGS_TOPIC);
  if (candidates.length === 0 || !hasConnect) return [];
  const { sharedConnectState } = await import("../../../connect/core/connect_state.ts");
  const { configs } = sharedConnectState(host);
  await awaitWithTimeout(host.clock, CONFIGS_WAIT_MS, configs.catchUp())
    .catch((error) => host.logger.debug("failed to read connector configs", { error: `${error}` }));
  return candidates.flatMap((id) => configs.connectors.get(id.slice(GROUP_PREFIX.length)) ?? [])
    .filter(({ type }) => type === "sink");
}

function* matchingTopics(topics: Iterable<TopicImage>, pattern: Pattern): Steps<TopicImage[]> {
  const found: TopicImage[] = [];
  for (const topic of topics) {
    yield;
    if (!holdsInternalState(topic.name) && pattern.matches(topic.name)) found.push(topic);
  }
  return found;
}

/** The topics that the sink is known to consume from their log start offsets. */
async function topicsReadFromStart(
  host: ServiceHost,
  { config }: StoredConnector,
): Promise<TopicImage[]> {
  const reset = config["consumer.override.auto.offset.reset"]?.trim().toLowerCase() ?? "earliest";
  if (reset !== "earliest") return [];
  const regex = config["topics.regex"]?.trim();
  if (!regex) {
    const names = new Set((config.topics ?? "").split(",").map((name) => name.trim()));
    return [...names].flatMap((name) => host.topics.get(name) ?? []);
  }
  // The workers' backtracking engine could block this process.
  const { compilePattern, PatternError } = await import("../../../../lib/text/re2.ts");
  try {
    return await host.scheduler.run(matchingTopics(host.topics.values(), compilePattern(regex)));
  } catch (error) {
    if (error instanceof PatternError) return [];
    throw error;
  }
}

/** The partitions of the topic in which the group has no position. */
export function missingPartitions(topic: TopicImage, known: readonly number[] = []): number[] {
  if (known.length >= topic.partitions.length) return [];
  const present = new Set(known);
  return [...topic.partitions.keys()].filter((partition) => !present.has(partition));
}

/** Adds the log start offset of each partition that a sink consumes, but has no commit for. */
export async function withSinkStarts(
  host: ServiceHost,
  nodes: Nodes,
  committed: ByGroup,
): Promise<ByGroup> {
  const gaps: { groupId: string; topic: TopicImage; known?: CommittedTopic; missing: number[] }[] =
    [];
  for (const sink of await sinksOf(host, committed.keys())) {
    const groupId = sinkGroupId(sink.name);
    const byTopic = new Map(committed.get(groupId)!.map((each) => [each.topic, each]));
    for (const topic of await topicsReadFromStart(host, sink)) {
      const known = byTopic.get(topic.name);
      const missing = missingPartitions(topic, known?.partitions);
      if (missing.length > 0 && !known?.share) gaps.push({ groupId, topic, known, missing });
    }
  }
  if (gaps.length === 0) return committed;
  const logs = await topicOffsets(nodes, [...new Set(gaps.map(({ topic }) => topic))]);
  const result = new Map(committed);
  for (const [groupId, ofGroup] of Map.groupBy(gaps, ({ groupId }) => groupId)) {
    const byTopic = new Map(committed.get(groupId)!.map((each) => [each.topic, each]));
    for (const { topic: { name: topic }, known, missing } of ofGroup) {
      const starts = logs.get(topic)?.beginnings ?? [];
      const added = missing.filter((partition) => starts[partition] != null);
      byTopic.set(topic, {
        groupId,
        topic,
        partitions: [...known?.partitions ?? [], ...added],
        offsets: [...known?.offsets ?? [], ...added.map((partition) => starts[partition]!)],
        commitCount: known?.commitCount ?? known?.partitions.length ?? 0,
      });
    }
    result.set(groupId, [...byTopic.values()]);
  }
  return result;
}
