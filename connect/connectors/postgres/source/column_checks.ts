/** Finds the columns whose keys or values would not reach a consumer as they are in the table. */
import type { RawConfig } from "../../../config/config_def.ts";
import type { TaskProblem } from "../../../data/task_problem.ts";
import { quoteIdentifier } from "../sql.ts";
import { matchesAny, qualifiedName, type SourceConfig } from "./config/source_config.ts";
import type { CatalogTable } from "./database/catalog.ts";
import type { ServerInfo } from "./database/database.ts";
import {
  GENERATED_COLUMNS_SINCE_VERSION,
  type PublishedPart,
  withPublishedColumns,
} from "./database/publication.ts";
import type { FormatWarning, TableFormat } from "./events/table_format.ts";
import { COLUMN_OMITTED } from "./tables/table_ledger.ts";
import { includedColumns } from "./tables/table_shape.ts";

const NAMED_COLUMNS_MAX = 50;
const REPLACE_KEY = "replace.null.with.default";

/** These transforms replace the nulls among the top-level fields, unless `REPLACE_KEY` is false. */
const FIELD_TRANSFORM =
  /\b(?:Cast|(?:Extract|Insert|Mask|Replace)Field|HeaderFrom|SetSchemaMetadata|TimestampConverter)\$/;

type Part = "key" | "value";

/** A stage that replaces nulls: the config key that names its class, and the fix. */
interface Replacer {
  readonly key: string;
  readonly fix: string;
}

function unlessSet(raw: RawConfig, key: string, setting: string, safe: string): Replacer[] {
  const isSafe = raw[setting]?.trim().toLowerCase() === safe;
  return isSafe ? [] : [{ key, fix: `To keep NULL, set ${setting}=${safe}.` }];
}

function converterReplacers(raw: RawConfig, part: Part): Replacer[] {
  const key = `${part}.converter`;
  const name = raw[key]?.trim() || "Json";
  if (/\bJson(?:Converter)?$/.test(name)) {
    return unlessSet(raw, key, `${key}.${REPLACE_KEY}`, "false");
  }
  if (!/\bAvro(?:Converter)?$/.test(name)) return [];
  return unlessSet(raw, key, `${key}.ignore.default.for.nullables`, "true");
}

function transformReplacers(raw: RawConfig, part: Part): Replacer[] {
  // In an envelope, the columns are nested, and only Flatten reaches them.
  let isRow = part === "key";
  return (raw.transforms ?? "").split(",").flatMap((alias) => {
    const prefix = `transforms.${alias.trim()}`;
    const key = `${prefix}.type`;
    const type = raw[key]?.trim() ?? "";
    const unwraps = part === "value" && type.endsWith("ExtractNewRecordState");
    if (!unwraps && !type.toLowerCase().endsWith(`$${part}`)) return [];
    if (type.includes("Flatten$")) {
      return [{
        key,
        fix: "Flatten cannot keep NULL, so remove it or drop the columns' defaults.",
      }];
    }
    const replaces = unwraps || (isRow && FIELD_TRANSFORM.test(type));
    isRow ||= unwraps || type.includes("ExtractField$");
    return replaces ? unlessSet(raw, key, `${prefix}.${REPLACE_KEY}`, "false") : [];
  });
}

/** Names the nullable columns with a default, once for each converter or transform that would use it. */
export function nullWarnings(raw: RawConfig, tables: readonly TableFormat[]): FormatWarning[] {
  return (["key", "value"] as const).flatMap((part) => {
    const names = tables.flatMap((table) =>
      table[`${part}Columns`]
        .filter(({ absent, field }) => absent === null && field.schema.defaultValue !== undefined)
        .map(({ definition }) => `${table.qualifiedName}.${definition.name}`)
    );
    if (names.length === 0) return [];
    const omitted = names.length - NAMED_COLUMNS_MAX;
    const columns = names.slice(0, NAMED_COLUMNS_MAX).join(", ") +
      (omitted > 0 ? ` and ${omitted} more columns` : "");
    const replacers = [...transformReplacers(raw, part), ...converterReplacers(raw, part)];
    return replacers.map(({ key, fix }) => ({
      key,
      message: `NULL will be replaced by a default value in ${columns}. ${fix}`,
    }));
  });
}

/** A snapshot has these values, so a copy loses them with each update, unless its sink computes them. */
export function generatedColumnProblems(
  { config, server }: { readonly config: SourceConfig; readonly server: ServerInfo },
  table: CatalogTable,
  part: PublishedPart | undefined,
): TaskProblem[] {
  if (config["generated.column.headers"]) return [];
  const canPublish = server.version >= GENERATED_COLUMNS_SINCE_VERSION;
  const publish = `Run \`ALTER PUBLICATION ${quoteIdentifier(config["publication.name"])} ` +
    "SET (publish_generated_columns = stored)`. Otherwise, omit";
  const list = config["column.include.list"].length > 0
    ? "from column.include.list"
    : "with column.exclude.list";
  return includedColumns(config, withPublishedColumns(table, part))
    .filter(({ name, isGenerated }) => isGenerated && !(canPublish && part?.columns.includes(name)))
    .map(({ name, isVirtual }) => ({
      code: COLUMN_OMITTED,
      table: qualifiedName(table),
      cause: `Only snapshots have the generated column ${name}, so each change loses its value.`,
      remedy: `${canPublish && !isVirtual ? publish : "Omit"} it ${list}. ` +
        "If the sink computes it, as the PostgreSQL sink can, set generated.column.headers=true.",
    }));
}

/** Two rows can share a deferrable key within a transaction, and their events then overwrite each other. */
export function deferrableKeyProblem(
  config: SourceConfig,
  table: CatalogTable,
): TaskProblem | null {
  const { deferrableKey: constraint, keyColumns, columns } = table;
  if (constraint === null) return null;
  const name = qualifiedName(table);
  const configured = columns.map((column) => column.name)
    .filter((column) => matchesAny(config["message.key.columns"], `${name}.${column}`));
  if (configured.some((column) => !keyColumns.includes(column))) return null;
  const quoted = quoteIdentifier(constraint.name);
  const definition = constraint.definition.replace(/ DEFERRABLE(?: INITIALLY DEFERRED)?$/, "");
  return {
    code: "deferrable_key",
    table: name,
    cause: `The key constraint ${constraint.name} is deferrable, so an update that shifts or ` +
      "swaps keys loses rows in a copy",
    remedy: `Run \`ALTER TABLE ${quoteIdentifier(table.schema, table.name)} DROP CONSTRAINT ` +
      `${quoted}, ADD CONSTRAINT ${quoted} ${definition}\``,
  };
}
