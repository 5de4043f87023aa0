/** Reads and validates the configs of a group. A group need not exist to have configs. */
import { DEAD_LETTER_TOPIC, deadLetterNameProblem } from "../../config/dead_letter_configs.ts";
import { GROUP_CONFIGS } from "../../config/group_configs.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  type ConfigEdit,
  configValues,
  describeConfigs,
  groupResource,
  listConfigResources,
  readConfigs,
} from "./configs.ts";
import { deadLetterTopic, requireDeadLetterPrefix } from "./dead_letter_topic.ts";
import { requireAll } from "./requests.ts";

export interface GroupConfig {
  readonly name: string;
  readonly value: string | null;
  /** False if the value is a default. */
  readonly isSet: boolean;
}

/** Returns the named configs, or all of them, sorted. Throws `KafkaError`. */
export async function groupConfigs(
  cluster: ClusterClient,
  groupId: string,
  names: readonly string[] | null = null,
): Promise<GroupConfig[]> {
  return (await readConfigs(cluster, groupResource(groupId), { keys: names }))
    .map(({ name, value, source }) => ({ name, value, isSet: source === "group" }))
    .sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Like `groupConfigs`, but includes the configs that Takhin lists only if they are set or requested by name. */
export async function allGroupConfigs(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupConfig[]> {
  const listed = await groupConfigs(cluster, groupId);
  const others = Object.keys(GROUP_CONFIGS).filter((key) =>
    !listed.some(({ name }) => name === key)
  );
  if (others.length === 0) return listed;
  return [...listed, ...await groupConfigs(cluster, groupId, others)].sort((a, b) =>
    a.name < b.name ? -1 : 1
  );
}

/** Returns the config overrides of every group that has some, by group ID. Throws `KafkaError`. */
export async function allGroupOverrides(
  cluster: ClusterClient,
): Promise<Map<string, Record<string, string>>> {
  const groups = await listConfigResources(cluster, ["group"]);
  const described = requireAll(await describeConfigs(cluster, groups));
  return new Map(described.map(({ name, configs }) => [name, configValues(configs, "group")]));
}

/** Like `deadLetterTopic`, for callers that may lack DescribeConfigs on the group. */
export async function visibleDeadLetterTopic(
  cluster: ClusterClient,
  groupId: string,
): Promise<{ readonly deadLetterTopic: string | null; readonly isDeadLetterTopicKnown: boolean }> {
  try {
    return {
      deadLetterTopic: await deadLetterTopic(cluster, groupId),
      isDeadLetterTopicKnown: true,
    };
  } catch (error) {
    const isDenied = error instanceof KafkaError &&
      error.errorName === "GROUP_AUTHORIZATION_FAILED";
    if (!isDenied) throw error;
    return { deadLetterTopic: null, isDeadLetterTopicKnown: false };
  }
}

/** Throws INVALID_CONFIG for a dead-letter topic name that brokers store but never write to, which stalls the group. */
export async function validateGroupEdits(
  cluster: ClusterClient,
  edits: readonly ConfigEdit[],
): Promise<void> {
  const name = edits.find(([key]) => key === DEAD_LETTER_TOPIC)?.[1]?.trim();
  if (!name) return;
  const problem = deadLetterNameProblem(name, "");
  if (problem !== null) {
    throw new KafkaError("INVALID_CONFIG", `Invalid dead-letter topic ${name}: ${problem}`);
  }
  await requireDeadLetterPrefix(cluster, name);
}
