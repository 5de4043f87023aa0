/** Reports damaged replicas, their repairs and the last scrub. */
import type { RepairState } from "../../cluster/repair/repair_status.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import type { Problem } from "../../services/host.ts";
import type { RepairReport } from "../../services/host/reports.ts";
import type { NodeView } from "./node_view.ts";

/** Further damaged replicas in the same state are only counted. */
const LISTED_MAX = 20;

/** The most severe state comes first. */
export const REPAIR_STATES = ["lost", "waiting", "repairing"] as const;

const PROBLEMS: Record<RepairState, { readonly code: string; readonly outcome: string }> = {
  lost: { code: "replicaUnrepairable", outcome: "and no intact copy exists" },
  waiting: { code: "replicaDamaged", outcome: "and cannot be repaired yet" },
  repairing: { code: "replicaDamaged", outcome: "and being repaired" },
};

export function repairHealthInput({ services }: Pick<NodeView, "services">): RepairReport {
  const { status } = services.replicas.repairs;
  const { lost = [], waiting = [], repairing = [] } = Object.groupBy(
    status.damaged,
    ({ state }) => state,
  );
  return {
    ...status,
    counts: { lost: lost.length, waiting: waiting.length, repairing: repairing.length },
    damaged: [lost, waiting, repairing].flatMap((replicas) => replicas.slice(0, LISTED_MAX)),
  };
}

/** Yields one problem per state, with the details of its first replica if the report lists any. */
export function* repairProblems({ counts, damaged }: RepairReport): Iterable<Problem> {
  for (const state of REPAIR_STATES) {
    const partitions = counts[state];
    if (partitions === 0) continue;
    const { code, outcome } = PROBLEMS[state];
    const first = damaged.find((replica) => replica.state === state);
    const location = first && [first.offsets, first.file].filter(Boolean).join(" in ");
    const others = partitions > 1 ? ` and ${partitions - 1} more` : "";
    const details = first ? `: ${first.topic}-${first.partition} (${location})${others}` : "";
    yield {
      code,
      values: { partitions },
      problem: `${
        pluralize(partitions, "replica is", "replicas are")
      } damaged ${outcome}${details}.`,
      remedy: first?.remedy ?? 'Run "takhin cluster status", or check the node\'s log.',
    };
  }
}
