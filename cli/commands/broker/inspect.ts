/** `broker list|configs`. */
import type { ConfigEntry } from "../../../client/admin/configs.ts";
import { brokerConfigs, registeredBrokers } from "../../../client/admin/brokers.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { BROKER_CONFIGS } from "../../../config/broker/mod.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../../command.ts";
import { suggestion } from "../../config/keys.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printError, printLine } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { table } from "../../format/table.ts";
import { nodeId } from "../cluster/node_id.ts";
import { findBroker, KnownKeys } from "./known_keys.ts";

export const brokerList: Command = {
  name: "broker list",
  summary: "List brokers with their addresses and racks",
  usage: "broker list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes: "A fenced broker is registered, but is down or not ready to serve clients.",
  async run(args) {
    noArguments(args);
    const brokers = (await withCluster(args, registeredBrokers))
      .map(({ isFenced, ...broker }) => ({ ...broker, state: isFenced ? "fenced" : "active" }));
    const rows = brokers.map(({ id, host, port, rack, state }) => [id, host, port, rack, state]);
    if (args.has("json")) brokers.forEach(printJson);
    else table(["ID", "HOST", "PORT", "RACK", "STATE"], rows).forEach(printLine);
    return ExitCode.OK;
  },
};

interface Described {
  readonly entries: readonly ConfigEntry[];
  readonly keys: KnownKeys;
}

async function describe(cluster: ClusterClient, id: number | null): Promise<Described> {
  const brokers = await registeredBrokers(cluster);
  const entries = await brokerConfigs(cluster, id === null ? null : findBroker(brokers, id));
  if (id !== null) return { entries, keys: new KnownKeys(entries) };
  const active = brokers.find(({ isFenced }) => !isFenced);
  return { entries, keys: new KnownKeys(active ? await brokerConfigs(cluster, active) : []) };
}

function select({ entries, keys }: Described, args: Arguments): ConfigEntry[] {
  const names = args.texts("key");
  if (names.length === 0) {
    return entries.filter(({ source }) => source !== "default" || args.has("all"));
  }
  for (const name of names.filter((name) => !entries.some((entry) => entry.name === name))) {
    if (!keys.has(name)) throw new ArgumentError(`--key: unknown key ${name}${suggestion(name)}`);
    printError(`${name} is not set.`);
  }
  return entries.filter(({ name }) => names.includes(name));
}

function printConfigs(id: number | null, described: Described, args: Arguments): void {
  const configs = select(described, args).map(({ name, value, source, isSensitive }) => ({
    broker: id,
    name,
    value,
    source,
    sensitive: isSensitive,
    readOnly: described.keys.isReadOnly(name),
    ignored: described.keys.ignoredBecause(name),
  }));
  if (args.has("json")) return configs.forEach(printJson);
  const rows = configs.map(({ name, value, source, sensitive, readOnly, ignored }) => [
    name,
    source,
    ignored !== null ? "ignored" : readOnly ? "read-only" : "dynamic",
    sensitive && source !== "default" ? "(hidden)" : value === "" ? '""' : value,
  ]);
  if (rows.length > 0) table(["KEY", "SOURCE", "MODE", "VALUE"], rows).forEach(printLine);
  for (const { name, ignored } of args.has("all") ? [] : configs) {
    if (ignored !== null) printError(`${name} has no effect: ${ignored}`);
  }
  if (id === null) {
    const subject = rows.length > 0 ? "These are the cluster-wide defaults. " : "";
    const empty = described.entries.length === 0 ? "No cluster-wide defaults are set. " : subject;
    printError(`${empty}For a broker's effective values, run \`takhin broker configs ID\`.`);
  }
}

export const brokerShowConfigs: Command = {
  name: "broker configs",
  summary: "Show a broker's configs, or the cluster-wide defaults",
  usage: "broker configs [ID] [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    all: { letter: "a", summary: "Also show the keys that have their default value" },
    key: {
      value: "KEY",
      letter: "k",
      repeated: true,
      choices: Object.keys(BROKER_CONFIGS),
      summary: "Show only this key",
    },
    json: JSON_OPTION,
  },
  notes: [
    "The sources, in decreasing precedence, are broker and cluster (set with `takhin broker alter`),",
    "static (the broker's file, environment or options) and default. A read-only key changes only",
    "with a restart, and an ignored key has no effect in Takhin. Sensitive values are hidden.",
  ].join("\n"),
  async run(args) {
    const id = args.positional.length === 0 ? null : nodeId(onlyArgument(args, "broker ID"));
    if (id === null && args.has("all")) {
      throw new ArgumentError("--all requires a broker ID; see `takhin broker list`");
    }
    printConfigs(id, await withCluster(args, (cluster) => describe(cluster, id)), args);
    return ExitCode.OK;
  },
};
