/** `profile create|set|use|list|show|delete`: manages saved connection settings. */
import { ConfigError } from "../../config/parse.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../command.ts";
import { DEFAULT_BOOTSTRAP_SERVERS, implicitProfile } from "../connection/target.ts";
import { BOOTSTRAP_VARIABLE, CLIENT_VARIABLES, variable } from "../connection/variables.ts";
import { printError, printLine } from "../format/output.ts";
import { printJson, printResult } from "../format/result.ts";
import { table } from "../format/table.ts";
import { EDIT_OPTIONS, saveProfile } from "../profiles/edit.ts";
import { isSecret, parseProfile, readProfileFile } from "../profiles/profile.ts";
import {
  currentProfileName,
  deleteProfile,
  existingProfilePath,
  profileNames,
  profilePath,
  setCurrentProfile,
} from "../profiles/store.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

const JSON_RESULT = { summary: "Print the result as JSON" } as const;

function succeed(args: Arguments, result: object, text: string): number {
  printResult(args, result, text);
  return ExitCode.OK;
}

function warnIfOverridden(): void {
  for (const name of CLIENT_VARIABLES.filter((name) => variable(name) !== undefined)) {
    printError(`${name} is set in this environment, and overrides the current profile.`);
  }
}

export const profileCreate: Command = {
  name: "profile create",
  summary: "Save a cluster's address and credentials as a profile",
  usage: "profile create NAME [OPTION]...",
  options: { ...EDIT_OPTIONS, use: { summary: "Make it the current profile" }, json: JSON_RESULT },
  notes: "The profile is a Kafka client properties file in ~/.config/takhin/profiles that only " +
    "you can read.\nExample:\n  takhin profile create prod -b kafka.example.com:9093 --tls " +
    "--user alice --use",
  async run(args) {
    const name = onlyArgument(args, "profile name");
    const path = profilePath(name);
    // Names that differ only in case are one file on macOS and Windows.
    const existing = profileNames().find((each) => each.toLowerCase() === name.toLowerCase());
    if (existing !== undefined) {
      throw new ArgumentError(
        `profile ${existing} already exists; change it with \`takhin profile set\``,
      );
    }
    await saveProfile(name, new Map(), args);
    if (args.has("use")) {
      setCurrentProfile(name);
      warnIfOverridden();
    }
    const current = currentProfileName() === name;
    const next = current
      ? "It is now the current profile."
      : `Select it with --profile ${name} or \`takhin profile use ${name}\`.`;
    return succeed(args, { name, path, current }, `Created profile ${name}. ${next}`);
  },
};

export const profileSet: Command = {
  name: "profile set",
  summary: "Change a profile",
  usage: "profile set PROFILE [OPTION]...",
  options: {
    ...EDIT_OPTIONS,
    "delete-config": { value: "KEY", repeated: true, summary: "Client property to remove" },
    json: JSON_RESULT,
  },
  notes: "Other properties stay as they are. Comments in the profile's file are not preserved.",
  async run(args) {
    const name = onlyArgument(args, "profile name");
    const isGiven = (option: string) =>
      args.has(option) || args.text(option) !== undefined || args.texts(option).length > 0;
    if (![...Object.keys(EDIT_OPTIONS), "delete-config"].some(isGiven)) {
      throw new ArgumentError("nothing to change; see `takhin profile set --help`");
    }
    const { path, entries } = readProfileFile(name);
    const properties = new Map(entries.map(({ key, value }) => [key, value]));
    for (const key of new Set(args.texts("delete-config"))) {
      if (!properties.delete(key)) {
        throw new ArgumentError(`--delete-config: profile ${name} does not set ${key}`);
      }
    }
    await saveProfile(name, properties, args);
    return succeed(args, { name, path }, `Changed profile ${name}.`);
  },
};

export const profileUse: Command = {
  name: "profile use",
  summary: "Select the profile that commands use by default",
  usage: "profile use PROFILE | --none",
  options: {
    none: { summary: `Use no profile, and connect to ${DEFAULT_BOOTSTRAP_SERVERS}` },
    json: JSON_RESULT,
  },
  notes: "This applies to all your shells. To select a profile in one shell, set TAKHIN_PROFILE.",
  run(args) {
    if (args.has("none")) noArguments(args, "; --none takes no profile");
    const name = args.has("none") ? null : onlyArgument(args, "profile name");
    const bootstrapServers = name === null
      ? DEFAULT_BOOTSTRAP_SERVERS
      : parseProfile(name, readProfileFile(name), printError).config.bootstrapServers;
    setCurrentProfile(name);
    warnIfOverridden();
    const text = `Using ${name === null ? "no profile" : `profile ${name}`} (${bootstrapServers}).`;
    return succeed(args, { name, bootstrapServers }, text);
  },
};

