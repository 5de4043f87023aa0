/** Whether a cluster is whole: all nodes serve and vote, and each has every partition in sync. */
import { inside } from "./invariants.ts";
import type { Machine } from "../core/machine.ts";

/** Topics with this prefix may have fewer replicas than there are machines. */
export const CHURN_PREFIX = "churn";

/** What the cluster lacks, as far as its nodes know, in words. */
export function lackingIn(machines: readonly Machine[]): string[] {
  return machines.flatMap((machine) => {
    const { id, broker } = machine;
    if (broker === null) return [`node ${id} does not serve`];
    const { replicas, metadata: { raft, loader }, directories } = inside(broker);
    // Who got an empty disk is another one to the quorum (KIP-853).
    const votes = machines.every((other) =>
      other.broker !== null &&
      inside(other.broker).metadata.raft.voters.some((voter) =>
        voter.id === id && voter.directoryId === directories.metadataDirectoryId
      )
    );
    const missing = votes ? [] : [`node ${id} is no voter to all`];
    if (raft.leaderAndEpoch.leaderId < 0) missing.push(`node ${id} knows no controller`);
    const open = new Map(
      Array.from(replicas.openPartitions, (each) => [each.log.name, each.image]),
    );
    for (const { name, partitions } of loader.image.topicsByName.values()) {
      for (const [index, assigned] of partitions.entries()) {
        if (!assigned.replicas.includes(id)) continue;
        const image = open.get(`${name}-${index}`);
        const { leader, isr, replicas } = image ?? assigned;
        const needed = name.startsWith(CHURN_PREFIX) ? replicas.length : machines.length;
        if (image === undefined) missing.push(`node ${id}: ${name}-${index} is not open`);
        else if (leader < 0 || isr.length !== needed) {
          missing.push(`node ${id}: ${name}-${index} on ${replicas}, ISR ${isr}, leader ${leader}`);
        }
      }
    }
    return missing;
  });
}
