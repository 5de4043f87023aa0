/** `user list|add|remove`: manages SCRAM credentials. */
import {
  describeUsers,
  removeUser,
  setPassword,
  type UserChange,
} from "../../client/admin/scram_passwords.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printLine } from "../format/output.ts";
import { PASSWORD_FILE_OPTION, readPassword } from "../format/password.ts";
import { printResult } from "../format/result.ts";

function userChangeOptions({ security }: ClientConfig): UserChange {
  return { callerMechanism: security?.entries.get("sasl.mechanism")?.value.trim() };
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
    json: JSON_OPTION,
  },
  async run(args) {
    const name = onlyArgument(args, "username");
    const password = await readPassword(args.text("password-file"));
    return await withCluster(args, async (cluster, config) => {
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
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    const name = onlyArgument(args, "username");
    return withCluster(args, async (cluster, config) => {
      await removeUser(cluster, name, userChangeOptions(config));
      printResult(args, { name, removed: true }, `Removed user ${name}.`);
      return ExitCode.OK;
    });
  },
};
