/**
 * Resolves the static voter set (kraft.version 0) from the configuration or from `quorum-state`.
 */
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";

export interface StaticVotersOptions {
  readonly nodeId: number;
  /** The metadata log directory. */
  readonly directory: string;
  /**
   * From `controller.quorum.voters`: empty if it is unset, and null if the node has no controller
   * listener.
   */
  readonly configured: readonly number[] | null;
  /** From `quorum-state`. */
  readonly stored: readonly number[];
  /** The voter set in the log, or null with static voters. */
  readonly inLog: readonly number[] | null;
}

/**
 * Returns the static voter ids. Throws `DirectoryUnusableError` if the directory belongs to a
 * different quorum, because its log may contain records that this quorum never committed.
 */
export function resolveStaticVoters(options: StaticVotersOptions): readonly number[] {
  const { nodeId, directory, configured, stored, inLog } = options;
  const recorded = inLog ?? stored;
  if (configured === null) {
    const others = recorded.filter((id) => id !== nodeId);
    if (others.length === 0) return [nodeId];
    throw new DirectoryUnusableError(
      `metadata.log.dir: ${directory} belongs to a quorum with other voters ` +
        `(${others.join(", ")}); set controller.listener.names and controller.quorum.voters to ` +
        "match that quorum, or use a different directory",
    );
  }
  if (inLog !== null || stored.length === 0) return configured;
  if (configured.length === 0) return stored;
  const isSame = configured.length === stored.length &&
    configured.every((id) => stored.includes(id));
  if (isSame) return configured;
  throw new DirectoryUnusableError(
    `metadata.log.dir: ${directory} belongs to a quorum with voters ${stored.join(", ")}, ` +
      `but controller.quorum.voters lists ${configured.join(", ")}; configure the stored ` +
      "voters or use a different directory. To add a voter, run kafka-metadata-quorum " +
      "add-controller against the running quorum",
  );
}
