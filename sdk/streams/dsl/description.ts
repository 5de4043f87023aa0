/** The text of `Topology.describe`. */
import type { Edge, NodePlan, SubtopologyPlan, TopologyPlan } from "../model/plan.ts";

export function describeTopology(plan: TopologyPlan): string {
  return [
    `Topology "${plan.applicationId}"`,
    ...plan.subtopologies.flatMap(describeSubtopology),
    ...plan.globalTables.flatMap(({ source, store }) => [
      "",
      `Global table "${store.name}"`,
      `  Reads: ${source.topic}`,
    ]),
  ].join("\n");
}

function describeSubtopology(plan: SubtopologyPlan): string[] {
  const list = (title: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [`  ${title}: ${[...new Set(items)].join(", ")}`];
  return [
    "",
    `Sub-topology "${plan.id}"`,
    ...list("Reads", plan.sources.map(({ topic }) => topic)),
    ...list("Writes", plan.sinks.map(({ topic }) => topic)),
    ...list("Stores", plan.stores.map(({ name, topic }) => `${name} (${topic})`)),
    ...plan.copartitioned.flatMap(({ topics, by }) => list(`Co-partitioned for ${by}`, topics)),
    "  Operators:",
    ...describeOperators(plan),
  ];
}

/** Lists the operators depth first, which is the order in which a record reaches them. */
function describeOperators({ sources }: SubtopologyPlan): string[] {
  const lines: string[] = [];
  const visited = new Set<NodePlan>();
  const visit = (name: string, edges: readonly Edge[]): void => {
    const targets = edges.map(({ node }) => node.name).join(", ");
    if (edges.length > 0) lines.push(`    ${name} -> ${targets}`);
    for (const { node } of edges) {
      if (visited.has(node)) continue;
      visited.add(node);
      visit(node.name, node.outputs.flat());
    }
  };
  for (const { topic, edges } of sources) visit(`topic "${topic}"`, edges);
  return lines;
}
