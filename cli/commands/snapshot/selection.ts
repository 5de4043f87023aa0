/** The topics that `snapshot create` includes. */
import { CONNECT_CONFIGS_TOPIC, CONNECT_STATUS_TOPIC } from "../../../config/internal_topics.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { namedTopics } from "./common.ts";

/**
 * A plugin can keep a secret under any key, so a connector's config is omitted as a whole. A task's
 * status can quote it.
 */
const TOPICS_WITH_SECRETS: readonly string[] = [CONNECT_CONFIGS_TOPIC, CONNECT_STATUS_TOPIC];

export interface TopicSelection {
  /** Null for all topics. */
  readonly selected: readonly string[] | null;
  /** Sorted. The topics need not exist. */
  readonly excluded: readonly string[];
}

/** Throws `ArgumentError`. */
export function topicSelection(args: Arguments): TopicSelection {
  if (args.has("topics") === args.has("all-topics")) {
    throw new ArgumentError("specify either --topics or --all-topics");
  }
  const selected = namedTopics(args);
  const secret = args.has("without-secrets") ? TOPICS_WITH_SECRETS : [];
  if (selected === null) {
    return { selected, excluded: [...new Set([...args.texts("exclude-topic"), ...secret])].sort() };
  }
  if (args.has("exclude-topic")) throw new ArgumentError("--exclude-topic requires --all-topics");
  const conflict = selected.find((name) => secret.includes(name));
  if (conflict === undefined) return { selected, excluded: [] };
  throw new ArgumentError(
    `${conflict} can contain passwords; remove it from --topics, or omit --without-secrets`,
  );
}
