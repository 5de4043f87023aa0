/** `user list|add|remove`: manages SCRAM credentials. */
import { readNodeReport } from "../../client/admin/node_report.ts";
import {
  describeUsers,
  removeUser,
  setPassword,
  type UserChange,
  userNotFound,
} from "../../client/admin/scram_passwords.ts";
import { apiKeysOf } from "../../client/api_keys.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import { awaitWithTimeout, sleep } from "../../lib/async/clock.ts";
import { messageOf } from "../../lib/error_message.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { ConnectorOwner } from "../../protocol/node_report.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import {
  type Command,
  ExitCode,
  InputError,
  JSON_OPTION,
  noArguments,
  onlyArgument,
} from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printError, printLine } from "../format/output.ts";
import { PASSWORD_FILE_OPTION, readPassword } from "../format/password.ts";
import { printResult } from "../format/result.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

const LOOKUP_MS_MAX = 10_000;
/** Bounds the wait for a broker whose metadata lags behind the controller. */
const KEY_LOOKUPS_MAX = 30;
const KEY_LOOKUP_BACKOFF_MS = 100;
const HINT = "Give each a valid credential with `takhin connector alter NAME --take-ownership`.";

function userChangeOptions({ security }: ClientConfig): UserChange {
  return { callerMechanism: security?.entries.get("sasl.mechanism")?.value.trim() };
}

async function mechanismsOf(cluster: ClusterClient, name: string): Promise<string[]> {
  const users = await describeUsers(cluster, [name]);
  return users.flatMap(({ credentials }) => credentials.map(({ mechanism }) => mechanism));
}

/** The broker denies the report to a caller that may not see every connector. */
async function connectorsOf(cluster: ClusterClient, user: string): Promise<string[]> {
  if ((await mechanismsOf(cluster, user)).length === 0) return [];
  const { topics: [{ errorCode }] } = await cluster.metadata([CONNECT_CONFIGS_TOPIC]);
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return [];
  const [node] = await cluster.nodes();
  const owners = await readNodeReport<ConnectorOwner[]>(cluster, node, "owners");
  if (owners === null) {
    throw new Error("this needs ClusterAction on the cluster, and brokers later than 0.4.0");
  }
  return owners.filter(({ scramUser }) => scramUser === user).map(({ connector }) => connector)
    .sort();
}

/** A controller of Apache Kafka or of Takhin 0.4.0 keeps the keys. Throws `InputError`. */
async function requireKeysRevoked(cluster: ClusterClient, user: string): Promise<void> {
  for (let lookups = 1;; lookups++) {
    // Callers who have removed themselves lose their connection.
    const remaining = await apiKeysOf(cluster, user).catch((error) => messageOf(error));
    if (!Array.isArray(remaining)) {
      return printError(`Warning: failed to verify the revocation: ${remaining ?? "denied"}`);
    }
    if (remaining.length === 0) return;
    if (lookups === KEY_LOOKUPS_MAX) {
      const keys = remaining.join(", ");
      throw new InputError(
        `removed user ${user}, but the controller has not revoked their API keys and delegation ` +
          `tokens; run \`takhin api-key revoke\` for ${keys}, and expire the tokens`,
      );
    }
    await sleep(cluster.clock, KEY_LOOKUP_BACKOFF_MS);
  }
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
  summary: "Remove a SCRAM user, and revoke their API keys, delegation tokens and sessions",
  usage: "user remove NAME [OPTION]...",
  options: { ...CONNECT_OPTIONS, "dry-run": DRY_RUN_OPTION, json: JSON_OPTION },
  run(args) {
    const name = onlyArgument(args, "username");
    return withCluster(args, async (cluster, config) => {
      const apiKeys = await apiKeysOf(cluster, name);
      const names = apiKeys?.join(", ") ?? "unknown (this needs DescribeConfigs on the cluster)";
      const note = names && `\nAPI keys that this revokes: ${names}`;
      if (args.has("dry-run")) {
        const mechanisms = await mechanismsOf(cluster, name);
        if (mechanisms.length === 0) throw userNotFound(name);
        return reportDryRun(
          args,
          { name, removed: false, mechanisms, apiKeys },
          `Would remove user ${name} (${mechanisms.join(", ")}).${note}`,
          "Their connections, sessions, delegation tokens and connectors would end. Their ACLs " +
            "would remain.",
        );
      }
      await removeUser(cluster, name, userChangeOptions(config));
      if (apiKeys !== null && apiKeys.length > 0) await requireKeysRevoked(cluster, name);
      printResult(args, { name, removed: true, apiKeys }, `Removed user ${name}.${note}`);
      return ExitCode.OK;
    });
  },
};
