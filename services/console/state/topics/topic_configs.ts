/** Looks up a few config overrides of many topics with batched requests. */
import { configValues, describeConfigs, topicResource } from "../../../../client/admin/configs.ts";
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { ifAvailable } from "../../../../client/availability.ts";
import type { ConfigValues } from "../../../../config/broker_config.ts";
import type { MIRROR_STATE } from "../../../../config/mirror/keys.ts";
import type { TopicConfigName } from "../../../../config/topic/topic_configs.ts";
import { getClusterState } from "../cluster_state.ts";

/** Sized so that a request takes a few milliseconds to handle. */
const TOPICS_PER_REQUEST = 100;

const NO_OVERRIDES: ConfigValues = new Map();

/** Returns the overrides of `keys` by topic name. Omits a topic whose configs are unavailable. */
export async function topicOverrides(
  serviceHost: ServiceHost,
  topics: readonly TopicImage[],
  keys: readonly (TopicConfigName | typeof MIRROR_STATE)[],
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
    if (i > 0) await serviceHost.scheduler.yield();
    const resources = names.slice(i, i + TOPICS_PER_REQUEST).map(topicResource);
    const described = await ifAvailable(describeConfigs(client, resources, { keys }));
    for (const { name, error, configs } of described ?? []) {
      if (error === null) found.set(name, new Map(Object.entries(configValues(configs, "topic"))));
    }
  }
  return found;
}
