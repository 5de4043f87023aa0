/** Reports damage to this node's metadata log. */
import type { MetadataIntegrity } from "../../raft/raft_node.ts";
import type { Problem } from "../../services/host.ts";

export function* metadataProblems(
  { damage, recoverCommand }: MetadataIntegrity,
): Iterable<Problem> {
  if (damage === null) return;
  yield {
    code: "metadataDamaged",
    problem: `The metadata log is damaged: ${damage}.`,
    remedy: recoverCommand === null
      ? "Keep the node running while it rewrites the log from memory. Check the disk and its free space."
      : "Start all controllers, so that this node can fetch the records. If none has them, stop " +
        `all nodes and run "${recoverCommand}" on one controller.`,
  };
}
