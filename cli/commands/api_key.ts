/** `api-key create|list|revoke`: manages the keys that authenticate HTTP clients. */
import { describeApiKeys } from "../../client/api_keys.ts";
import { brokerResource, writeConfigs } from "../../client/admin/configs.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import {
  API_KEY_NAME_RULE,
  apiKeyConfig,
  isApiKeyName,
  type Role,
  ROLES,
} from "../../config/api_keys.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { parseDurationMs } from "../../lib/text/units.ts";
import { sleep, systemClock } from "../../lib/async/clock.ts";
import { systemRandom } from "../../lib/random.ts";
import { createApiKey, looksLikeApiKey } from "../../security/api_keys.ts";
import { unknownPrincipalReason } from "../../security/ineffective_deny.ts";
import { parsePrincipal, type Principal } from "../../security/principal.ts";
import { redactSecrets } from "../../security/redact.ts";
import {
  type Command,
  ExitCode,
  InputError,
  JSON_OPTION,
  noArguments,
  onlyArgument,
  timestamp,
} from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printError, printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { table } from "../format/table.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

/** Bounds the retries against a broker whose metadata may lag behind the controller. */
const LOOKUPS_MAX = 10;
const LOOKUP_BACKOFF_MS = 100;

/** Whether a key exists. An unexpected result is checked again, since the previous command may have changed it. */
async function exists(cluster: ClusterClient, name: string, expected: boolean): Promise<boolean> {
  for (let lookups = 1;; lookups++) {
    const isListed = (await describeApiKeys(cluster)).some((each) => each.name === name);
    if (isListed === expected || lookups === LOOKUPS_MAX) return isListed;
    await sleep(systemClock, LOOKUP_BACKOFF_MS);
  }
}

/** Returns the key name argument. Throws `ArgumentError` if it is invalid. */
function nameFrom(args: Arguments): string {
  const name = onlyArgument(args, "API key name");
  if (isApiKeyName(name)) return name;
  if (looksLikeApiKey(name.trim())) {
    throw new ArgumentError(
      "expected the key name, not the key itself: it is NAME in takhin_NAME_SECRET",
    );
  }
  throw new ArgumentError(
    `"${redactSecrets(name)}" is not a valid API key name: ${API_KEY_NAME_RULE}`,
  );
}

function roleFrom(text: string | undefined): Role {
  if (ROLES.includes(text as Role)) return text as Role;
  const all = ROLES.join(", ");
  throw new ArgumentError(
    text === undefined ? `--role is required: ${all}` : `--role: "${text}" is not one of ${all}`,
  );
}

/** Parses a duration from now (`90d`) or an absolute time. */
function expiryFrom(text: string | undefined, nowMs: number): number | null {
  if (text === undefined) return null;
  const durationMs = parseDurationMs(text);
  const expiresMs = durationMs === null ? timestamp(text, "expires", nowMs) : nowMs + durationMs;
  if (Number.isNaN(new Date(expiresMs).getTime())) {
    throw new ArgumentError(
      `--expires: ${text} is too far in the future; omit it for no expiration`,
    );
  }
  if (expiresMs > nowMs) return expiresMs;
  throw new ArgumentError(`--expires: ${text} is in the past`);
}

function principalFrom(text: string | undefined): Principal | null {
  if (text === undefined) return null;
  // With another principal, the key would escape every DENY, and the removal of its user.
  if (unknownPrincipalReason(text) === null) return parsePrincipal(text);
  throw new ArgumentError(`--principal: "${text}" is not of the form User:NAME`);
}

export const apiKeyCreate: Command = {
  name: "api-key create",
  summary: "Create an API key for the console, schema registry and REST proxy",
  usage: "api-key create NAME --role ROLE [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    role: {
      value: "ROLE",
      choices: ROLES,
      summary: "Role of the key: view, read, write or admin (required)",
    },
    principal: {
      value: "User:NAME",
      summary: "User whose ACLs apply, and whose removal revokes the key (default: ApiKey:NAME)",
    },
    expires: {
      value: "TIME",
      summary: "Expiration, such as 90d or an ISO 8601 time (default: never)",
    },
    json: JSON_OPTION,
  },
  notes: "The key is printed only once. Send it as `Authorization: Bearer KEY`, as `X-API-Key: " +
    "KEY`, or\nas the password of HTTP Basic authentication.\n\nRoles:\n  view   Read " +
    "metadata\n  read   Also read records\n  write  Also produce records and reset " +
    "offsets\n  admin  Perform all operations",
  run(args) {
    const name = nameFrom(args);
    const nowMs = Date.now();
    const { key, value } = createApiKey(
      name,
      {
        role: roleFrom(args.text("role")),
        principal: principalFrom(args.text("principal")),
        expiresMs: expiryFrom(args.text("expires"), nowMs),
      },
      nowMs,
      systemRandom,
    );
    return withCluster(args, async (cluster) => {
      if (await exists(cluster, name, false)) {
        throw new InputError(`API key ${name} already exists; revoke it first`);
      }
      await writeConfigs(cluster, brokerResource(), [[apiKeyConfig(name), JSON.stringify(value)]]);
      const { role, principal, created, expires } = value;
      printResult(args, { name, key, role, principal, created, expires }, key);
      printError("Save this key now. The cluster stores only its hash and cannot show it again.");
      return ExitCode.OK;
    });
  },
};

export const apiKeyList: Command = {
  name: "api-key list",
  summary: "List API keys and their roles",
  usage: "api-key list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const keys = (await describeApiKeys(cluster)).sort((a, b) => a.name < b.name ? -1 : 1);
      if (args.has("json")) { for (const key of keys) printLine(JSON.stringify(key)); }
      else if (keys.length > 0) {
        const rows = keys.map(({ name, role, principal, created, expires }) => [
          ...[name, role, principal ?? `ApiKey:${name}`, created, expires ?? "never"],
        ]);
        table(["NAME", "ROLE", "PRINCIPAL", "CREATED", "EXPIRES"], rows).forEach(printLine);
      }
      return ExitCode.OK;
    });
  },
};

export const apiKeyRevoke: Command = {
  name: "api-key revoke",
  summary: "Revoke an API key immediately on all nodes",
  usage: "api-key revoke NAME [OPTION]...",
  options: { ...CONNECT_OPTIONS, "dry-run": DRY_RUN_OPTION, json: JSON_OPTION },
  run(args) {
    const name = nameFrom(args);
    return withCluster(args, async (cluster) => {
      const existed = await exists(cluster, name, true);
      if (args.has("dry-run")) {
        const key = (await describeApiKeys(cluster)).find((each) => each.name === name);
        if (key === undefined) throw new InputError(`API key ${redactSecrets(name)} not found`);
        const text = `Would revoke API key ${name} (role ${key.role}, created ${key.created}).`;
        return reportDryRun(args, { ...key, revoked: false }, text);
      }
      // Stale metadata must never prevent a revocation.
      await writeConfigs(cluster, brokerResource(), [[apiKeyConfig(name), null]]);
      if (!existed) throw new InputError(`API key ${redactSecrets(name)} not found`);
      printResult(args, { name, revoked: true }, `Revoked API key ${name}.`);
      return ExitCode.OK;
    });
  },
};
