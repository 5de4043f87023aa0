/**
 * Every instance reads a global table's topic, and reads it again after each restart, so none of them can write its
 * dead letters. Instead, ordinary tasks read the topic once for the whole group, and do nothing but decode it.
 */
import type { SubtopologyPlan, TopologyPlan } from "../model/plan.ts";

const validators = new WeakSet<SubtopologyPlan>();

export function withGlobalValidators(plan: TopologyPlan): TopologyPlan {
  const added = plan.globalTables.map(({ source }): SubtopologyPlan => ({
    id: source.topic,
    sources: [{ ...source, kind: "table", edges: [] }],
    stores: [],
    sinks: [],
    copartitioned: [],
    storeSources: new Map(),
  }));
  for (const subtopology of added) validators.add(subtopology);
  return { ...plan, subtopologies: [...plan.subtopologies, ...added] };
}

export function isValidator(subtopology: SubtopologyPlan): boolean {
  return validators.has(subtopology);
}
