/** The configs that Kafka passes to its tiered storage plugins, which Takhin accepts and ignores. */
import { type ConfigKey, password, safeToIgnore, UNUSED } from "./define.ts";

/** Only the plugin knows which of its keys are secret, so all of them are hidden. */
export const REMOTE_PLUGIN_CONFIG: ConfigKey = password(null, {
  doc: "A config of Kafka's RemoteStorageManager or RemoteLogMetadataManager.",
  update: "cluster-wide",
  ...safeToIgnore(UNUSED.remotePlugins),
});

export function isRemotePluginKey(name: string): boolean {
  return name.startsWith("rsm.config.") || name.startsWith("rlmm.config.");
}
