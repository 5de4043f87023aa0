/** Locates the partitions of the stores for queries. */
import { taskId } from "../cluster/layout.ts";
import type { Assignment } from "../cluster/membership.ts";
import type { StorePlan, SubtopologyPlan, TopologyPlan } from "../model/plan.ts";
import type { QueryHost } from "../processing/queries.ts";
import type { Context } from "./context.ts";
import type { GlobalTable } from "./global_table.ts";
import type { Tasks } from "./tasks.ts";

export interface QuerySources {
  readonly plan: TopologyPlan;
  readonly context: Context;
  readonly address: string | null;
  readonly globals: readonly GlobalTable[];
  readonly tasks: Tasks;
  /** Returns null if the instance is not a member of its group. */
  readonly assignment: () => Assignment | null;
  readonly isStopped: () => boolean;
}

export function createQueryHost(sources: QuerySources): QueryHost {
  const { plan, context: { layout, codecs }, globals, tasks, isStopped } = sources;
  const owners = new Map<StorePlan, SubtopologyPlan>(
    plan.subtopologies.flatMap((each) => each.stores.map((store) => [store, each] as const)),
  );
  const globalOf = (store: StorePlan) => globals.find((each) => each.layout.table.store === store);
  const idOf = (store: StorePlan, partition: number) => taskId(owners.get(store)!.id, partition);
  const assignment = () => isStopped() ? null : sources.assignment();
  const isLocal = (store: StorePlan, partition: number) =>
    owners.has(store) ? assignment()?.tasks.has(idOf(store, partition)) ?? false : !isStopped();
  const partitionCount = (store: StorePlan) => {
    const topic = owners.get(store)?.storeSources.get(store.name);
    return topic === undefined ? 1 : layout.topics.get(topic)!.partitions;
  };
  return {
    codecs,
    partitionCount,
    localPartitions(store) {
      const all = Array.from({ length: partitionCount(store) }, (_, partition) => partition);
      // An empty result would look like an empty store, so a query without a membership must fail instead.
      return assignment() === null ? all : all.filter((partition) => isLocal(store, partition));
    },
    state(store, partition) {
      if (!isLocal(store, partition)) return undefined;
      if (owners.has(store)) return tasks.stateOf(idOf(store, partition));
      const global = globalOf(store)!;
      return global.isLoaded ? global.state : undefined;
    },
    owner(store, partition) {
      if (isLocal(store, partition)) return { partition, isLocal: true, address: sources.address };
      const address = owners.has(store) ? assignment()?.owners.get(idOf(store, partition)) : null;
      return { partition, isLocal: false, address: address ?? null };
    },
  };
}
