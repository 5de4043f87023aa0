/** Follows the codecs of keys and values through the operators, so that most stores and topics need none of their own. */
import type { Codec } from "../api.d.ts";
import { describe } from "../../codecs/describe.ts";
import { requireCodec } from "../../codecs/topic.ts";
import { TopologyError } from "../model/errors.ts";
import type { CodecUse } from "../model/plan.ts";

/** A codec, or the operator since which the values have none. */
export type ValueCodec = Codec<unknown> | { readonly lostAt: string };

export function checkedCodec(
  operator: string,
  part: "key" | "value",
  codec: unknown,
): Codec<unknown> {
  requireCodec(`The ${part} codec of ${operator}`, codec);
  return codec;
}

/** Returns `codec` if the caller has passed one. */
export function codecOr(operator: string, codec: unknown, inherited: ValueCodec): ValueCodec {
  return codec === undefined ? inherited : checkedCodec(operator, "value", codec);
}

export function requireValueCodec(subject: string, codec: ValueCodec, fix: string): Codec<unknown> {
  if (!("lostAt" in codec)) return codec;
  throw new TopologyError(
    `${subject} needs a codec for the values that ${codec.lostAt} produces: ${fix}`,
  );
}

/** Equal keys with different formats have different bytes, and so are in different partitions. */
export function requireSameKeyFormat(
  operator: string,
  left: Codec<unknown>,
  right: Codec<unknown>,
): void {
  if (left.format === right.format) return;
  throw new TopologyError(
    `The inputs of ${operator} have different key formats, "${left.format}" and ` +
      `"${right.format}": use keyBy() to give one of them the other's key codec`,
  );
}

export function checkedTopic(method: string, topic: unknown): CodecUse {
  if (typeof topic === "object" && topic !== null && "key" in topic && "value" in topic) {
    if ("name" in topic && typeof topic.name === "string") {
      const subject = `topic "${topic.name}"`;
      return {
        topic: topic.name,
        key: checkedCodec(subject, "key", topic.key),
        value: checkedCodec(subject, "value", topic.value),
      };
    }
  }
  throw new TypeError(
    `The topic of ${method}() is ${
      describe(topic)
    }: declare it with topic(name, keyCodec, valueCodec)`,
  );
}
