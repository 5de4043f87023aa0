/** Finds partitions with all replicas on one machine (ADR 77). */
import { machineOf } from "../../../cluster/image/machines.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import type { Occurrence } from "../../../protocol/problems/problem.ts";

const NAMED_PARTITIONS_MAX = 5;
const PARTITIONS_PER_STEP = 256;

export type Colocated = { readonly count: number; readonly partitions: readonly string[] };

export function* findColocated({ brokers, topicsByName }: MetadataImage): Steps<Colocated> {
  const found = { count: 0, partitions: [] as string[] };
  const known = [...brokers.values()].filter(machineOf);
  const machines = new Map(known.map((broker) => [broker.id, machineOf(broker)]));
  // A fenced broker does not prove a second machine, because it may have registered before a reboot.
  const running = new Set(known.filter(({ fenced }) => !fenced).map(machineOf));
  if (running.size < 2 || new Set(machines.values()).size === known.length) return found;
  for (const { name, partitions } of topicsByName.values()) {
    for (let index = 0; index < partitions.length; index++) {
      if (index % PARTITIONS_PER_STEP === 0) yield;
      const { replicas, removingReplicas } = partitions[index];
      const machine = machines.get(replicas[0]);
      if (machine === undefined || replicas.length - removingReplicas.length < 2) continue;
      if (replicas.some((id) => machines.get(id) !== machine)) continue;
      if (++found.count <= NAMED_PARTITIONS_MAX) found.partitions.push(`${name}-${index}`);
    }
  }
  return found;
}

export function colocationProblems({ count, partitions }: Colocated): Occurrence[] {
  if (count === 0) return [];
  const subject = pluralize(count, "partition has", "partitions have");
  const names = partitions.join(", ") + (count > partitions.length ? " and others" : "");
  return [{
    code: "replicasColocated",
    values: { partitions: count },
    problem: `${subject} all replicas on one machine${partitions.length > 0 ? `: ${names}` : ""}.`,
  }];
}
