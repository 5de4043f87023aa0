/** `schema list|show|register|check|delete`. */
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { deleteSubject, deleteVersion } from "../../services/registry/core/deleting.ts";
import {
  schemaNotFound,
  subjectNotFound,
  versionNotFound,
} from "../../services/registry/core/errors.ts";
import type { Reference } from "../../services/registry/core/guid.ts";
import { listSubjects } from "../../services/registry/core/queries.ts";
import { Registration, type SchemaRequest } from "../../services/registry/core/registering.ts";
import type { RegistryState, StoredSchema } from "../../services/registry/core/state.ts";
import { ALL_CONTEXTS } from "../../services/registry/core/subjects.ts";
import { type Command, ExitCode, JSON_OPTION, keyValue, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS } from "../connection/connect.ts";
import { print, printLine } from "../format/output.ts";
import { readSchemaFile, SCHEMA_FILE_OPTIONS } from "../format/schema_file.ts";
import { withRegistry } from "../connection/schema_registry.ts";
import { table } from "../format/table.ts";

const LATEST = -1;

const DELETED_OPTION = { summary: "Shows what is deleted, but not for good, as well." } as const;
const VERSION_OPTION = { value: "N", summary: "One version (the latest)." } as const;
const SCHEMA_OPTIONS = {
  ...SCHEMA_FILE_OPTIONS,
  reference: {
    value: "NAME=SUBJECT:VERSION",
    letter: "r",
    repeated: true,
    summary: "Another schema that this one uses, by the name it has there.",
  },
} as const;

function versionFrom(args: Arguments): number {
  return args.integer("version", 1) ?? LATEST;
}

function asJson({ timestampMs, isDeleted, ...schema }: StoredSchema): string {
  const written = new Date(timestampMs).toISOString();
  return JSON.stringify({ ...schema, written, ...(isDeleted && { isDeleted }) });
}

export const schemaList: Command = {
  name: "schema list",
  summary: "Lists the subjects of the schema registry.",
  usage: "schema list [PREFIX] [OPTION]...",
  options: { ...CONNECT_OPTIONS, deleted: DELETED_OPTION, json: JSON_OPTION },
  run: (args) =>
    withRegistry(args, async (registry) => {
      if (args.positional.length > 1) {
        throw new ArgumentError(`unknown argument ${args.positional[1]}`);
      }
      const [prefix = ""] = args.positional;
      const withDeleted = args.has("deleted");
      const subjects = await registry.readAll(({ state }) => {
        const names = listSubjects(state, ALL_CONTEXTS + prefix, withDeleted ? "with" : "without");
        return names.map((name) =>
          state.listed(name).filter((each) => withDeleted || !each.isDeleted)
        );
      });
      if (args.has("json")) {
        for (const schema of subjects.flat()) printLine(asJson(schema));
        return ExitCode.OK;
      }
      const rows = subjects.map((versions) => {
        const { subject, version, id, type } = versions.at(-1)!;
        return [subject, type, versions.length, version, id];
      });
      table(["SUBJECT", "TYPE", "VERSIONS", "LATEST", "ID"], rows).forEach(printLine);
      return ExitCode.OK;
    }),
};

/** Throws `RegistryError`. */
function chosen(state: RegistryState, name: string, version: number): StoredSchema {
  const schema = state.version(name, version, true);
  if (schema !== null) return schema;
  if (state.has(name, true)) throw versionNotFound(version);
  const byId = /^\d+$/.test(name) ? state.byId(Number(name)) : null;
  if (byId !== null) return byId;
  throw /^\d+$/.test(name) ? schemaNotFound(name) : subjectNotFound(name);
}

export const schemaShow: Command = {
  name: "schema show",
  summary: "Writes the text of a schema.",
  usage: "schema show SUBJECT|ID [--version N] [OPTION]...",
  options: { ...CONNECT_OPTIONS, version: VERSION_OPTION, json: JSON_OPTION },
  run: (args) =>
    withRegistry(args, async (registry) => {
      const name = onlyArgument(args, "the subject or id");
      const version = versionFrom(args);
      const schema = await registry.readAll(({ state }) => chosen(state, name, version));
      if (args.has("json")) printLine(asJson(schema));
      else if (Deno.stdout.isTerminal()) printLine(schema.text.replaceAll("\r\n", "\n"));
      else print(`${schema.text}\n`); // A file must receive the exact schema.
      return ExitCode.OK;
    }),
};

