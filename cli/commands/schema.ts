/** `schema list|show|register|check|compatibility|delete`. */
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { setConfig } from "../../services/registry/core/configuring.ts";
import { deleteSubject, deleteVersion } from "../../services/registry/core/deleting.ts";
import {
  schemaNotFound,
  subjectNotFound,
  versionNotFound,
} from "../../services/registry/core/errors.ts";
import type { Reference } from "../../services/registry/core/guid.ts";
import { listSubjects } from "../../services/registry/core/queries.ts";
import { Registration, type SchemaRequest } from "../../services/registry/core/registering.ts";
import { LEVELS } from "../../services/registry/core/settings.ts";
import type { RegistryState, StoredSchema } from "../../services/registry/core/state.ts";
import { ALL_CONTEXTS } from "../../services/registry/core/subjects.ts";
import { type Command, ExitCode, JSON_OPTION, keyValue, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { print, printError, printLine } from "../format/output.ts";
import { printResult } from "../format/result.ts";
import { readSchemaFile, SCHEMA_FILE_OPTIONS } from "../format/schema_file.ts";
import { withRegistry } from "../connection/schema_registry.ts";
import { table } from "../format/table.ts";
import { DRY_RUN_OPTION, reportDryRun } from "../dry_run.ts";

const LATEST = -1;

const DELETED_OPTION = { summary: "Include soft-deleted subjects and versions" } as const;
const VERSION_OPTION = { value: "N", summary: "Version to show (default: latest)" } as const;
const SCHEMA_OPTIONS = {
  ...SCHEMA_FILE_OPTIONS,
  reference: {
    value: "NAME=SUBJECT:VERSION",
    letter: "r",
    repeated: true,
    summary: "Schema that this one references",
  },
  json: JSON_OPTION,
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
  summary: "List the subjects in the schema registry",
  usage: "schema list [PREFIX] [OPTION]...",
  options: { ...CONNECT_OPTIONS, deleted: DELETED_OPTION, json: JSON_OPTION },
  run: (args) =>
    withRegistry(args, async (registry) => {
      if (args.positional.length > 1) {
        throw new ArgumentError(`unexpected argument ${args.positional[1]}`);
      }
      const [prefix = ""] = args.positional;
      const withDeleted = args.has("deleted");
      const subjects = await registry.readLatest(({ state }) => {
        const names = listSubjects(state, ALL_CONTEXTS + prefix, withDeleted ? "with" : "without");
        return names.map((name) =>
          state.sortedVersions(name).filter((each) => withDeleted || !each.isDeleted)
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

/** Finds a schema by subject and version, or by ID. Throws `RegistryError`. */
function findSchema(state: RegistryState, name: string, version: number): StoredSchema {
  const schema = state.version(name, version, true);
  if (schema !== null) return schema;
  if (state.has(name, true)) throw versionNotFound(version);
  const byId = /^\d+$/.test(name) ? state.byId(Number(name)) : null;
  if (byId !== null && version !== LATEST) {
    printError(`Warning: --version has no effect, because ${name} is a schema ID.`);
  }
  if (byId !== null) return byId;
  throw /^\d+$/.test(name) ? schemaNotFound(name) : subjectNotFound(name);
}

export const schemaShow: Command = {
  name: "schema show",
  summary: "Print a schema",
  usage: "schema show SUBJECT|ID [--version N] [OPTION]...",
  options: { ...CONNECT_OPTIONS, version: VERSION_OPTION, json: JSON_OPTION },
  run: (args) =>
    withRegistry(args, async (registry) => {
      const name = onlyArgument(args, "subject or schema ID");
      const version = versionFrom(args);
      const schema = await registry.readLatest(({ state }) => findSchema(state, name, version));
      if (args.has("json")) printLine(asJson(schema));
      else if (Deno.stdout.isTerminal()) printLine(schema.text.replaceAll("\r\n", "\n"));
      else print(`${schema.text}\n`); // A file must receive the exact schema.
      return ExitCode.OK;
    }),
};

function referenceFrom(text: string): Reference {
  const [name, target] = keyValue(text, "reference");
  const [, subject, version] = /^(.+):(\d+)$/.exec(target) ?? [];
  if (subject !== undefined) return { name, subject, version: Number(version) };
  throw new ArgumentError(`--reference: "${text}" is not of the form NAME=SUBJECT:VERSION`);
}

/** Throws `ArgumentError`. */
async function schemaFrom(args: Arguments): Promise<readonly [subject: string, SchemaRequest]> {
  const [subject, path, surplus] = args.positional;
  if (path === undefined) {
    throw new ArgumentError(`missing argument: ${subject === undefined ? "subject" : "file"}`);
  }
  if (surplus !== undefined) throw new ArgumentError(`unexpected argument ${surplus}`);
  const references = args.texts("reference").map(referenceFrom);
  const { type, text } = await readSchemaFile(args, path);
  return [subject, { type, text, references, metadata: null, ruleSet: null }];
}

export const schemaRegister: Command = {
  name: "schema register",
  summary: "Register a schema as the next version of a subject",
  usage: "schema register SUBJECT FILE [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    ...SCHEMA_OPTIONS,
    force: { summary: "Skip the compatibility check" },
  },
  run: async (args) => {
    const [subject, request] = await schemaFrom(args);
    return await withRegistry(args, async (registry) => {
      const { id, version } = await registry.change(({ state, parser }) => {
        const normalize = state.config(subject).normalize === true;
        const options = { normalize, force: args.has("force") };
        return new Registration(state, parser).register(subject, request, options);
      });
      printResult(
        args,
        { subject, version, id },
        `Registered version ${version} of ${subject} with schema ID ${id}.`,
      );
      return ExitCode.OK;
    });
  },
};

export const schemaCheck: Command = {
  name: "schema check",
  summary: "Check whether a schema is compatible with a subject",
  usage: "schema check SUBJECT FILE [OPTION]...",
  options: { ...CONNECT_OPTIONS, ...SCHEMA_OPTIONS },
  notes: "If the schema is incompatible, the command prints the reasons and exits with code 1.",
  run: async (args) => {
    const [subject, request] = await schemaFrom(args);
    return await withRegistry(args, async (registry) => {
      const [level, reasons] = await registry.readLatest(({ state, parser }) => {
        const { compatibilityLevel, normalize = false } = state.config(subject);
        const previous = state.sortedVersions(subject).filter(({ isDeleted }) => !isDeleted);
        return [
          compatibilityLevel,
          new Registration(state, parser).check(subject, request, previous, normalize),
        ];
      });
      const isCompatible = reasons.length === 0;
      const text = isCompatible
        ? `The schema is compatible with ${subject} (${level}).`
        : [`The schema is incompatible with ${subject} (${level}):`, ...reasons].join("\n");
      printResult(args, { subject, compatibility: level, isCompatible, reasons }, text);
      return isCompatible ? ExitCode.OK : ExitCode.FAILED;
    });
  },
};

export const schemaCompatibility: Command = {
  name: "schema compatibility",
  summary: "Set the compatibility level of a subject",
  usage: "schema compatibility SUBJECT LEVEL [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes: "LEVEL is NONE, or BACKWARD, FORWARD or FULL with an optional _TRANSITIVE.",
  run: async (args) => {
    const [subject, level, surplus] = args.positional;
    if (level === undefined) {
      throw new ArgumentError(`missing argument: ${subject === undefined ? "subject" : "level"}`);
    }
    if (surplus !== undefined) throw new ArgumentError(`unexpected argument ${surplus}`);
    const compatibility = LEVELS.find((each) => each === level.toUpperCase());
    if (compatibility === undefined) {
      throw new ArgumentError(`invalid level "${level}"; use one of ${LEVELS.join(", ")}`);
    }
    return await withRegistry(args, async (registry) => {
      await registry.change(({ state }) => {
        if (!state.has(subject, true)) throw subjectNotFound(subject);
        return setConfig(state, subject, { compatibilityLevel: compatibility });
      });
      const text = `Set the compatibility of ${subject} to ${compatibility}.`;
      printResult(args, { subject, compatibility }, text);
      return ExitCode.OK;
    });
  },
};

function previewDeletion(
  args: Arguments,
  subject: string,
  schemas: readonly StoredSchema[],
): number {
  const permanent = args.has("permanent");
  const versions = schemas.map(({ version, id }) => ({ version, id }));
  const verb = permanent ? "permanently delete" : "soft-delete";
  return reportDryRun(
    args,
    { subject, deletedVersions: [], versions, permanent },
    `Would ${verb} ${pluralize(versions.length, "version")} of ${subject}.`,
    ...table(["VERSION", "ID"], versions.map(({ version, id }) => [version, id])),
    permanent
      ? "Records with these IDs could no longer be decoded, unless another subject has the same ID."
      : "Existing records would remain readable.",
  );
}

export const schemaDelete: Command = {
  name: "schema delete",
  summary: "Delete a subject or one of its versions",
  usage: "schema delete SUBJECT [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    version: { value: "N", summary: "Version to delete (default: all)" },
    permanent: { summary: "Permanently delete a soft-deleted subject or version" },
    "dry-run": DRY_RUN_OPTION,
    json: JSON_OPTION,
  },
  notes: "A soft-deleted schema can still be fetched by ID, so existing records remain readable.",
  run: (args) =>
    withRegistry(args, async (registry) => {
      const subject = onlyArgument(args, "subject");
      const version = args.integer("version", 1);
      const permanent = args.has("permanent");
      const decide = ({ state }: { readonly state: RegistryState }) =>
        version === undefined
          ? deleteSubject(state, subject, permanent)
          : deleteVersion(state, subject, version, permanent);
      if (args.has("dry-run")) {
        const schemas = await registry.readLatest(({ state }) =>
          [decide({ state }).response].flat().map((each) => state.version(subject, each, true)!)
        );
        return previewDeletion(args, subject, schemas);
      }
      const deleted = await registry.change<number | number[]>(decide);
      const description = Array.isArray(deleted)
        ? `subject ${subject} (${pluralize(deleted.length, "version")})`
        : `version ${deleted} of ${subject}`;
      printResult(
        args,
        { subject, deletedVersions: [deleted].flat(), permanent },
        `${permanent ? "Permanently deleted" : "Deleted"} ${description}.`,
      );
      return ExitCode.OK;
    }),
};
