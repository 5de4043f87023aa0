/** Calls `Codec.bind` for each topic and store of a topology. */
import type { CodecTarget } from "../api.d.ts";
import type { Codecs, CodecUse, TopologyPlan } from "../model/plan.ts";
import { bindCodec } from "../../codecs/binding.ts";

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
      key: await bindCodec(codecs.key, { topic, part: "key", use }),
      value: await bindCodec(codecs.value, { topic, part: "value", use }),
    });
  }
  return (use) => {
    const codecs = bound.get(use);
    if (codecs !== undefined) return codecs;
    throw new Error(`The codecs of topic "${use.topic}" are not part of the topology's plan`);
  };
}
