/** `config check|show|list`: validates a configuration, shows its values, and lists all keys. */
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import { BrokerConfig, brokerConfigKey, checkBrokerConfigs } from "../../config/broker_config.ts";
import { REQUIRED } from "../../config/define.ts";
import { hideUrlCredentials } from "../../lib/text/url_credentials.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../command.ts";
import { environmentName } from "../config/keys.ts";
import { loadRawConfig } from "../config/load.ts";
import { CONFIG_OPTIONS } from "../config/options.ts";
import { runStartupChecks } from "../config/startup_checks.ts";
import { runStoredChecks } from "../config/stored_checks.ts";
import { configValues, type Origin, originText, type RawConfig } from "../config/sources.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { table } from "../format/table.ts";

export const configCheck: Command = {
  name: "config check",
  summary: "Validate a configuration without starting a node",
  usage: "config check [--config FILE] [--set KEY=VALUE]... [--json]",
  options: { ...CONFIG_OPTIONS, json: JSON_OPTION },
  notes: "It also reads the node's metadata, if there is any. The node may be running.",
  async run(args) {
    const rawConfig = loadRawConfig(args);
    const ignored = (await runStartupChecks(rawConfig)).map(({ key, reason }) => ({ key, reason }));
    for (const { key, reason } of ignored) {
      printError(`${key} has no effect: ${reason}`);
    }
    const warnings = await runStoredChecks(rawConfig);
    for (const warning of warnings) printError(`Warning: ${warning}`);
    printResult(
      args,
      { isValid: true, keysSet: rawConfig.size, ignored, warnings },
      `The configuration is valid: ${pluralize(rawConfig.size, "key is", "keys are")} set.`,
    );
    return ExitCode.OK;
  },
};

/** Two names of one key: setting either sets both. */
const NODE_ID_NAMES = ["node.id", "broker.id"];

interface EffectiveValue {
  readonly name: string;
  /** Null if the key is unset or secret. */
  readonly value: string | null;
  readonly isSecret: boolean;
  readonly origin: Origin | null;
}

/** Returns every key with its effective value, sorted by name. */
function effectiveValues(rawConfig: RawConfig): EffectiveValue[] {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configValues(rawConfig))));
  const names = new Set([...Object.keys(BROKER_CONFIGS), ...rawConfig.keys()]);
  return [...names].sort().map((name) => {
    const sources = NODE_ID_NAMES.includes(name) ? [name, ...NODE_ID_NAMES] : [name];
    const origin = config.staticConfigs.has(name)
      ? sources.map((source) => rawConfig.get(source)).find((value) => value !== undefined)!.origin
      : null;
    const value = config.value(name);
    const isSecret = value !== null && brokerConfigKey(name)!.type === "password";
    return { name, value: isSecret ? null : value && hideUrlCredentials(value), isSecret, origin };
  });
}

export const configShow: Command = {
  name: "config show",
  summary: "Show the effective value and source of each configuration key",
  usage: "config show [--config FILE] [--set KEY=VALUE]... [--given] [--json]",
  options: {
    ...CONFIG_OPTIONS,
    given: { summary: "Show only keys that are set explicitly" },
    json: JSON_OPTION,
  },
  notes:
    "Secrets are hidden. Use `takhin broker configs` to see dynamic changes on a running node.",
  run(args) {
    const values = effectiveValues(loadRawConfig(args))
      .filter(({ origin }) => origin !== null || !args.has("given"));
    if (args.has("json")) {
      for (const { name, value, isSecret: secret, origin } of values) {
        const { source = "default", name: location = null, line = null } = origin ?? {};
        printLine(JSON.stringify({ name, value, secret, source, place: location, line }));
      }
      return ExitCode.OK;
    }
    const rows = values.map(({ name, value, isSecret, origin }) => [
      name,
      origin === null ? "default" : originText(origin),
      isSecret ? "(hidden)" : value === "" ? '""' : value,
    ]);
    table(["KEY", "SOURCE", "VALUE"], rows).forEach(printLine);
    return ExitCode.OK;
  },
};

export const configList: Command = {
  name: "config list",
  summary: "List all configuration keys with their defaults and descriptions",
  usage: "config list [--json]",
  options: { json: JSON_OPTION },
  run(args) {
    noArguments(args);
    for (const name of Object.keys(BROKER_CONFIGS).sort() as BrokerConfigName[]) {
      const key = BROKER_CONFIGS[name];
      const value = key.default === REQUIRED ? null : key.default;
      if (args.has("json")) {
        printLine(JSON.stringify({
          name,
          environment: environmentName(name),
          type: key.type,
          default: value,
          update: key.update ?? "read-only",
          doc: key.doc,
          unused: key.unused ?? null,
        }));
        continue;
      }
      printLine(`${name} (${key.type}, default ${value === "" ? '""' : value ?? "none"})`);
      printLine(`    ${key.doc}`);
      if (key.unused !== undefined) printLine(`    No effect: ${key.unused}`);
      if (typeof key.ifIgnored === "function") {
        printLine("    The node does not start if this is set to an unsupported value.");
      }
    }
    return ExitCode.OK;
  },
};
