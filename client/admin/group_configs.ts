/** Reads the configs of a group. A group need not exist to have configs. */
import { GROUP_CONFIGS } from "../../config/group_configs.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { ListConfigResources } from "../../protocol/messages/74_list_config_resources.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

export const GROUP_RESOURCE = 32;
const GROUP_CONFIG_SOURCE = 8;

/** Bounds the size of a DescribeConfigs request and its response. */
const GROUPS_PER_REQUEST = 500;

/** KIP-1191. */
export const DEAD_LETTER_TOPIC_CONFIG = "errors.deadletterqueue.topic.name";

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
  const { results: [result] } = await cluster.request(DescribeConfigs, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configurationKeys: names }],
  });
  requireNoError(result.errorCode, result.errorMessage);
  return result.configs
    .map(({ name, value, configSource }) => ({
      name,
      value,
      isSet: configSource === GROUP_CONFIG_SOURCE,
    }))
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
  const listed = await cluster.request(ListConfigResources, { resourceTypes: [GROUP_RESOURCE] });
  requireNoError(listed.errorCode);
  const overrides = new Map<string, Record<string, string>>();
  for (let start = 0; start < listed.configResources.length; start += GROUPS_PER_REQUEST) {
    const resources = listed.configResources.slice(start, start + GROUPS_PER_REQUEST)
      .map((resource) => ({ ...resource, configurationKeys: null }));
    const { results } = await cluster.request(DescribeConfigs, { resources });
    for (const { resourceName, errorCode, errorMessage, configs } of results) {
      requireNoError(errorCode, errorMessage);
      const entries = configs.filter(({ configSource }) => configSource === GROUP_CONFIG_SOURCE)
        .map(({ name, value }) => [name, value ?? ""]);
      overrides.set(resourceName, Object.fromEntries(entries));
    }
  }
  return overrides;
}

/** Returns a share group's dead-letter topic, or null if it has none. Throws `KafkaError`. */
export async function deadLetterTopic(
  cluster: ClusterClient,
  groupId: string,
): Promise<string | null> {
  const [config] = await groupConfigs(cluster, groupId, [DEAD_LETTER_TOPIC_CONFIG]);
  return config?.value || null;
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
