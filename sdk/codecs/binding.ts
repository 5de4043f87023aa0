/** Prepares a codec for one topic. */
import type { Codec, CodecTarget } from "../codecs.d.ts";
import { messageOf } from "../runtime/thrown.ts";
import { requireCodec } from "./topic.ts";

export async function bindCodec(
  codec: Codec<unknown>,
  target: CodecTarget,
): Promise<Codec<unknown>> {
  if (codec.bind === undefined) return codec;
  const subject = `the ${target.part} codec of topic "${target.topic}"`;
  try {
    const bound = await codec.bind(target);
    requireCodec("The result of bind()", bound);
    return bound;
  } catch (cause) {
    const reason = messageOf(cause);
    throw new Error(`Failed to prepare ${subject}: ${reason}`, { cause });
  }
}
