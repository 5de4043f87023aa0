/** A tiered topic is restored from a snapshot with all of its records, and without tiered storage. */
import type { SnapshotTopic } from "./manifest.ts";

/** The topic configs that only have a meaning with an object store. */
const TIERING_CONFIG = /^(?:remote\.|local\.retention\.|takhin\.remote\.)/;

export function hasRemoteStorage(configs: Readonly<Record<string, string>>): boolean {
  return configs["remote.storage.enable"]?.trim().toLowerCase() === "true";
}

/** A restored topic keeps its ID, so with these configs it would use the original's objects. */
export function withoutTiering(topic: SnapshotTopic): SnapshotTopic {
  const configs = Object.entries(topic.configs).filter(([key]) => !TIERING_CONFIG.test(key));
  return { ...topic, configs: Object.fromEntries(configs) };
}
