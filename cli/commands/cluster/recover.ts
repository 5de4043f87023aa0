/** `cluster recover`: makes one controller the only voter after the majority has lost its disks. */
import { MetadataRecovery } from "../../../cluster/metadata/metadata_recovery.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { lockFile } from "../../../lib/fs/file_lock.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { MalformedFileError } from "../../../storage/text_formats.ts";
import { DirectoryUnusableError, lockDirectory } from "../../../storage/manager/log_directory.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, onlyArgument } from "../../command.ts";
import { preserveOwner } from "../../directory_owner.ts";
import { printResult } from "./result.ts";

const WARNING =
  "Metadata changes that this node has not received are lost permanently: topics, configs, users,\n" +
  "ACLs and ISR changes. Partitions may therefore lose acknowledged records. Stop all nodes first,\n" +
  "including broker-only nodes. Recover only one controller: the one with the highest epoch, and\n" +
  "then the highest offset. See docs/operate/disaster-recovery.md.";

async function recover(directory: string, args: Arguments): Promise<number> {
  const environment = { files: systemFiles, clock: systemClock, random: systemRandom };
  const recovery = new MetadataRecovery(environment, directory);
  try {
    const { nodeId, damage, storedQuorum: { epoch, endOffset, voters } } = recovery;
    const otherVoters = recovery.otherVoterIds();
    const applied = args.has("apply");
    const lines = [
      `Node ${nodeId} has the metadata log up to epoch ${epoch}, offset ${endOffset}.`,
    ];
    if (otherVoters.length > 0) lines.push(`The other voters are ${otherVoters.join(", ")}.`);
    if (damage !== null) lines.push(`The log is damaged: ${damage}. Recovery discards it.`);
    const isStatic = voters === null;
    if (applied) {
      await recovery.apply();
      lines.push(
        `Node ${nodeId} is now the only voter. Start it first, then the broker-only nodes.`,
      );
      if (isStatic && otherVoters.length > 0) {
        lines.push(
          "The quorum is static: first remove the other voters from its controller.quorum.voters.",
        );
      }
    } else {lines.push(
        `\n${WARNING}\n\nNothing was changed. Add --apply to make it the only voter.`,
      );}
    printResult(args, { applied, nodeId, epoch, endOffset, otherVoters, isStatic, damage }, lines);
    return ExitCode.OK;
  } finally {
    await recovery.close();
  }
}

export const clusterRecover: Command = {
  name: "cluster recover",
  summary: "Make one controller the only voter after a permanent loss of quorum",
  usage: "cluster recover DIR [--apply] [--json]",
  options: {
    apply: { summary: "Perform the recovery (default: only show the node's metadata state)" },
    json: JSON_OPTION,
  },
  notes:
    `DIR is the data directory of a stopped controller. If its metadata log is damaged, recovery\ndiscards the records from the first damaged one on.\n\n${WARNING}`,
  async run(args) {
    const directory = systemFiles.absolutePath(onlyArgument(args, "data directory"));
    if (!systemFiles.exists(directory)) throw new ArgumentError(`${directory} does not exist`);
    try {
      const lock = lockDirectory(systemFiles, lockFile, directory);
      const restoreOwner = preserveOwner(directory);
      try {
        return await recover(directory, args);
      } finally {
        if (systemFiles.exists(joinPath(directory, "meta.properties"))) restoreOwner();
        lock.release();
      }
    } catch (error) {
      const isOperatorError = error instanceof DirectoryUnusableError ||
        error instanceof MalformedFileError;
      throw isOperatorError ? new InputError(error.message) : error;
    }
  },
};
