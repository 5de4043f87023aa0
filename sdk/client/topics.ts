/** Resolves a topic argument, which is a name or the result of `topic()`. */
import type { Topic } from "../codecs.d.ts";
import { codec } from "../codecs/codecs.ts";
import { topic } from "../codecs/topic.ts";

export type AnyTopic = Topic<unknown, unknown>;

/** Throws `TypeError` if the name or a codec is invalid. */
export function topicOf(argument: unknown): AnyTopic {
  if (typeof argument !== "object" || argument === null) {
    return topic(argument as string, codec.string, codec.string) as AnyTopic;
  }
  const { name, key, value } = argument as AnyTopic;
  return topic(name, key, value);
}
