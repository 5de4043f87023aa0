/** `connector offsets|set-offsets|reset-offsets`. */
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { type Command, ExitCode, InputError, onlyArgument } from "../../command.ts";
import { printLine } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { table } from "../../format/table.ts";
import { type ConnectApi, connectorPath } from "./api.ts";
import { inputName, readJsonObject } from "./input.ts";
import { Message, Offsets, Status } from "./responses.ts";
import { API_OPTIONS, openApi, openApiForChange } from "./target.ts";

type Entry = Offsets["offsets"][number];

const CHANGE_OPTIONS = {
  execute: { summary: "Change the offsets (default: only show the changes)" },
  ...API_OPTIONS,
} as const;

const offsetsPath = (name: string) => `${connectorPath(name)}/offsets`;

/** Sorts the keys, so that equal partitions serialize identically. */
function fieldsText(fields: Entry["offset"]): string | null {
  if (fields === null) return null;
  const entries = Object.entries(fields).sort(([a], [b]) => a < b ? -1 : 1);
  return JSON.stringify(Object.fromEntries(entries));
}

export const connectorOffsets: Command = {
  name: "connector offsets",
  summary: "Show a connector's offsets",
  usage: "connector offsets NAME [OPTION]...",
  options: API_OPTIONS,
  notes: "The output of --json is valid input for `takhin connector set-offsets`.",
  async run(args) {
    const name = onlyArgument(args, "connector name");
    const { offsets } = await (await openApi(args)).get(offsetsPath(name), Offsets);
    const rows = offsets.map(({ partition, offset }) => [partition, offset].map(fieldsText));
    if (args.has("json")) printJson({ offsets });
    else table(["PARTITION", "OFFSET"], rows).forEach(printLine);
    return ExitCode.OK;
  },
};

async function isStopped(api: ConnectApi, name: string): Promise<boolean> {
  return (await api.get(`${connectorPath(name)}/status`, Status)).connector.state === "STOPPED";
}

/** Sets the requested offsets, or deletes all offsets if `requested` is null. */
async function changeOffsets(args: Arguments, name: string, requested: Offsets | null) {
  const api = await openApiForChange(args);
  const dryRun = !args.has("execute");
  const stop = `\`takhin connector stop ${name} --wait\``;
  const canChange = await isStopped(api, name);
  if (!dryRun && !canChange) {
    throw new InputError(`connector ${name} is not stopped; run ${stop} first`);
  }
  const { offsets } = await api.get(offsetsPath(name), Offsets);
  const stored = new Map(offsets.map(({ partition, offset }) => [fieldsText(partition), offset]));
  const changes = (requested?.offsets ?? offsets).map(({ partition, offset }) => ({
    partition,
    oldOffset: stored.get(fieldsText(partition)) ?? null,
    newOffset: requested && offset,
  }));
  const method = requested === null ? "DELETE" : "PATCH";
  const { message } = dryRun
    ? { message: `Nothing was changed. ${canChange ? "Add" : `Run ${stop}, and add`} --execute.` }
    : await api.call(method, offsetsPath(name), Message, { body: requested ?? undefined });
  if (args.has("json")) printJson({ name, changes, dryRun, message });
  else {
    const rows = changes.map((each) => Object.values(each).map(fieldsText));
    [...table(["PARTITION", "OLD-OFFSET", "NEW-OFFSET"], rows), message].forEach(printLine);
  }
  return ExitCode.OK;
}

export const connectorSetOffsets: Command = {
  name: "connector set-offsets",
  summary: "Set offsets of a stopped connector",
  usage: "connector set-offsets NAME FILE [--execute] [OPTION]...",
  options: CHANGE_OPTIONS,
  notes:
    'FILE is JSON: {"offsets": [{"partition": {...}, "offset": {...}}, ...]}. Use - for standard\n' +
    "input. A null offset deletes that partition's offset. Other partitions keep theirs.",
  async run(args) {
    const [name, path, surplus] = args.positional;
    if (path === undefined) {
      throw new ArgumentError(
        `missing argument: ${name === undefined ? "connector name" : "file"}`,
      );
    }
    if (surplus !== undefined) throw new ArgumentError(`unexpected argument ${surplus}`);
    const { data } = Offsets.safeParse(await readJsonObject(args, path));
    if (data !== undefined && data.offsets.length > 0) return await changeOffsets(args, name, data);
    throw new ArgumentError(
      `${
        inputName(path)
      } must have the form {"offsets": [{"partition": {...}, "offset": {...}}]}, ` +
        "with at least one entry",
    );
  },
};

export const connectorResetOffsets: Command = {
  name: "connector reset-offsets",
  summary: "Delete all offsets of a stopped connector",
  usage: "connector reset-offsets NAME [--execute] [OPTION]...",
  options: CHANGE_OPTIONS,
  notes: "When it resumes, the connector starts as if it were new, so it can repeat records.",
  run: (args) => changeOffsets(args, onlyArgument(args, "connector name"), null),
};
