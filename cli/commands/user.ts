/** `user list|add|remove`: manages SCRAM credentials. */
import {
  describeUsers,
  removeUser,
  setPassword,
  type UserChange,
  userNotFound,
} from "../../client/admin/scram_passwords.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printLine } from "../format/output.ts";
import { PASSWORD_FILE_OPTION, readPassword } from "../format/password.ts";
import { printResult } from "../format/result.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

function userChangeOptions({ security }: ClientConfig): UserChange {
  return { callerMechanism: security?.entries.get("sasl.mechanism")?.value.trim() };
}

async function mechanismsOf(cluster: ClusterClient, name: string): Promise<string[]> {
  const users = await describeUsers(cluster, [name]);
  return users.flatMap(({ credentials }) => credentials.map(({ mechanism }) => mechanism));
}

export const userList: Command = {
  name: "user list",
  summary: "List SCRAM users",
  usage: "user list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const users = (await describeUsers(cluster)).sort((a, b) => a.name < b.name ? -1 : 1);
      for (const { name, credentials } of users) {
        const mechanisms = credentials.map(({ mechanism }) => mechanism);
        printLine(args.has("json") ? JSON.stringify({ name, mechanisms }) : name);
      }
      return ExitCode.OK;
    });
  },
};

export const userAdd: Command = {
  name: "user add",
  summary: "Create a SCRAM user or change a user's password",
  usage: "user add NAME [OPTION]...",
  notes:
    "Setting a password again stops the user's connectors until their configs are written again.",
  options: {
    ...CONNECT_OPTIONS,
    "password-file": PASSWORD_FILE_OPTION,
    "dry-run": DRY_RUN_OPTION,
    json: JSON_OPTION,
  },
  async run(args) {
    const name = onlyArgument(args, "username");
    const password = await readPassword(args.text("password-file"));
    return await withCluster(args, async (cluster, config) => {
      if (args.has("dry-run")) {
        const exists = (await mechanismsOf(cluster, name)).length > 0;
        const text = exists
          ? `Would replace the password of user ${name}, and stop their connectors.`
          : `Would create user ${name}.`;
        return reportDryRun(args, { name, passwordSet: false, exists }, text);
      }
      await setPassword(cluster, name, password, userChangeOptions(config));
      printResult(args, { name, passwordSet: true }, `Set the password of user ${name}.`);
      return ExitCode.OK;
    });
  },
};

export const userRemove: Command = {
  name: "user remove",
  summary: "Remove a SCRAM user and end their connections, sessions and connectors",
  usage: "user remove NAME [OPTION]...",
  options: { ...CONNECT_OPTIONS, "dry-run": DRY_RUN_OPTION, json: JSON_OPTION },
  run(args) {
    const name = onlyArgument(args, "username");
    return withCluster(args, async (cluster, config) => {
      if (args.has("dry-run")) {
        const mechanisms = await mechanismsOf(cluster, name);
        if (mechanisms.length === 0) throw userNotFound(name);
        return reportDryRun(
          args,
          { name, removed: false, mechanisms },
          `Would remove user ${name} (${mechanisms.join(", ")}).`,
          "Their connections, sessions and connectors would end. Their ACLs would remain.",
        );
      }
      await removeUser(cluster, name, userChangeOptions(config));
      printResult(args, { name, removed: true }, `Removed user ${name}.`);
      return ExitCode.OK;
    });
  },
};
