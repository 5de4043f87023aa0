/** `group configs|alter`. */
import { groupResource } from "../../client/admin/configs.ts";
import { allGroupConfigs, validateGroupEdits } from "../../client/admin/group_configs.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import { type Command, ExitCode, JSON_OPTION, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { table } from "../format/table.ts";
import { applyConfigOptions, configChangeLines, editsFrom } from "./topic.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

export const groupShowConfigs: Command = {
  name: "group configs",
  summary: "Show a group's configs",
  usage: "group configs GROUP [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    const groupId = onlyArgument(args, "group ID");
    return withCluster(args, async (cluster) => {
      const configs = (await allGroupConfigs(cluster, groupId))
        .map(({ name, value, isSet }) => ({ name, value, source: isSet ? "group" : "default" }));
      if (args.has("json")) {
        for (const config of configs) printLine(JSON.stringify({ group: groupId, ...config }));
        return ExitCode.OK;
      }
      const rows = configs.map(({ name, source, value }) => [name, source, value || null]);
      table(["KEY", "SOURCE", "VALUE"], rows).forEach(printLine);
      return ExitCode.OK;
    });
  },
};

export const groupAlter: Command = {
  name: "group alter",
  summary: "Change a group's configs",
  usage: "group alter GROUP [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    config: {
      value: "KEY=VALUE",
      letter: "c",
      repeated: true,
      summary: "Group config to set; durations accept units",
    },
    "delete-config": {
      value: "KEY",
      repeated: true,
      summary: "Group config to reset to its default",
    },
    "dry-run": DRY_RUN_OPTION,
    json: JSON_OPTION,
  },
  notes: "The group does not have to exist, so you can configure it before its first member joins.",
  run(args) {
    const groupId = onlyArgument(args, "group ID");
    if (args.texts("config").length + args.texts("delete-config").length === 0) {
      throw new ArgumentError("nothing to alter; specify --config or --delete-config");
    }
    return withCluster(args, async (cluster) => {
      await validateGroupEdits(cluster, editsFrom(args));
      const changes = await applyConfigOptions(cluster, groupResource(groupId), args);
      if (args.has("dry-run")) {
        const lines = [`Would alter group ${groupId}.`, ...configChangeLines(changes)];
        return reportDryRun(args, { group: groupId, ...changes }, ...lines);
      }
      printResult(args, { group: groupId, ...changes }, `Altered group ${groupId}.`);
      return ExitCode.OK;
    });
  },
};
