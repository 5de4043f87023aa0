/** `connector create|apply|alter|validate`. */
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, InputError, keyValue, onlyArgument } from "../../command.ts";
import { printError } from "../../format/output.ts";
import { printResult } from "../../format/result.ts";
import { type ConnectApi, connectorPath, segment, unless } from "./api.ts";
import {
  CLASS_KEY,
  type Definition,
  DEFINITION_HELP,
  DEFINITION_OPTIONS,
  readDefinition,
  SET_OPTION,
  STATE_OPTION,
} from "./input.ts";
import { StoredConfig, Validation } from "./responses.ts";
import { API_OPTIONS, openApi, openApiForChange } from "./target.ts";
import { type Change, reportChange, WAIT_OPTIONS, waitSeconds } from "./wait.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../../dry_run.ts";

type Stored = Readonly<Record<string, string | null>>;

interface Problem {
  readonly key: string;
  readonly message: string;
}

interface Problems {
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
}

async function validate(api: ConnectApi, { config }: Definition): Promise<Problems> {
  const path = `/connector-plugins/${segment(config[CLASS_KEY].trim())}/config/validate`;
  const { configs } = await api.call("PUT", path, Validation, { body: config });
  const collect = (kind: keyof Problems) =>
    configs.flatMap(({ value }) =>
      value?.[kind]?.map((message) => ({ key: value.name, message })) ?? []
    );
  return { errors: collect("errors"), warnings: collect("warnings") };
}

function printWarnings({ warnings }: Problems): void {
  for (const { key, message } of warnings) printError(`Warning: ${key}: ${message}`);
}

function errorLines({ errors }: Problems): string {
  return errors.map(({ key, message }) => `\n  ${key}: ${message}`).join("");
}

/** The request that stores a config validates it too, but its response has no keys or warnings. */
async function requireValid(api: ConnectApi, definition: Definition): Promise<void> {
  const problems = await validate(api, definition);
  printWarnings(problems);
  if (problems.errors.length === 0) return;
  throw new InputError(`the config of ${definition.name} is invalid:${errorLines(problems)}`);
}

async function create(api: ConnectApi, definition: Definition): Promise<Change> {
  const { name, config, initialState } = definition;
  await requireValid(api, definition);
  await api.send("POST", "/connectors", { name, config, initial_state: initialState });
  return { name, text: `Created connector ${name}.`, fields: { created: true } };
}

function storedConfig(api: ConnectApi, name: string) {
  return unless([404], api.get(`${connectorPath(name)}/config`, StoredConfig));
}

async function createNew(api: ConnectApi, definition: Definition): Promise<Change> {
  if (await storedConfig(api, definition.name) === null) return await create(api, definition);
  throw new InputError(
    `connector ${definition.name} already exists; use \`takhin connector apply\` to replace its config`,
  );
}

function differingKeys(a: Stored, b: Stored): string[] {
  return Object.keys({ ...a, ...b }).filter((key) => a[key] !== b[key]).sort();
}

async function apply(api: ConnectApi, definition: Definition): Promise<Change> {
  const { name, config } = definition;
  const stored = await storedConfig(api, name);
  if (stored === null) return await create(api, definition);
  await requireValid(api, definition);
  if (definition.initialState !== undefined) {
    printError(`Warning: connector ${name} exists, so the initial state does not apply.`);
  }
  // An unchanged config is written too, because that makes the caller its owner.
  await api.send("PUT", `${connectorPath(name)}/config`, config);
  const changedKeys = differingKeys(stored, config);
  const text = changedKeys.length === 0
    ? `The config of connector ${name} is unchanged.`
    : `Updated connector ${name}: ${changedKeys.join(", ")}.`;
  return { name, text, fields: { created: false, changedKeys } };
}

/** Names only the keys, because the values can be passwords. */
async function previewWrite(
  api: ConnectApi,
  args: Arguments,
  definition: Definition,
  stored: Stored | null,
): Promise<number> {
  const { name, config } = definition;
  await requireValid(api, definition);
  const result = { name, created: false, exists: stored !== null };
  if (stored === null) return reportDryRun(args, result, `Would create connector ${name}.`);
  const changedKeys = differingKeys(stored, config);
  const removedKeys = changedKeys.filter((key) => !(key in config));
  return reportDryRun(
    args,
    { ...result, changedKeys, removedKeys },
    `Would change ${pluralize(changedKeys.length, "config")} of connector ${name}.`,
    ...changedKeys.map((key) => `  ${key in config ? "Set" : "Remove"} ${key}`),
  );
}

