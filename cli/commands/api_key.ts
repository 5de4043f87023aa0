/** `api-key create|list|revoke`: what programs and people show who come by HTTP. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import {
  API_KEY_NAME_RULE,
  apiKeyConfig,
  type ApiKeyFacts,
  apiKeyNameOf,
  isApiKeyName,
  type Role,
  ROLES,
} from "../../config/api_keys.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { pause, systemClock } from "../../lib/async/clock.ts";
import { systemRandom } from "../../lib/random.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { looksLikeApiKey, makeApiKey } from "../../security/api_keys.ts";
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
import { complain, printLine } from "../format/output.ts";
import { table } from "../format/table.ts";

/** The configs of all brokers. */
const ALL_BROKERS = { resourceType: 4, resourceName: "" };
const SET = 0;
const DELETE = 1;

const DAY_MS = 24 * 60 * 60 * 1000;

/** How often, and at which interval, a broker is asked whose metadata may lag behind the controller. */
const LOOKUPS_MAX = 10;
const LOOKUP_BACKOFF_MS = 100;

type NamedKey = ApiKeyFacts & { readonly name: string };

async function describe(cluster: ClusterClient): Promise<NamedKey[]> {
  const { results: [{ errorCode, errorMessage, configs }] } = await cluster.ask(DescribeConfigs, {
    resources: [{ ...ALL_BROKERS, configurationKeys: null }],
  });
  requireNoError(errorCode, errorMessage);
  return configs.flatMap(({ name: config, value }) => {
    const name = apiKeyNameOf(config);
    return name === null || value === null ? [] : [{ name, ...JSON.parse(value) as ApiKeyFacts }];
  });
}

/** Whether a key exists. An unexpected result is checked again, since the previous command may have changed it. */
async function exists(cluster: ClusterClient, name: string, expected: boolean): Promise<boolean> {
  for (let lookups = 1;; lookups++) {
    const isListed = (await describe(cluster)).some((each) => each.name === name);
    if (isListed === expected || lookups === LOOKUPS_MAX) return isListed;
    await pause(systemClock, LOOKUP_BACKOFF_MS);
  }
}

async function alter(
  cluster: ClusterClient,
  name: string,
  configOperation: number,
  value: string | null,
): Promise<void> {
  const configs = [{ name: apiKeyConfig(name), configOperation, value }];
  const { responses: [{ errorCode, errorMessage }] } = await cluster.ask(IncrementalAlterConfigs, {
    resources: [{ ...ALL_BROKERS, configs }],
  });
  requireNoError(errorCode, errorMessage);
}

/** The key's name. Throws `ArgumentError` for what none can have. */
function nameFrom(args: Arguments): string {
  const name = onlyArgument(args, "the key's name");
  if (isApiKeyName(name)) return name;
  if (looksLikeApiKey(name.trim())) {
    throw new ArgumentError(
      "expected the key's name, not the key: it is NAME in takhin_NAME_SECRET",
    );
  }
  throw new ArgumentError(
    `"${redactSecrets(name)}" is no name for an API key: ${API_KEY_NAME_RULE}`,
  );
}

function roleFrom(text: string | undefined): Role {
  if (ROLES.includes(text as Role)) return text as Role;
  const all = ROLES.join(", ");
  throw new ArgumentError(
    text === undefined ? `--role is missing: ${all}` : `--role: "${text}" is none of ${all}`,
  );
}

/** `90d` from now, or a time. */
function expiryFrom(text: string | undefined, nowMs: number): number | null {
  if (text === undefined) return null;
  const [, days] = /^(\d{1,6})d$/.exec(text) ?? [];
  const expiresMs = days === undefined ? timestamp(text, "expires") : nowMs + Number(days) * DAY_MS;
  if (expiresMs > nowMs) return expiresMs;
  throw new ArgumentError(`--expires: ${text} is over`);
}

function principalFrom(text: string | undefined): Principal | null {
  if (text === undefined) return null;
  const principal = parsePrincipal(text);
  if (principal !== null) return principal;
  throw new ArgumentError(`--principal: "${text}" is not of the form User:NAME`);
}

export const apiKeyCreate: Command = {
  name: "api-key create",
  summary:
    "Makes a key for the console, the schema registry and the REST proxy, and shows it once.",
  usage: "api-key create NAME --role ROLE [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    role: { value: "ROLE", summary: "What it may do at most: view, read, write or admin." },
    principal: {
      value: "User:NAME",
      summary: "Whose access rights it has as well (its own, as ApiKey:NAME).",
    },
    expires: { value: "TIME", summary: "When it ends: 90d, or an ISO 8601 time (never)." },
  },
  notes:
    "view: metadata. read: records, too. write: also produces and sets offsets. admin: all.\n" +
    "Programs send it as `Authorization: Bearer KEY` or `X-API-Key: KEY`, or as password of Basic.",
  run(args) {
    const name = nameFrom(args);
    const nowMs = Date.now();
    const { key, value } = makeApiKey(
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
        throw new InputError(`there is an API key ${name} already; revoke it first`);
      }
      await alter(cluster, name, SET, JSON.stringify(value));
      printLine(key);
      complain("Keep it: the cluster knows a hash of it only, and cannot show it again.");
      return ExitCode.OK;
    });
  },
};

export const apiKeyList: Command = {
  name: "api-key list",
  summary: "Lists the API keys and what they may do.",
  usage: "api-key list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const keys = (await describe(cluster)).sort((a, b) => a.name < b.name ? -1 : 1);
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
  summary: "Takes an API key back, at once and on all nodes.",
  usage: "api-key revoke NAME [OPTION]...",
  options: CONNECT_OPTIONS,
  run(args) {
    const name = nameFrom(args);
    return withCluster(args, async (cluster) => {
      const existed = await exists(cluster, name, true);
      // Stale metadata must never prevent a revocation.
      await alter(cluster, name, DELETE, null);
      if (!existed) throw new InputError(`there is no API key ${redactSecrets(name)}`);
      printLine(`API key ${name} does not count any more.`);
      return ExitCode.OK;
    });
  },
};
