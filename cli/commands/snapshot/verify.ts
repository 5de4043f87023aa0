/** `snapshot verify`: checks that a snapshot is complete and not corrupt. */
import { Arguments } from "../../../lib/text/args.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { SnapshotError } from "../../../storage/backup/create.ts";
import {
  type CombinedSnapshot,
  combineParts,
  type SnapshotPart,
} from "../../../storage/backup/snapshot_set.ts";
import { verifySnapshot } from "../../../storage/backup/verify.ts";
import { type Command, ExitCode, JSON_OPTION } from "../../command.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type OnBytes, printError, printLine, withProgress } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { reportingFailures, snapshotDirectories } from "./common.ts";
import { formatSummary, topicsJson } from "./summary.ts";

/** Verifies a snapshot, and prints its problems. */
function verifyAndReport(
  directory: string,
  onPartition: (line: string) => void,
  onBytes?: OnBytes,
): SnapshotPart {
  const snapshot = verifySnapshot(systemFiles, directory, ({ name }, partition, records) => {
    const { startOffset, remoteStartOffset, endOffset } = partition;
    const omitted = remoteStartOffset === undefined
      ? ""
      : ` (omits remote offsets ${remoteStartOffset} to ${startOffset})`;
    const bounds = `offsets ${startOffset} to ${endOffset}${omitted}`;
    onPartition(`${name}-${partition.partition}  ${bounds}  ${pluralize(records, "record")}`);
  }, onBytes);
  for (const problem of snapshot.problems) printError(problem);
  return { ...snapshot, directory };
}

export const snapshotVerify: Command = {
  name: "snapshot verify",
  summary: "Verify that a snapshot is complete and not corrupt",
  usage: "snapshot verify DIR... [--json]",
  options: { json: JSON_OPTION },
  notes: "For a cluster snapshot, specify all parts. It fails if they lack a partition.",
  run: (args) => reportingFailures(() => verify(args)),
};

/** Returns null, and adds to `problems`, if the parts are not a complete snapshot. */
function checkParts(parts: readonly SnapshotPart[], problems: string[]): CombinedSnapshot | null {
  try {
    const combined = combineParts(systemFiles, parts, null);
    if (combined.losses.length === 0) return combined;
    const isPart = combined.manifest.part !== undefined;
    const remedy = isPart
      ? "create all parts again, at the same time"
      : "create the snapshot again";
    problems.push(`${combined.losses.join("; ")}; ${remedy}`);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    problems.push(error.message);
  }
  printError(problems.at(-1)!);
  return null;
}

async function verify(args: Arguments): Promise<number> {
  const directories = snapshotDirectories(args);
  const parts = args.has("json")
    ? await verifyWithProgress(directories)
    : directories.map((directory) => verifyAndReport(directory, printLine));
  const problems = parts.flatMap((part) => part.problems);
  const combined = problems.length === 0 ? checkParts(parts, problems) : null;
  const { directory, manifest: { createdAt, topics } } = combined ?? parts[0];
  const { dropped = [], warnings = [] } = combined ?? {};
  const isValid = problems.length === 0;
  if (args.has("json")) {
    printJson({
      directory,
      createdAt,
      isValid,
      problems,
      topics: topicsJson(topics),
      dropped,
      warnings,
    });
  } else if (isValid) {
    printLine(`The snapshot of ${createdAt} is valid: ${formatSummary(topics)}.`);
    for (const warning of warnings) printLine(warning);
  }
  return isValid ? ExitCode.OK : ExitCode.FAILED;
}

export function verifyWithProgress(directories: readonly string[]): Promise<SnapshotPart[]> {
  return withProgress((onStep, onBytes) => {
    onStep("verifying the snapshot");
    return Promise.resolve(directories.map((each) => verifyAndReport(each, () => {}, onBytes)));
  });
}
