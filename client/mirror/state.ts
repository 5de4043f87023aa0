/** Reads and changes a mirror's stored state. A read reflects one broker's metadata, which may lag. */
import {
  MIRROR_CHANGE,
  MIRROR_CREDENTIALS,
  MIRROR_FILTER_KEYS,
  MIRROR_OWNERSHIP,
  MIRROR_SETTING_KEYS,
  MIRROR_STATE,
} from "../../config/mirror/keys.ts";
import type {
  MirrorChange,
  MirrorSettings,
  MirrorTopic,
  TopicOwnership,
} from "../../config/mirror/model.ts";
import {
  decodeMirrorSettings,
  decodeMirrorTopic,
  encodeMirrorSettings,
  joinValue,
  splitValue,
} from "../../config/mirror/stored_values.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import {
  alterConfigs,
  brokerResource,
  type ConfigEdit,
  type ConfigEntry,
  describeConfigs,
  readConfigs,
  RESOURCES_PER_REQUEST,
  topicResource,
  writeConfigs,
} from "../admin/configs.ts";
import { failedTo, type RequestSender, type ResourceResult } from "../admin/requests.ts";
import { requireMirrorSupport } from "./node_support.ts";
import type { ClusterClient } from "../cluster.ts";

function valuesOf(configs: readonly ConfigEntry[]): Map<string, string> {
  return new Map(configs.flatMap(({ name, value }) => value === null ? [] : [[name, value]]));
}

/** Returns null if the cluster has no mirror. */
export async function readMirrorSettings(client: RequestSender): Promise<MirrorSettings | null> {
  const configs = await readConfigs(client, brokerResource(), { keys: MIRROR_SETTING_KEYS });
  return decodeMirrorSettings(valuesOf(configs));
}

/** An older broker reports none, so the source then owns every name. */
export async function readOwnership(client: RequestSender): Promise<TopicOwnership> {
  const configs = await readConfigs(client, brokerResource(), { keys: [MIRROR_OWNERSHIP] });
  return parsePlainJson(joinValue(MIRROR_OWNERSHIP, valuesOf(configs)) ?? "null") ??
    { isCutOver: false, promoted: [], deleted: [] };
}

/** If `credentials` is null, the stored ones are retained, unless the address changes. */
export async function writeMirrorSettings(
  client: ClusterClient,
  settings: MirrorSettings,
  credentials: string | null,
): Promise<void> {
  if (await readMirrorSettings(client) === null) await requireMirrorSupport(client);
  await writeConfigs(client, brokerResource(), [
    ...encodeMirrorSettings(settings),
    ...credentials === null ? [] : splitValue(MIRROR_CREDENTIALS, credentials),
  ]);
}

/** Also deletes the credentials. Throws POLICY_VIOLATION while a topic is mirroring, failed or sealed. */
export async function deleteMirrorSettings(client: RequestSender): Promise<void> {
  // An older controller rejects the keys of the filters, and a current one deletes them regardless.
  const keys = [...MIRROR_SETTING_KEYS, MIRROR_CREDENTIALS].filter((key) =>
    !MIRROR_FILTER_KEYS.includes(key)
  );
  await writeConfigs(client, brokerResource(), keys.map((key): ConfigEdit => [key, null]));
}

/** Returns the mirror topics among `names` (default: all topics that the principal may describe). */
export async function readMirrorTopics(
  client: RequestSender,
  names?: readonly string[],
): Promise<Map<string, MirrorTopic>> {
  names ??= (await client.request(Metadata, { topics: null })).topics.map(({ name }) => name!)
    .sort();
  const described = await describeConfigs(client, names.map(topicResource), {
    keys: [MIRROR_STATE],
  });
  const topics = new Map<string, MirrorTopic>();
  for (const { name, error, configs } of described) {
    if (error !== null && error.errorName !== "UNKNOWN_TOPIC_OR_PARTITION") {
      throw failedTo(`read the mirror state of ${name}`, error);
    }
    const topic = decodeMirrorTopic(valuesOf(configs));
    if (topic !== null) topics.set(name, topic);
  }
  return topics;
}

/**
 * Returns one result per change, in order. The error is INVALID_UPDATE_VERSION if the revision is stale,
 * and POLICY_VIOLATION if the topic's state forbids the change.
 */
export async function changeMirrorTopics(
  client: RequestSender,
  changes: readonly MirrorChange[],
): Promise<ResourceResult[]> {
  const results = new Map<MirrorChange, ResourceResult>();
  const pending = new Set(changes);
  while (pending.size > 0) {
    const batch = nextBatch(pending);
    const responses = await alterConfigs(
      client,
      [...batch.values()].map((
        { topic, ...change },
      ) => [topicResource(topic), splitValue(MIRROR_CHANGE, JSON.stringify(change))]),
    );
    if (responses.length !== batch.size) {
      throw new Error(`Expected ${batch.size} results of mirror changes, got ${responses.length}`);
    }
    // The controller defers the changes that exceed its batch size.
    const done = responses.filter(({ error }) => error?.errorName !== "THROTTLING_QUOTA_EXCEEDED");
    for (const result of done.length > 0 ? done : responses) {
      results.set(batch.get(result.name)!, result);
      pending.delete(batch.get(result.name)!);
    }
  }
  return changes.map((change) => results.get(change)!);
}

/** A request may name each topic only once. */
function nextBatch(pending: Iterable<MirrorChange>): Map<string, MirrorChange> {
  const batch = new Map<string, MirrorChange>();
  for (const change of pending) {
    if (!batch.has(change.topic)) batch.set(change.topic, change);
    if (batch.size === RESOURCES_PER_REQUEST) break;
  }
  return batch;
}
