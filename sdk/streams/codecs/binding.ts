/** Calls `Codec.bind` for each topic and store of a topology. */
import type { Codec, CodecTarget } from "../api.d.ts";
import { messageOf } from "../model/errors.ts";
import type { Codecs, CodecUse, TopologyPlan } from "../model/plan.ts";
import { requireCodec } from "./topic.ts";

async function bind(codec: Codec<unknown>, target: CodecTarget): Promise<Codec<unknown>> {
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

/** Returns the bound codecs of a use, which must be one of the plan's own source, sink or store objects. */
export async function bindCodecs(plan: TopologyPlan): Promise<(use: CodecUse) => Codecs> {
  const uses = new Map<CodecUse, CodecTarget["use"]>();
  for (const { sources, sinks, stores } of plan.subtopologies) {
    for (const source of sources) uses.set(source, "source");
    for (const sink of sinks) uses.set(sink, "sink");
    for (const store of stores) uses.set(store, "store");
  }
  for (const { source, store } of plan.globalTables) uses.set(source, "source").set(store, "store");

  const bound = new Map<CodecUse, Codecs>();
  for (const [codecs, use] of uses) {
    const { topic } = codecs;
    bound.set(codecs, {
      key: await bind(codecs.key, { topic, part: "key", use }),
      value: await bind(codecs.value, { topic, part: "value", use }),
    });
  }
  return (use) => {
    const codecs = bound.get(use);
    if (codecs !== undefined) return codecs;
    throw new Error(`The codecs of topic "${use.topic}" are not part of the topology's plan`);
  };
}