function referenceFrom(text: string): Reference {
  const [name, place] = keyValue(text, "reference");
  const [, subject, version] = /^(.+):(\d+)$/.exec(place) ?? [];
  if (subject !== undefined) return { name, subject, version: Number(version) };
  throw new ArgumentError(`--reference: "${text}" is not of the form NAME=SUBJECT:VERSION`);
}

/** Throws `ArgumentError`. */
async function schemaFrom(args: Arguments): Promise<readonly [subject: string, SchemaRequest]> {
  const [subject, path, surplus] = args.positional;
  if (path === undefined) {
    throw new ArgumentError(`the ${subject === undefined ? "subject" : "file"} is missing`);
  }
  if (surplus !== undefined) throw new ArgumentError(`${surplus} is one argument too many`);
  const references = args.texts("reference").map(referenceFrom);
  const { type, text } = await readSchemaFile(args, path);
  return [subject, { type, text, references, metadata: null, ruleSet: null }];
}

export const schemaRegister: Command = {
  name: "schema register",
  summary: "Registers a schema as the next version of a subject.",
  usage: "schema register SUBJECT FILE [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    ...SCHEMA_OPTIONS,
    force: { summary: "Registers what is not compatible as well." },
  },
  run: async (args) => {
    const [subject, request] = await schemaFrom(args);
    return await withRegistry(args, async (registry) => {
      const { id, version } = await registry.change(({ state, parser }) => {
        const normalize = state.config(subject).normalize === true;
        const options = { normalize, force: args.has("force") };
        return new Registration(state, parser).register(subject, request, options);
      });
      printLine(`The schema is version ${version} of ${subject}, with id ${id}.`);
      return ExitCode.OK;
    });
  },
};

export const schemaCheck: Command = {
  name: "schema check",
  summary: "Says whether a schema may be the next version of a subject, and why not.",
  usage: "schema check SUBJECT FILE [OPTION]...",
  options: { ...CONNECT_OPTIONS, ...SCHEMA_OPTIONS },
  notes: "The exit code is 1 where it may not.",
  run: async (args) => {
    const [subject, request] = await schemaFrom(args);
    return await withRegistry(args, async (registry) => {
      const [level, reasons] = await registry.readAll(({ state, parser }) => {
        const { compatibilityLevel, normalize = false } = state.config(subject);
        const previous = state.listed(subject).filter(({ isDeleted }) => !isDeleted);
        return [
          compatibilityLevel,
          new Registration(state, parser).check(subject, request, previous, normalize),
        ];
      });
      if (reasons.length === 0) {
        printLine(`The schema may follow those of ${subject} (${level}).`);
        return ExitCode.OK;
      }
      printLine(`The schema may not follow those of ${subject} (${level}):`);
      for (const reason of reasons) printLine(reason);
      return ExitCode.FAILED;
    });
  },
};

export const schemaDelete: Command = {
  name: "schema delete",
  summary: "Deletes a subject of the schema registry, or one version of it.",
  usage: "schema delete SUBJECT [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    version: { value: "N", summary: "Deletes this version only." },
    permanent: { summary: "Deletes for good what was deleted before." },
  },
  notes: "What is deleted can still be read by its id, so that older records stay readable.",
  run: (args) =>
    withRegistry(args, async (registry) => {
      const subject = onlyArgument(args, "the subject");
      const version = args.integer("version", 1);
      const permanent = args.has("permanent");
      const deleted = await registry.change<number | number[]>(({ state }) =>
        version === undefined
          ? deleteSubject(state, subject, permanent)
          : deleteVersion(state, subject, version, permanent)
      );
      const what = Array.isArray(deleted)
        ? `${subject} (${deleted.length} versions)`
        : `Version ${deleted} of ${subject}`;
      printLine(`${what} is deleted${permanent ? " for good" : ""}.`);
      return ExitCode.OK;
    }),
};