interface ProfileSummary {
  readonly bootstrapServers: string | null;
  readonly securityProtocol: string | null;
  readonly httpUrl: string | null;
  readonly error: string | null;
}

function summarize(name: string): ProfileSummary {
  try {
    const { config, http } = parseProfile(name, readProfileFile(name), printError);
    const protocol = config.security?.entries.get("security.protocol")?.value ?? "PLAINTEXT";
    return {
      bootstrapServers: config.bootstrapServers,
      securityProtocol: protocol.trim().toUpperCase(),
      httpUrl: http.url ?? null,
      error: null,
    };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return { bootstrapServers: null, securityProtocol: null, httpUrl: null, error: error.message };
  }
}

export const profileList: Command = {
  name: "profile list",
  summary: "List profiles",
  usage: "profile list [--json]",
  options: { json: JSON_OPTION },
  run(args) {
    noArguments(args);
    const current = currentProfileName();
    const profiles = profileNames()
      .map((name) => ({ name, current: name === current, ...summarize(name) }));
    if (args.has("json")) profiles.forEach(printJson);
    else if (profiles.length === 0) printError("No profiles; see `takhin profile create --help`.");
    else {
      const rows = profiles.map((
        { name, current, bootstrapServers, securityProtocol, httpUrl },
      ) => [
        ...[current ? "*" : "", name],
        ...[bootstrapServers, securityProtocol, httpUrl],
      ]);
      table(["CURRENT", "NAME", "BOOTSTRAP-SERVERS", "SECURITY", "HTTP"], rows).forEach(printLine);
    }
    warnIfOverridden();
    const errors = profiles.flatMap(({ error }) => error ?? []);
    errors.forEach((error) => printError(error));
    return errors.length === 0 ? ExitCode.OK : ExitCode.FAILED;
  },
};

/** Returns the name of the profile in effect, or explains on standard error why there is none. */
function profileInEffect(): string | undefined {
  const selected = implicitProfile();
  if (selected !== undefined) {
    existingProfilePath(selected.name, ` (selected by ${selected.selectedBy})`);
    return selected.name;
  }
  const servers = variable(BOOTSTRAP_VARIABLE);
  const address = servers === undefined
    ? DEFAULT_BOOTSTRAP_SERVERS
    : `${servers} from ${BOOTSTRAP_VARIABLE}`;
  printError(`No profile is in effect; commands connect to ${address}.`);
  return undefined;
}

export const profileCurrent: Command = {
  name: "profile current",
  summary: "Print the name of the profile in effect",
  usage: "profile current [--json]",
  options: { json: JSON_RESULT },
  notes: "The exit code is 1 if no profile is in effect.",
  run(args) {
    noArguments(args);
    const name = profileInEffect();
    return name === undefined ? ExitCode.FAILED : succeed(args, { name }, name);
  },
};

export const profileShow: Command = {
  name: "profile show",
  summary: "Show a profile's properties, without its secrets",
  usage: "profile show [PROFILE] [--json]",
  options: { json: JSON_RESULT },
  notes: "Without PROFILE, it shows the profile in effect.",
  run(args) {
    const name = args.positional.length > 0
      ? onlyArgument(args, "profile name")
      : profileInEffect();
    if (name === undefined) return ExitCode.FAILED;
    const { path, entries } = readProfileFile(name);
    const properties = new Map(
      entries.map(({ key, value }) => [key, isSecret(key, value) ? null : value]),
    );
    const rows = Array.from(properties, ([key, value]) => [key, value ?? "(hidden)"]);
    const text = [`Profile ${name} (${path})`, "", ...table(["KEY", "VALUE"], rows)].join("\n");
    return succeed(args, { name, path, properties: Object.fromEntries(properties) }, text);
  },
};

export const profileDelete: Command = {
  name: "profile delete",
  summary: "Delete a profile",
  usage: "profile delete PROFILE",
  options: { "dry-run": DRY_RUN_OPTION, json: JSON_RESULT },
  run(args) {
    const name = onlyArgument(args, "profile name");
    const wasCurrent = currentProfileName() === name;
    if (args.has("dry-run")) {
      const path = existingProfilePath(name);
      const text = `Would delete ${wasCurrent ? "the current " : ""}profile ${name} (${path}).`;
      return reportDryRun(args, { name, wasCurrent, path }, text);
    }
    deleteProfile(name);
    if (wasCurrent) setCurrentProfile(null);
    const effect = wasCurrent ? " There is no current profile now." : "";
    return succeed(args, { name, wasCurrent }, `Deleted profile ${name}.${effect}`);
  },
};
