/** `--wait`: polls a connector's status until its tasks have followed a change. */
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { printable } from "../../../lib/text/printable.ts";
import { ExitCode, PROGRAM } from "../../command.ts";
import { printError, printLine, Progress } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { type ConnectApi, ConnectApiError, connectorPath } from "./api.ts";
import { Root, Status } from "./responses.ts";

const TIMEOUT_SECONDS_DEFAULT = 60;
const POLL_MS = 200;
const POLL_RESPONSE_MS_MAX = 10_000;

/** A task reports RUNNING before it handles its first record, which is when it most often fails. */
const RUNNING_MS_MIN = 1000;
/** After a change, the Java runtime reports the previous tasks' states until it has replaced them. */
const JAVA_STABLE_MS_MIN = 3000;

/** The Java runtime responds with 404 until a new connector has a status, and with 409 in a rebalance. */
const RETRIABLE_STATUSES = [null, 404, 409, 502, 503, 504];

const TARGET_STATES = ["RUNNING", "PAUSED", "STOPPED"] as const;
export type TargetState = typeof TARGET_STATES[number];

export const WAIT_OPTIONS = {
  wait: { summary: "Wait for the tasks, and exit with code 1 if one fails" },
  timeout: {
    value: "SECONDS",
    summary: `Maximum time for --wait (default: ${TIMEOUT_SECONDS_DEFAULT})`,
  },
} as const satisfies Options;

/** `state` is null while the change is in progress. `reason` explains that, or a failure. */
interface Outcome {
  readonly state: TargetState | "FAILED" | null;
  readonly reason: string;
}

/** Returns null without `--wait`. Throws `ArgumentError`. */
export function waitSeconds(args: Arguments, fallback = TIMEOUT_SECONDS_DEFAULT): number | null {
  const seconds = args.integer("timeout", 1);
  if (args.has("wait")) return seconds ?? fallback;
  if (seconds !== undefined) throw new ArgumentError("--timeout requires --wait");
  return null;
}

export const firstLine = (text: string): string => text.split("\n", 1)[0];

/** Without a target, any state counts that the connector and all its tasks share. */
export function outcomeOf({ connector, tasks }: Status, target?: TargetState): Outcome {
  const parts = [
    { ...connector, label: "the connector" },
    ...tasks.map((task) => ({ ...task, label: `task ${task.id}` })),
  ];
  const describe = ({ label, state, trace }: typeof parts[number]) =>
    `${label} is ${state}${trace ? `: ${firstLine(trace)}` : ""}`;
  const failed = parts.find(({ state }) => state === "FAILED");
  if (failed !== undefined) return { state: "FAILED", reason: describe(failed) };
  const state = target ?? TARGET_STATES.find((each) => each === connector.state) ?? "RUNNING";
  const pending = parts.find((part) => part.state !== state);
  if (pending !== undefined) return { state: null, reason: describe(pending) };
  if (state === "RUNNING" && tasks.length === 0) return { state: null, reason: "it has no tasks" };
  return { state, reason: `it has only just become ${state}` };
}

async function poll(api: ConnectApi, name: string, target?: TargetState): Promise<Outcome> {
  try {
    const options = { timeoutMs: POLL_RESPONSE_MS_MAX };
    return outcomeOf(await api.get(`${connectorPath(name)}/status`, Status, options), target);
  } catch (error) {
    if (!(error instanceof ConnectApiError && RETRIABLE_STATUSES.includes(error.status))) {
      throw error;
    }
    return { state: null, reason: error.message };
  }
}

async function waitForTasks(api: ConnectApi, change: Change, seconds: number): Promise<Outcome> {
  const deadlineMs = performance.now() + seconds * 1000;
  const isTakhin = (await api.get("/", Root)).commit.startsWith("takhin-");
  const stableMsMin = ({ state }: Outcome) =>
    !isTakhin ? JAVA_STABLE_MS_MIN : state === "RUNNING" ? RUNNING_MS_MIN : 0;
  let outcome: Outcome = { state: null, reason: "" };
  let sinceMs = 0;
  const progress = new Progress(() => printable(`Waiting for ${change.name}: ${outcome.reason}`));
  try {
    for (;;) {
      const previous = outcome.state;
      outcome = await poll(api, change.name, change.target);
      const nowMs = performance.now();
      if (outcome.state !== previous) sinceMs = nowMs;
      if (nowMs >= deadlineMs) return outcome;
      if (outcome.state !== null && nowMs - sinceMs >= stableMsMin(outcome)) return outcome;
      progress.tick();
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  } finally {
    progress.end();
  }
}

export interface Change {
  readonly name: string;
  /** What happened, as a sentence and as fields for `--json`. */
  readonly text: string;
  readonly fields: object;
  readonly target?: TargetState;
}

/** Prints a change, waits for the tasks if `seconds` is set, and returns the exit code. */
export async function reportChange(
  api: ConnectApi,
  args: Arguments,
  change: Change,
  seconds: number | null,
): Promise<number> {
  const { name, text, fields } = change;
  if (!args.has("json")) printLine(text);
  if (seconds === null) {
    if (args.has("json")) printJson({ name, ...fields });
    return ExitCode.OK;
  }
  const { state, reason } = await waitForTasks(api, change, seconds);
  const error = state === null
    ? `timed out after ${seconds} s: ${reason}`
    : state === "FAILED"
    ? reason
    : null;
  if (args.has("json")) printJson({ name, ...fields, state, error });
  else if (error === null) printLine(`Connector ${name} is ${state}.`);
  else printError(`${PROGRAM}: connector ${name}: ${error}`);
  return error === null ? ExitCode.OK : ExitCode.FAILED;
}
