/** Builds plans that have topics and definitions, but no operators. */
import { codec } from "../../../codecs/codecs.ts";
import type { Codec } from "../../api.d.ts";
import type { Definition, SubtopologyPlan, TopologyPlan } from "../../model/plan.ts";

/** A topic name that starts with `~` is the name of a repartition. */
export interface SubtopologySketch {
  readonly sources: readonly string[];
  readonly sinks?: readonly string[];
  /** Each is `NAME`, `NAME:FORMAT` or `NAME:FORMAT:SETTINGS`. */
  readonly stores?: readonly string[];
  readonly joins?: readonly (readonly string[])[];
}

const CODECS = { key: codec.bytes as Codec<unknown>, value: codec.bytes as Codec<unknown> };

function definitionsOf({ sources, stores = [] }: SubtopologySketch): Definition[] {
  return [
    ...sources.map((name): Definition => ({
      kind: name.startsWith("~") ? "repartition" : "source",
      name: name.replace("~", ""),
      format: "bytes",
      settings: "",
    })),
    ...stores.map((store): Definition => {
      const [name, format = "bytes", settings = ""] = store.split(":");
      return { kind: "store", name, format, settings };
    }),
  ];
}

export function sketchPlan(
  applicationId: string,
  sketches: readonly SubtopologySketch[],
): TopologyPlan {
  const topicOf = (name: string) => name.replace(/^~(.*)/, `${applicationId}-$1-repartition`);
  const subtopologies = sketches.map((sketch): SubtopologyPlan => ({
    id: sketch.sources.map(topicOf).sort()[0],
    sources: sketch.sources.map((name) => ({
      ...CODECS,
      topic: topicOf(name),
      kind: name.startsWith("~") ? "repartition" : "stream",
      time: undefined,
      edges: [],
    })),
    stores: (sketch.stores ?? []).map((store) => store.split(":")[0]).map((name) => ({
      ...CODECS,
      name,
      kind: "keyValue",
      topic: `${applicationId}-${name}-changelog`,
    })),
    storeSources: new Map(),
    sinks: (sketch.sinks ?? []).map((name) => ({ ...CODECS, topic: topicOf(name) })),
    copartitioned: (sketch.joins ?? []).map((names, i) => ({
      topics: names.map(topicOf),
      by: `join #${i}`,
    })),
  }));
  const definitions = sketches.flatMap(definitionsOf);
  return { applicationId, subtopologies, globalTables: [], definitions };
}
