/** Compiles a graph into sub-topologies. */
import type {
  CodecUse,
  Definition,
  GlobalTablePlan,
  SubtopologyPlan,
  TopologyPlan,
} from "../model/plan.ts";
import type { Graph } from "./graph.ts";
import { Lineage, storesOf } from "./lineage.ts";
import { wire, type Wiring } from "./wiring.ts";

export function planTopology(graph: Graph): TopologyPlan {
  const lineage = new Lineage(graph.nodes);
  const { sources, sinks } = wire(graph.nodes);
  const globalTables: GlobalTablePlan[] = [];
  for (const { plan: store, isGlobal } of graph.stores.values()) {
    const source = isGlobal && sources.find(({ topic }) => topic === lineage.ofStore(store)[0]);
    if (source) globalTables.push({ source, store });
  }
  const globalTopics = new Set(globalTables.map(({ source }) => source.topic));
  const partitioned = sources.filter(({ topic }) => !globalTopics.has(topic));
  const ids = [...new Set(partitioned.map(({ topic }) => lineage.subtopologyOf(topic)))].sort();
  const subtopologies = ids.map((id) => planSubtopology(id, graph, lineage, { sources, sinks }));
  const definitions = defineAll(graph, lineage, subtopologies);
  return { applicationId: graph.applicationId, subtopologies, globalTables, definitions };
}

function planSubtopology(
  id: string,
  graph: Graph,
  lineage: Lineage,
  wiring: Wiring,
): SubtopologyPlan {
  const isOwn = (topic: string): boolean => lineage.subtopologyOf(topic) === id;
  const nodes = graph.nodes.filter((node) => lineage.ofInputs(node).some(isOwn));
  const stores = [...new Set(nodes.flatMap(storesOf))];
  const copartitioned = nodes
    .filter((node) => storesOf(node).length > 0)
    .map((node) => ({ topics: lineage.meetingAt(node), by: node.name }))
    .filter(({ topics }) => topics.length > 1);
  const sources = wiring.sources.filter(({ topic }) => isOwn(topic));
  return {
    id,
    sources,
    stores,
    sinks: nodes.flatMap((node) => wiring.sinks.get(node) ?? []),
    copartitioned,
    storeSources: new Map(stores.map((store) => [store.name, lineage.ofStore(store)[0]])),
  };
}

/**
 * These strings are stored in the cluster and compared at the next start, so a change to their wording stops
 * existing applications. Global tables have neither a changelog nor committed offsets, and so no definition.
 */
function defineAll(
  graph: Graph,
  lineage: Lineage,
  subtopologies: readonly SubtopologyPlan[],
): Definition[] {
  const codecsOf = ({ key, value }: CodecUse): string => `key ${key.format}, value ${value.format}`;
  const definitions: Definition[] = [];
  for (const source of subtopologies.flatMap(({ sources }) => sources)) {
    if (source.kind === "repartition") continue;
    // A source topic cannot be renamed, so the user can accept a change of its codecs.
    const settings = `read as a ${source.kind}, ${codecsOf(source)}`;
    definitions.push({ kind: "source", name: source.topic, format: "topic", settings });
  }
  for (const node of graph.nodes) {
    if (node.kind !== "repartition" || node.use === undefined) continue;
    const settings = `from ${lineage.ofInputs(node).join(" and ")}`;
    const format = codecsOf(node.use);
    definitions.push({ kind: "repartition", name: node.givenName, format, settings });
  }
  for (const { plan, contents, settings, isGlobal } of graph.stores.values()) {
    const inputs = lineage.ofStore(plan);
    if (isGlobal || inputs.length === 0) continue;
    definitions.push({
      kind: "store",
      name: plan.name,
      format: `${contents}, ${codecsOf(plan)}`,
      settings: [`from ${inputs.join(" and ")}`, ...settings].join(", "),
    });
  }
  const order = ({ kind, name }: Definition): string => `${kind} ${name}`;
  return definitions.sort((a, b) => order(a) < order(b) ? -1 : 1);
}
