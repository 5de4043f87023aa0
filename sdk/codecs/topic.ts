import { topicNameProblem } from "../../protocol/topic_name.ts";
import type { Codec, Topic } from "../codecs.d.ts";
import { describe } from "./describe.ts";

/** Throws `TypeError` unless `value` is a codec. `subject` names its use, such as `The key codec of topic "orders"`. */
export function requireCodec(subject: string, value: unknown): asserts value is Codec<unknown> {
  const { format, encode, decode } = (value ?? {}) as Partial<Codec<unknown>>;
  if (typeof format === "string" && typeof encode === "function" && typeof decode === "function") {
    return;
  }
  throw new TypeError(
    `${subject} is ${describe(value)}: use a codec such as codec.string or codec.json(), ` +
      "or an object with format, encode and decode",
  );
}

/** The key 0 is common to all names, because TypeScript rejects an assignment that shares no optional key. */
export function topic<K, V, N extends string = string>(
  name: N,
  key: Codec<K>,
  value: Codec<V>,
): Topic<K, V, { [Key in N | 0]?: unknown }> {
  const problem = typeof name === "string" ? topicNameProblem(name) : `it is ${describe(name)}`;
  if (problem !== null) throw new TypeError(`Invalid topic name: ${problem}`);
  requireCodec(`The key codec of topic "${name}"`, key);
  requireCodec(`The value codec of topic "${name}"`, value);
  return Object.freeze({ name, key, value });
}
