/** Keeps the registry from creating `_schemas` while a mirror may still copy the source's (ADR 59). */
import { brokerResource, readConfigs } from "../../../client/admin/configs.ts";
import { nullOn } from "../../../client/admin/requests.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { SCHEMAS_TOPIC } from "../../../config/internal_topics.ts";
import { MIRROR_SOURCE } from "../../../config/mirror/keys.ts";
import { notPermitted } from "../core/errors.ts";

/** Throws `RegistryError` from the start of a mirror that selects the topic until its first promotion. */
export async function requireNoPendingMirror(cluster: ClusterClient): Promise<void> {
  const configs = await cluster.withRetries(() =>
    readConfigs(cluster, brokerResource(), { keys: [MIRROR_SOURCE] })
  )
    .catch(nullOn("CLUSTER_AUTHORIZATION_FAILED", "INVALID_REQUEST"));
  if (!configs?.some(({ name, value }) => name === MIRROR_SOURCE && value)) return;
  const { readMirrorSettings, readMirrorTopics } = await import("../../../client/mirror/state.ts");
  const { topicSelector } = await import("../../../config/mirror/topic_selection.ts");
  const settings = await readMirrorSettings(cluster);
  if (settings === null || !topicSelector(settings)(SCHEMAS_TOPIC)) return;
  if ((await readMirrorTopics(cluster)).values().some(({ state }) => state === "promoted")) return;
  throw notPermitted(
    `The registry is read-only, because the mirror has not copied ${SCHEMAS_TOPIC} yet. If the source has no ` +
      `such topic, run "takhin schema import URL", or "takhin topic create ${SCHEMAS_TOPIC}" for an empty registry.`,
  );
}
