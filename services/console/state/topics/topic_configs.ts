/** Looks up a few config overrides of many topics with batched requests. */
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { ifAvailable } from "../../../../client/availability.ts";
import { ConfigSource, type ConfigValues } from "../../../../config/broker_config.ts";
import type { TopicConfigName } from "../../../../config/topic/topic_configs.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { DescribeConfigs } from "../../../../protocol/messages/32_describe_configs.ts";
import { getClusterState } from "../cluster_state.ts";
import { RESOURCE_TYPES } from "../configs.ts";

/** Sized so that a request takes a few milliseconds to handle. */
const TOPICS_PER_REQUEST = 100;

const NO_OVERRIDES: ConfigValues = new Map();

/** Returns the overrides of `keys` by topic name. Omits a topic whose configs are unavailable. */
export async function topicOverrides(
  serviceHost: ServiceHost,
  topics: readonly TopicImage[],
  keys: readonly TopicConfigName[],
): Promise<Map<string, ConfigValues>> {
  const { client } = getClusterState(serviceHost).nodes;
  const withConfigs = new Set(serviceHost.topicsWithConfigs);
  const found = new Map<string, ConfigValues>();
  const names: string[] = [];
  for (const { name } of topics) {
    if (withConfigs.has(name)) names.push(name);
    else found.set(name, NO_OVERRIDES);
  }
  for (let i = 0; i < names.length; i += TOPICS_PER_REQUEST) {
    if (i > 0) await serviceHost.pacer.rest();
    const resources = names.slice(i, i + TOPICS_PER_REQUEST).map((resourceName) => ({
      resourceType: RESOURCE_TYPES.topic,
      resourceName,
      configurationKeys: [...keys],
    }));
    const response = await ifAvailable(client.request(DescribeConfigs, { resources }));
    for (const { resourceName, errorCode, configs } of response?.results ?? []) {
      if (errorCode !== ErrorCode.NONE) continue;
      const set = configs.filter(({ configSource }) => configSource === ConfigSource.TOPIC_CONFIG);
      found.set(resourceName, new Map(set.map(({ name, value }) => [name, value ?? ""])));
    }
  }
  return found;
}
