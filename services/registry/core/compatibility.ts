/** Checks a schema for compatibility with the earlier versions of its subject. */
import type {
  CompatibilityPolicy,
  Incompatibility,
  ParsedSchema,
} from "../schemas/parsed_schema.ts";
import type { Metadata } from "./metadata.ts";
import type { CanonicalSchema, SchemaParser } from "./parsing.ts";
import type { Config, Level } from "./settings.ts";
import type { StoredSchema } from "./state.ts";

/** The metadata property that lists reserved field names, comma-separated. */
const RESERVED = "confluent:reserved";

/** The maximum number of characters of an old schema that a message includes. */
const OLD_SCHEMA_CHARACTERS_MAX = 10 * 1024;

const DIRECTIONS: Readonly<Record<Level, { readonly backward?: true; readonly forward?: true }>> = {
  NONE: {},
  BACKWARD: { backward: true },
  BACKWARD_TRANSITIVE: { backward: true },
  FORWARD: { forward: true },
  FORWARD_TRANSITIVE: { forward: true },
  FULL: { backward: true, forward: true },
  FULL_TRANSITIVE: { backward: true, forward: true },
};

export interface Finding extends Incompatibility {
  /** The schema that cannot read the other's data. `message` names both as "new" and "old". */
  readonly reader: "new" | "old";
}

export interface Conflicts {
  readonly level: Level;
  readonly reserved: readonly Finding[];
  /** The newest version that conflicts. `findings` is null if its schema type differs. */
  readonly version: { readonly stored: StoredSchema; readonly findings: Finding[] | null } | null;
}

/** `previous` is ordered from oldest to newest. Throws `ScanPendingError`. */
export function conflictsWith(
  schema: CanonicalSchema,
  previous: readonly StoredSchema[],
  config: Config,
  parser: SchemaParser,
): Conflicts {
  const level = config.compatibilityLevel ?? "BACKWARD";
  const reserved = config.validateFields ? reservedFields(schema, previous.at(-1)) : [];
  if (level === "NONE") return { level, reserved, version: null };
  const group = config.compatibilityGroup;
  const valueOf = (metadata: Metadata | null) => group && metadata?.properties?.[group];
  const compared = group === undefined
    ? previous
    : previous.filter(({ metadata }) => valueOf(metadata) === valueOf(schema.metadata));
  const earlier = level.endsWith("_TRANSITIVE") ? compared : compared.slice(-1);
  const { compatibilityPolicy: policy } = config;
  const version = parser.scans.findLast(earlier, schema.parsed, `${level} ${policy}`, (stored) => {
    const findings = compare(schema, stored, level, policy, parser);
    return findings?.length === 0 ? null : { stored, findings };
  });
  return { level, reserved, version };
}

/** Like `conflictsWith`, in the format of Confluent Schema Registry. Empty if the schema is compatible. */
export function incompatibilitiesWith(
  schema: CanonicalSchema,
  previous: readonly StoredSchema[],
  config: Config,
  parser: SchemaParser,
): string[] {
  const { level, reserved, version } = conflictsWith(schema, previous, config, parser);
  const reasons = [
    ...reserved.map(formatFinding),
    ...version === null ? [] : formatVersion(version),
  ];
  if (reasons.length === 0) return reasons;
  const validates = config.validateFields ?? false;
  return [...reasons, `{validateFields: '${validates}', compatibility: '${level}'}`];
}

function formatFinding({ kind, message, detail }: Finding): string {
  const info = detail === undefined ? "" : `, additionalInfo:'${detail}'`;
  return `{errorType:'${kind}', description:'${message}'${info}}`;
}

function formatVersion({ stored, findings }: NonNullable<Conflicts["version"]>): string[] {
  if (findings === null) return ["Incompatible because of different schema type"];
  const { text, version } = stored;
  const excerpt = text.length <= OLD_SCHEMA_CHARACTERS_MAX
    ? `{oldSchema: '${text}'}`
    : `{oldSchema: <truncated> '${text.slice(0, OLD_SCHEMA_CHARACTERS_MAX)}...'}`;
  return [...findings.map(formatFinding), `{oldSchemaVersion: ${version}}`, excerpt];
}

function compare(
  { type, parsed }: CanonicalSchema,
  stored: StoredSchema,
  level: Level,
  policy: CompatibilityPolicy | undefined,
  parser: SchemaParser,
): Finding[] | null {
  if (stored.type !== type) return null;
  const { backward, forward } = DIRECTIONS[level];
  const old = parser.scanned(stored);
  return [
    ...(forward ? findingsOf(old, parsed, policy, "old") : []),
    ...(backward ? findingsOf(parsed, old, policy, "new") : []),
  ];
}

function findingsOf(
  reader: ParsedSchema,
  writer: ParsedSchema,
  policy: CompatibilityPolicy | undefined,
  readerName: Finding["reader"],
): Finding[] {
  const writerName = readerName === "new" ? "old" : "new";
  return reader.incompatibilities(writer, policy ?? "STRICT").map((found) => ({
    ...found,
    reader: readerName,
    message: found.message.replaceAll("%reader", readerName).replaceAll("%writer", writerName),
  }));
}

function parseReservedNames(metadata: Metadata | null): string[] {
  const names = metadata?.properties?.[RESERVED]?.split(",") ?? [];
  return names.map((name) => name.trim()).filter((name) => name !== "");
}

function reservedFields(
  { parsed, metadata }: CanonicalSchema,
  previous: StoredSchema | undefined,
): Finding[] {
  const reserved = parseReservedNames(metadata);
  const removed = parseReservedNames(previous?.metadata ?? null).filter((name) =>
    !reserved.includes(name)
  );
  const finding = (kind: string, path: string, message: string): Finding => ({
    kind,
    path,
    message,
    reader: "new",
  });
  return [
    ...removed.map((name) =>
      finding(
        "RESERVED_FIELD_REMOVED",
        name,
        `The new schema has reserved field ${name} removed from its metadata which is present ` +
          `in the old schema's metadata: keep it in ${RESERVED}`,
      )
    ),
    ...reserved.filter((name) => parsed.hasField?.(name)).map((name) =>
      finding(
        "FIELD_CONFLICTS_WITH_RESERVED_FIELD",
        name,
        `The new schema has field that conflicts with the reserved field ${name}.`,
      )
    ),
  ];
}
