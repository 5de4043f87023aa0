/** Lists API keys, which are stored as cluster-wide broker configs. */
import { type ApiKeyInfo, apiKeyNameOf } from "../config/api_keys.ts";
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { principalText, userNamed } from "../security/principal.ts";
import type { ClusterClient } from "./cluster.ts";
import { brokerResource, readConfigs } from "./admin/configs.ts";
import { nullOn } from "./admin/requests.ts";

export type NamedApiKey = ApiKeyInfo & { readonly name: string };

/** Throws `KafkaError`. */
export async function describeApiKeys(cluster: ClusterClient): Promise<NamedApiKey[]> {
  const configs = await readConfigs(cluster, brokerResource());
  return configs.flatMap(({ name: config, value }) => {
    const name = apiKeyNameOf(config);
    return name === null || value === null
      ? []
      : [{ name, ...parsePlainJson(value) as ApiKeyInfo }];
  });
}

/** Returns the sorted names of the keys that act as a user, or null if the caller may not list keys. */
export async function apiKeysOf(cluster: ClusterClient, user: string): Promise<string[] | null> {
  const keys = await describeApiKeys(cluster).catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  const owned = keys?.filter(({ principal }) => principal === principalText(userNamed(user)));
  return owned?.map(({ name }) => name).sort() ?? null;
}
