/** Who votes where the log does not say it (kraft.version 0): as the configuration says, or the folder. */
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";

export interface FixedVotersOptions {
  readonly nodeId: number;
  /** The metadata log's folder. */
  readonly directory: string;
  /** From the configuration, empty where it leaves them open; null for a node that others cannot reach. */
  readonly configured: readonly number[] | null;
  /** From `quorum-state`. */
  readonly stored: readonly number[];
  /** The voters that the log names; null with fixed ones. */
  readonly inLog: readonly number[] | null;
}

/**
 * The ids of the fixed voters. Throws `DirectoryUnusableError` where the folder belongs to a quorum of others:
 * its log may hold what this one never committed.
 */
export function fixedVoters(options: FixedVotersOptions): readonly number[] {
  const { nodeId, directory, configured, stored, inLog } = options;
  const known = inLog ?? stored;
  if (configured === null) {
    const others = known.filter((id) => id !== nodeId);
    if (others.length === 0) return [nodeId];
    throw new DirectoryUnusableError(
      `metadata.log.dir: ${directory} belongs to a quorum with voters ${
        others.join(", ")
      } besides ` +
        "this node; set controller.listener.names and controller.quorum.voters as they have it, or " +
        "name another folder",
    );
  }
  if (inLog !== null || stored.length === 0) return configured;
  if (configured.length === 0) return stored;
  const isSame = configured.length === stored.length &&
    configured.every((id) => stored.includes(id));
  if (isSame) return configured;
  throw new DirectoryUnusableError(
    `metadata.log.dir: ${directory} belongs to a quorum of the voters ${stored.join(", ")}, and ` +
      `controller.quorum.voters names ${configured.join(", ")}; name these, or another folder. ` +
      "Voters are added while the quorum works (kafka-metadata-quorum add-controller)",
  );
}
