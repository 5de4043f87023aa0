/** `user list|add|remove`: manages SCRAM credentials. */
import {
  describeUsers,
  removeUser,
  setPassword,
  type UserChange,
  userNotFound,
} from "../../client/admin/scram_passwords.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import { connectorNameOf, decodeConnector } from "../../connect/store/config_records.ts";
import { PartitionReplay } from "../../connect/store/partition_replay.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printLine } from "../format/output.ts";
import { PASSWORD_FILE_OPTION, readPassword } from "../format/password.ts";
import { printResult } from "../format/result.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

const LOOKUP_MS_MAX = 10_000;
const HINT = "Give each a valid credential with `takhin connector alter NAME --take-ownership`.";

function userChangeOptions({ security }: ClientConfig): UserChange {
  return { callerMechanism: security?.entries.get("sasl.mechanism")?.value.trim() };
}

async function mechanismsOf(cluster: ClusterClient, name: string): Promise<string[]> {
  const users = await describeUsers(cluster, [name]);
  return users.flatMap(({ credentials }) => credentials.map(({ mechanism }) => mechanism));
}

/** Reads the config topic, so the broker denies a caller that may not see every connector. */
async function connectorsOf(cluster: ClusterClient, user: string): Promise<string[]> {
  if ((await mechanismsOf(cluster, user)).length === 0) return [];
  const options = { cluster, logger: silentLog, topic: CONNECT_CONFIGS_TOPIC, partition: 0 };
  const { topics: [{ errorCode }] } = await cluster.metadata([options.topic]);
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return [];
  const latest = new Map<string | null, string | null>();
  await new PartitionReplay(options, () => ({
    apply: (record) => latest.set(connectorNameOf(record), record.value),
  })).read();
  return [...latest].flatMap(([name, value]) => {
    if (name === null || value === null) return [];
    const { principal, credential } = decodeConnector(name, value).owner;
    const kind = credential?.kind ?? "scram";
    return kind === "scram" && principal.type === "User" && principal.name === user ? name : [];
  }).sort();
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
  notes: "Setting a password again stops the connectors that run with it. --dry-run lists them.",
  options: {
    ...CONNECT_OPTIONS,
    "password-file": PASSWORD_FILE_OPTION,
    "dry-run": DRY_RUN_OPTION,
    json: JSON_OPTION,
  },
  async run(args) {
    const name = onlyArgument(args, "username");
    const password = await readPassword(args.text("password-file"));
    const lookUp = (cluster: ClusterClient): Promise<string[] | null> =>
      awaitWithTimeout(cluster.clock, LOOKUP_MS_MAX, connectorsOf(cluster, name));
    // No failure of the lookup may prevent the reset of a leaked password.
    const found = await withCluster(args, lookUp).catch((error: Error) => error.message);
    const connectors = Array.isArray(found) ? found : null;
    const names = connectors?.join(", ") ?? `unknown (${found ?? "the lookup timed out"})`;
    const note = names && `\nConnectors that this stops: ${names}\n${HINT}`;
    return await withCluster(args, async (cluster, config) => {
      if (args.has("dry-run")) {
        const exists = (await mechanismsOf(cluster, name)).length > 0;
        const text = exists
          ? `Would replace the password of user ${name}.${note}`
          : `Would create user ${name}.`;
        return reportDryRun(args, { name, passwordSet: false, exists, connectors }, text);
      }
      await setPassword(cluster, name, password, userChangeOptions(config));
      const text = `Set the password of user ${name}.${note}`;
      printResult(args, { name, passwordSet: true, connectors }, text);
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