function writeCommand(write: typeof apply, more: Options = {}): Pick<Command, "options" | "run"> {
  return {
    options: {
      ...DEFINITION_OPTIONS,
      state: STATE_OPTION,
      ...more,
      ...WAIT_OPTIONS,
      ...API_OPTIONS,
    },
    async run(args: Arguments) {
      const seconds = waitSeconds(args);
      const definition = await readDefinition(args);
      const api = await openApiForChange(args);
      if (args.has("dry-run")) {
        return await previewWrite(api, args, definition, await storedConfig(api, definition.name));
      }
      return await reportChange(api, args, await write(api, definition), seconds);
    },
  };
}

export const connectorCreate: Command = {
  name: "connector create",
  summary: "Create a connector",
  usage: "connector create [FILE] [--set KEY=VALUE]... [--wait] [OPTION]...",
  notes: DEFINITION_HELP,
  ...writeCommand(createNew),
};

export const connectorApply: Command = {
  name: "connector apply",
  summary: "Create a connector, or replace its config",
  usage: "connector apply [FILE] [--set KEY=VALUE]... [--wait] [OPTION]...",
  notes:
    `${DEFINITION_HELP} An existing connector keeps its state, and loses the keys that you omit.`,
  ...writeCommand(apply, { "dry-run": DRY_RUN_OPTION }),
};

export const connectorAlter: Command = {
  name: "connector alter",
  summary: "Change some of a connector's configs",
  usage: "connector alter NAME [--set KEY=VALUE]... [--unset KEY]... [OPTION]...",
  options: {
    set: SET_OPTION,
    unset: { value: "KEY", repeated: true, summary: "Config to remove" },
    "take-ownership": { summary: "Run it with your credential, even if no config changes" },
    "dry-run": DRY_RUN_OPTION,
    ...WAIT_OPTIONS,
    ...API_OPTIONS,
  },
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const seconds = waitSeconds(args);
    const patch = new Map<string, string | null>(
      args.texts("set").map((text) => keyValue(text, "set")),
    );
    for (const key of args.texts("unset")) {
      if (typeof patch.get(key) === "string") {
        throw new ArgumentError(`${key} is in both --set and --unset; omit one of them`);
      }
      patch.set(key, null);
    }
    if (patch.size === 0 && !args.has("take-ownership")) {
      throw new ArgumentError("nothing to change; use --set or --unset, or --take-ownership");
    }
    const api = await openApiForChange(args);
    if (args.has("dry-run")) {
      const stored = await api.get(`${connectorPath(name)}/config`, StoredConfig);
      const config: Record<string, string> = {};
      for (const [key, value] of new Map([...Object.entries(stored), ...patch])) {
        if (value !== null) config[key] = value;
      }
      if (!(CLASS_KEY in config)) throw new InputError(`${CLASS_KEY} is required; do not unset it`);
      return await previewWrite(api, args, { name, config, initialState: undefined }, stored);
    }
    await api.send("PATCH", `${connectorPath(name)}/config`, Object.fromEntries(patch));
    const change = { name, text: `Updated connector ${name}.`, fields: { altered: true } };
    return await reportChange(api, args, change, seconds);
  },
};

export const connectorValidate: Command = {
  name: "connector validate",
  summary: "Validate a connector's config without storing it",
  usage: "connector validate [FILE] [--set KEY=VALUE]... [OPTION]...",
  options: { ...DEFINITION_OPTIONS, ...API_OPTIONS },
  notes: `${DEFINITION_HELP} If the config is invalid, the command exits with code 1.`,
  async run(args) {
    const definition = await readDefinition(args);
    const { name } = definition;
    const problems = await validate(await openApi(args), definition);
    const isValid = problems.errors.length === 0;
    if (!args.has("json")) printWarnings(problems);
    const text = `The config of ${name} is ${
      isValid ? "valid." : `invalid:${errorLines(problems)}`
    }`;
    printResult(args, { name, isValid, ...problems }, text);
    return isValid ? ExitCode.OK : ExitCode.FAILED;
  },
};
