/** Resolves a topic argument, which is a name or the result of `topic()`. */
import type { Topic } from "../codecs.d.ts";
import { codec } from "../codecs/codecs.ts";
import { describe } from "../codecs/describe.ts";
import { topic } from "../codecs/topic.ts";

export type AnyTopic = Topic<unknown, unknown>;

/** Throws `TypeError` if the name or a codec is invalid. */
export function topicOf(argument: unknown): AnyTopic {
  if (typeof argument !== "object" || argument === null) {
    return topic(argument as string, codec.string, codec.string) as AnyTopic;
  }
  const { name, key, value } = argument as AnyTopic;
  if (name === undefined) {
    throw new TypeError(
      `Invalid topic (${
        describe(argument)
      }): pass a name such as "orders", or the result of topic(). ` +
        "Objects such as { topic, messages } are not supported, and only a consumer takes patterns",
    );
  }
  return topic(name, key, value);
}
