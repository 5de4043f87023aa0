/** `user list|add|remove`: manages SCRAM credentials. */
import {
  DescribeUserScramCredentials,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { requireNoError } from "../../client/cluster.ts";
import {
  removeUser,
  SCRAM_MECHANISMS,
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
      const { errorCode, errorMessage, results } = await cluster.request(
        DescribeUserScramCredentials,
        { users: null },
      );
      requireNoError(errorCode, errorMessage);
      for (const { user, credentialInfos } of results.sort((a, b) => a.user < b.user ? -1 : 1)) {
        const mechanisms = credentialInfos.map(({ mechanism }) =>
          SCRAM_MECHANISMS.find(({ code }) => code === mechanism)?.name
        );
        printLine(args.has("json") ? JSON.stringify({ name: user, mechanisms }) : user);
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
