/** The arguments and the error handling that the `snapshot` commands share. */
import { ConfigError } from "../../../config/parse.ts";
import { ArgumentError, Arguments } from "../../../lib/text/args.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { errorCodeOf, systemFiles } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { MalformedFileError } from "../../../storage/text_formats.ts";
import { DirectoryUnusableError } from "../../../storage/manager/log_directory.ts";
import { SnapshotError } from "../../../storage/backup/create.ts";
import { RemoteRecordsError } from "../../../storage/backup/remote_topics.ts";
import { CorruptPartitionError } from "../../../storage/backup/trim_partition.ts";
import { ExitCode, onlyArgument, PROGRAM } from "../../command.ts";
import { printError } from "../../format/output.ts";

export const SYSTEM = { files: systemFiles, clock: systemClock, random: systemRandom };

const EXPECTED_ERRORS = [
  SnapshotError,
  CorruptPartitionError,
  RemoteRecordsError,
  MalformedFileError,
  DirectoryUnusableError,
];

/** Runs a command and reports expected file system and broker errors on one line. */
export async function reportingFailures(run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof ConfigError) {
      printError(`${PROGRAM}: ${error.message}`);
      return ExitCode.USAGE;
    }
    const isExpected = EXPECTED_ERRORS.some((expected) => error instanceof expected);
    if (!isExpected && errorCodeOf(error) === "") throw error;
    printError(`${PROGRAM}: ${(error as Error).message}`);
    return ExitCode.FAILED;
  }
}

/** Returns null without `--topics`. Throws `ArgumentError`. */
export function namedTopics(args: Arguments): string[] | null {
  if (!args.has("topics")) return null;
  const names = args.texts("topics").flatMap((text) => text.split(",")).map((name) => name.trim())
    .filter((name) => name !== "");
  if (names.length === 0) throw new ArgumentError("--topics needs at least one topic name");
  return [...new Set(names)];
}

export function snapshotDirectories(args: Arguments): readonly string[] {
  return args.positional.length > 1 ? args.positional : [onlyArgument(args, "snapshot directory")];
}
