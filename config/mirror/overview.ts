/** The part of a topic's mirror state that the console and `topic describe` show. */
import type { MirrorTopic } from "./model.ts";
import { decodeMirrorTopic } from "./stored_values.ts";

export type MirrorOverview = Pick<MirrorTopic, "state" | "reason" | "unverified" | "skipped">;

/** Returns null unless the configs are those of a mirror topic. */
export function mirrorOverview(configs: ReadonlyMap<string, string>): MirrorOverview | null {
  const topic = decodeMirrorTopic(configs);
  if (topic === null) return null;
  const { state, reason, unverified, skipped } = topic;
  return { state, reason, unverified, skipped };
}
