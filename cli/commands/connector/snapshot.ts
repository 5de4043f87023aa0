/** `connector snapshot` and `connector dismiss`, which resolve a table's problems. */
import { ArgumentError } from "../../../lib/text/args.ts";
import { type Command, ExitCode, onlyArgument, PROGRAM } from "../../command.ts";
import { printError, printLine } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { type ConnectApi, connectorPath, unless } from "./api.ts";
import { Dismissal, Snapshot, Snapshots, Status } from "./responses.ts";
import { API_OPTIONS, openApiForChange } from "./target.ts";
import { outcomeOf, waitSeconds } from "./wait.ts";

const POLL_MS = 250;

/** 0 means that no response arrived. */
const RETRIABLE_STATUSES = [0, 502, 503, 504];

/** Returns the latest state of the request, which has an error unless it is complete. */
async function waitForSnapshot(
  api: ConnectApi,
  path: string,
  request: Snapshot,
  seconds: number,
): Promise<Snapshot> {
  const deadlineMs = performance.now() + seconds * 1000;
  const pending = (reason: string): Snapshot => (
    { ...request, error: `the snapshot is still pending: ${reason}` }
  );
  while (performance.now() < deadlineMs) {
    const status = await unless(RETRIABLE_STATUSES, api.get(`${path}/status`, Status));
    const all = await unless(RETRIABLE_STATUSES, api.get(`${path}/snapshots`, Snapshots));
    const current = all === null ? request : all.snapshots.find(({ id }) => id === request.id);
    if (current === undefined) {
      return { ...request, state: "FAILED", error: "the snapshot request was removed" };
    }
    if (current.state !== "PENDING") return current;
    const outcome = status && outcomeOf(status);
    if (outcome?.state === "FAILED") return pending(outcome.reason);
    if (outcome?.state === "PAUSED" || outcome?.state === "STOPPED") {
      return pending(`the connector is ${outcome.state}; resume it`);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return pending(`timed out after ${seconds} s`);
}

export const connectorSnapshot: Command = {
  name: "connector snapshot",
  summary: "Take a new snapshot of some of a source's tables",
  usage: "connector snapshot NAME --table SCHEMA.TABLE... [--wait] [OPTION]...",
  options: {
    table: { value: "SCHEMA.TABLE", repeated: true, summary: "Table to read again" },
    wait: { summary: "Wait until the snapshot is in Kafka, and exit with code 1 if it fails" },
    timeout: { value: "SECONDS", summary: "Maximum time for --wait (default: no limit)" },
    ...API_OPTIONS,
  },
  notes: "The task restarts, and keeps its position in the stream. `takhin connector describe`\n" +
    "shows the state of each request.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const tables = args.texts("table");
    if (tables.length === 0) throw new ArgumentError("missing option: --table SCHEMA.TABLE");
    const seconds = waitSeconds(args, Infinity);
    const api = await openApiForChange(args);
    const path = connectorPath(name);
    let result = await api.call("POST", `${path}/snapshots`, Snapshot, { body: { tables } });
    if (!args.has("json")) printLine(`Requested a snapshot of ${tables.join(", ")} from ${name}.`);
    if (seconds !== null) result = await waitForSnapshot(api, path, result, seconds);
    if (args.has("json")) printJson({ name, ...result });
    else if (result.error) printError(`${PROGRAM}: connector ${name}: ${result.error}`);
    else if (seconds !== null) printLine("The snapshot is complete.");
    return result.error ? ExitCode.FAILED : ExitCode.OK;
  },
};

export const connectorDismiss: Command = {
  name: "connector dismiss",
  summary: "Dismiss a table's problems if its copy is correct",
  usage: "connector dismiss NAME [--table SCHEMA.TABLE]... [OPTION]...",
  options: {
    table: { value: "SCHEMA.TABLE", repeated: true, summary: "Table whose problems to dismiss" },
    ...API_OPTIONS,
  },
  notes:
    "Without --table, it dismisses the problems that name no table. The tasks restart, which\n" +
    "also restarts a running snapshot. A problem that occurs again is reported again.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const api = await openApiForChange(args);
    const body = { tables: args.texts("table") };
    const result = await api.call("POST", `${connectorPath(name)}/dismissals`, Dismissal, { body });
    if (args.has("json")) printJson({ name, ...result });
    else for (const { cause } of result.problems) printLine(`Dismissed: ${cause}`);
    return ExitCode.OK;
  },
};
