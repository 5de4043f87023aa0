/** Decides which of the source's topics get a mirror topic. An existing mirror topic is copied regardless. */
import { compilePattern } from "../../lib/text/re2.ts";
import { isSystemTopic, SCHEMAS_TOPIC } from "../internal_topics.ts";
import type { MirrorSettings } from "./model.ts";

/** These are selected only if the include pattern spells out the prefix, so that `.*` equals the default. */
const RESERVED_PREFIXES: readonly string[] = ["__", "_confluent", "_redpanda"];

/** Each cluster writes its own state to these topics, so they can never be read-only copies. */
function isClusterState(name: string): boolean {
  return name === "__cluster_metadata" || name === "__remote_log_metadata" ||
    (isSystemTopic(name) && name !== SCHEMAS_TOPIC);
}

/** Throws `PatternError`. */
export function topicSelector(
  { include, exclude }: Pick<MirrorSettings, "include" | "exclude">,
): (name: string) => boolean {
  const included = include === null ? null : compilePattern(include);
  const excluded = exclude === null ? null : compilePattern(exclude);
  const reserved = RESERVED_PREFIXES.filter((prefix) => !include?.includes(prefix));
  return (name) =>
    !isClusterState(name) && !reserved.some((prefix) => name.startsWith(prefix)) &&
    (included?.matches(name) ?? true) && !excluded?.matches(name);
}
