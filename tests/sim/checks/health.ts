/**
 * A cluster is healthy if every node is ready, is a voter, and is in the ISR of all its partitions.
 */
import { internalsOf } from "../core/internals.ts";
import type { Machine } from "../core/machine.ts";

/** Topics with this prefix may have fewer replicas than there are machines. */
export const CHURN_PREFIX = "churn";

/** Describes what is unhealthy, according to each node. Returns an empty list if nothing is. */
export function healthProblems(machines: readonly Machine[]): string[] {
  return machines.flatMap((machine) => {
    const { id, broker } = machine;
    if (broker === null) return [`node ${id} is not ready`];
    const { replicas, metadata: { raft, loader }, directories } = internalsOf(broker);
    // A node with a replaced disk has a new directory ID, and so is a different voter (KIP-853).
    const isVoter = machines.every((other) =>
      other.broker !== null &&
      internalsOf(other.broker).metadata.raft.voters.some((voter) =>
        voter.id === id && voter.directoryId === directories.metadataDirectoryId
      )
    );
    const problems = isVoter ? [] : [`node ${id} is not a voter according to every node`];
    if (raft.leaderAndEpoch.leaderId < 0) problems.push(`node ${id} has no controller`);
    const open = new Map(
      Array.from(replicas.openPartitions, (each) => [each.log.name, each.image]),
    );
    for (const { name, partitions } of loader.image.topicsByName.values()) {
      for (const [index, assigned] of partitions.entries()) {
        if (!assigned.replicas.includes(id)) continue;
        const image = open.get(`${name}-${index}`);
        const { leader, isr, replicas } = image ?? assigned;
        const expectedIsrSize = name.startsWith(CHURN_PREFIX) ? replicas.length : machines.length;
        if (image === undefined) problems.push(`node ${id}: ${name}-${index} is not open`);
        else if (leader < 0 || isr.length !== expectedIsrSize) {
          problems.push(
            `node ${id}: ${name}-${index} on ${replicas}, ISR ${isr}, leader ${leader}`,
          );
        }
      }
    }
    return problems;
  });
}
