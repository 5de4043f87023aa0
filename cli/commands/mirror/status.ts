/** `mirror status`. */
import type { ClusterClient } from "../../../client/cluster.ts";
import {
  NO_MIRROR,
  readMirrorStatus,
  topicFailure,
  waitForMirror,
  type WaitResult,
} from "../../../client/mirror/status/status.ts";
import type { MirrorStatus } from "../../../client/mirror/status/summary.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printable } from "../../../lib/text/printable.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printError, printLine, Progress } from "../../format/output.ts";
import { printJson, UNKNOWN } from "../../format/result.ts";
import { table } from "../../format/table.ts";
import { durationText, rateText } from "../cluster/progress.ts";

const TIMEOUT_SECONDS_DEFAULT = 600;

/** If standard error is not a terminal: the delay of the first progress line, and the interval. */
const FIRST_LOG_MS = 2_000;
const LOG_INTERVAL_MS = 10_000;

/** Text output lists this many names on a line. JSON has all of them. */
const NAMES_MAX = 20;

function nameList(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  return printable(names.slice(0, NAMES_MAX).join(", ")) + more;
}

function progressText({ lag, bytesPerSecond, etaSeconds }: MirrorStatus): string {
  const parts = [`Lag: ${lag === null ? UNKNOWN : pluralize(lag, "record")}`];
  if (bytesPerSecond !== null) parts.push(rateText(bytesPerSecond));
  if (lag) parts.push(`ETA ${etaSeconds === null ? UNKNOWN : durationText(etaSeconds * 1000)}`);
  return parts.join(", ");
}

function printStatus(status: MirrorStatus): void {
  const { source, topics, pendingTopics, ignoredTopics, skippedGroups, problems, notes } = status;
  printLine(source === null ? NO_MIRROR : `Source: ${source}`);
  if (topics.some(({ state }) => state === "mirroring")) printLine(progressText(status));
  const rows = topics.map((
    { name, state, lag, reason },
  ) => [name, state, state === "mirroring" ? lag ?? UNKNOWN : null, reason]);
  if (rows.length > 0) ["", ...table(["TOPIC", "STATE", "LAG", "REASON"], rows)].forEach(printLine);
  else if (source !== null) printLine("No topics are mirrored.");
  if (pendingTopics.length > 0) printLine(`\nNot mirrored yet: ${nameList(pendingTopics)}`);
  if (ignoredTopics.length > 0) {
    printLine(
      `\nNot copied after the promotion (see "takhin mirror start"): ${nameList(ignoredTopics)}`,
    );
  }
  if (skippedGroups.length > 0) {
    printLine(
      `\nSkipped groups (used here, so offsets are not copied): ${nameList(skippedGroups)}`,
    );
  }
  for (const problem of problems) printLine(`\nWarning: ${printable(problem)}`);
  for (const note of notes) printLine(`\nNote: ${printable(note)}`);
}

async function waitWithProgress(cluster: ClusterClient, timeoutMs: number): Promise<WaitResult> {
  const { clock } = cluster;
  let line = "";
  let nextLogMs = clock.monotonic() + FIRST_LOG_MS;
  const progress = new Progress(() => line);
  try {
    return await waitForMirror(cluster, timeoutMs, (status, reason) => {
      line = status === null ? reason : `${progressText(status)}; ${reason}`;
      progress.tick();
      if (Deno.stderr.isTerminal() || clock.monotonic() < nextLogMs) return;
      nextLogMs = clock.monotonic() + LOG_INTERVAL_MS;
      printError(line);
    });
  } finally {
    progress.end();
  }
}

async function readOnce(cluster: ClusterClient, timeoutMs: number): Promise<WaitResult> {
  const status = await awaitWithTimeout(cluster.clock, timeoutMs, readMirrorStatus(cluster));
  const timedOut = `timed out after ${timeoutMs / 1000} s: the cluster did not respond`;
  return { status, failure: status === null ? timedOut : topicFailure(status) };
}

export const mirrorStatus: Command = {
  name: "mirror status",
  summary: "Show the state and lag of mirror topics",
  usage: "mirror status [--wait] [--timeout SECONDS] [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    wait: { summary: "Wait until every selected topic has reached the source's current end" },
    timeout: {
      value: "SECONDS",
      summary: `Exit with code 1 after this time (default: ${TIMEOUT_SECONDS_DEFAULT})`,
    },
    json: JSON_OPTION,
  },
  notes: [
    "The exit code is 1 if a topic has failed. LAG counts offsets, including transaction markers and",
    'compacted records. Without a recent response from the source, it is "unknown", or null in JSON.',
    "Requires Describe and DescribeConfigs on the cluster and its topics.",
  ].join("\n"),
  run(args) {
    noArguments(args);
    const timeoutMs = (args.integer("timeout", 1) ?? TIMEOUT_SECONDS_DEFAULT) * 1000;
    const read = args.has("wait") ? waitWithProgress : readOnce;
    return withCluster(args, async (cluster) => {
      const { status, failure } = await read(cluster, timeoutMs);
      if (status !== null && args.has("json")) printJson(status);
      else if (status !== null && failure !== NO_MIRROR) printStatus(status);
      if (failure !== null) throw new InputError(failure);
      return ExitCode.OK;
    });
  },
};
