/** `connector pause|resume|stop|restart|delete`. */
import { ArgumentError } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, onlyArgument } from "../../command.ts";
import { printError } from "../../format/output.ts";
import { printResult } from "../../format/result.ts";
import { type ConnectApi, connectorPath } from "./api.ts";
import { CLASS_KEY } from "./input.ts";
import { Status, StoredConfig } from "./responses.ts";
import { API_OPTIONS, openApiForChange } from "./target.ts";
import { reportChange, type TargetState, WAIT_OPTIONS, waitSeconds } from "./wait.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../../dry_run.ts";

const POSTGRES_SOURCE = /(?:^|\.)Postgres(?:Connector)?$/;
const DEFAULT_SLOT = "debezium";

function stateCommand(verb: string, gerund: string, target: TargetState, summary: string): Command {
  return {
    name: `connector ${verb}`,
    summary,
    usage: `connector ${verb} NAME [--wait] [OPTION]...`,
    options: { ...WAIT_OPTIONS, ...API_OPTIONS },
    async run(args) {
      const name = onlyArgument(args, "connector name");
      const seconds = waitSeconds(args);
      const api = await openApiForChange(args);
      await api.send("PUT", `${connectorPath(name)}/${verb}`);
      const text = `${gerund} connector ${name}.`;
      const change = { name, text, fields: { targetState: target }, target };
      return await reportChange(api, args, change, seconds);
    },
  };
}

export const connectorPause = stateCommand(
  "pause",
  "Pausing",
  "PAUSED",
  "Pause a connector's tasks",
);

export const connectorResume = stateCommand(
  "resume",
  "Resuming",
  "RUNNING",
  "Resume a paused or stopped connector",
);

export const connectorStop = stateCommand(
  "stop",
  "Stopping",
  "STOPPED",
  "Shut down a connector's tasks, and keep its config",
);

/** Returns the IDs of the tasks that restart. */
async function restartTasks(api: ConnectApi, name: string, onlyFailed: boolean): Promise<number[]> {
  const path = `${connectorPath(name)}/restart?includeTasks=true&onlyFailed=${onlyFailed}`;
  const { tasks } = await api.call("POST", path, Status);
  return tasks.filter(({ state }) => state === "RESTARTING").map(({ id }) => id);
}

export const connectorRestart: Command = {
  name: "connector restart",
  summary: "Restart a connector and its tasks",
  usage: "connector restart NAME [--failed | --task N] [--wait] [OPTION]...",
  options: {
    failed: { summary: "Restart only the failed tasks" },
    task: { value: "N", summary: "Task to restart (default: all)" },
    ...WAIT_OPTIONS,
    ...API_OPTIONS,
  },
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const seconds = waitSeconds(args);
    const task = args.integer("task", 0);
    if (task !== undefined && args.has("failed")) {
      throw new ArgumentError("--failed and --task cannot be combined; omit one of them");
    }
    const api = await openApiForChange(args);
    if (task !== undefined) await api.send("POST", `${connectorPath(name)}/tasks/${task}/restart`);
    const tasks = task === undefined ? await restartTasks(api, name, args.has("failed")) : [task];
    const text = `Restarting ${pluralize(tasks.length, "task")} of connector ${name}.`;
    return await reportChange(
      api,
      args,
      { name, text, fields: { restartedTasks: tasks } },
      seconds,
    );
  },
};

export const connectorDelete: Command = {
  name: "connector delete",
  summary: "Delete a connector",
  usage: "connector delete NAME [OPTION]...",
  options: { ...API_OPTIONS, "dry-run": DRY_RUN_OPTION },
  notes:
    "Its topics and offsets remain, so a new connector with this name resumes where it stopped.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const api = await openApiForChange(args);
    const config = await api.get(`${connectorPath(name)}/config`, StoredConfig);
    if (args.has("dry-run")) {
      reportDryRun(
        args,
        { name, deleted: false },
        `Would delete connector ${name} (${config[CLASS_KEY]}) and its config.`,
        "Its topics and offsets would remain.",
      );
    } else {
      await api.send("DELETE", connectorPath(name));
      printResult(args, { name, deleted: true }, `Deleted connector ${name}.`);
    }
    if (POSTGRES_SOURCE.test(config[CLASS_KEY]?.trim() ?? "")) {
      printError(
        `Warning: PostgreSQL retains WAL for the replication slot ` +
          `${config["slot.name"] ?? DEFAULT_SLOT} as long as it exists. Unless another connector ` +
          "will use it, drop it with pg_drop_replication_slot().",
      );
    }
    return ExitCode.OK;
  },
};
