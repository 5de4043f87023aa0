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

/**
 * Returns an empty list if the schema is compatible. `previous` is ordered from oldest to newest.
 * Throws `ScanPendingError`.
 */
export function incompatibilitiesWith(
  schema: CanonicalSchema,
  previous: readonly StoredSchema[],
  config: Config,
  parser: SchemaParser,
): string[] {
  const level = config.compatibilityLevel ?? "BACKWARD";
  const reasons = config.validateFields ? reservedFields(schema, previous.at(-1)) : [];
  const group = config.compatibilityGroup;
  const valueOf = (metadata: Metadata | null) => group && metadata?.properties?.[group];
  const compared = group === undefined
    ? previous
    : previous.filter(({ metadata }) => valueOf(metadata) === valueOf(schema.metadata));
  if (level !== "NONE") {
    const earlier = level.endsWith("_TRANSITIVE") ? compared : compared.slice(-1);
    const { compatibilityPolicy: policy } = config;
    const found = parser.scans.findLast(earlier, schema.parsed, `${level} ${policy}`, (stored) => {
      const found = compare(schema, stored, level, policy, parser);
      return found.length > 0 ? found : null;
    });
    reasons.push(...found ?? []);
  }
  if (reasons.length === 0) return reasons;
  const validates = config.validateFields ?? false;
  return [...reasons, `{validateFields: '${validates}', compatibility: '${level}'}`];
}

function compare(
  { type, parsed }: CanonicalSchema,
  stored: StoredSchema,
  level: Level,
  policy: CompatibilityPolicy | undefined,
  parser: SchemaParser,
): string[] {
  if (stored.type !== type) return ["Incompatible because of different schema type"];
  const { backward, forward } = DIRECTIONS[level];
  const old = parser.scanned(stored);
  const reasons = [
    ...(forward ? describe(old, parsed, policy, "old", "new") : []),
    ...(backward ? describe(parsed, old, policy, "new", "old") : []),
  ];
  if (reasons.length === 0) return reasons;
  const { text, version } = stored;
  const excerpt = text.length <= OLD_SCHEMA_CHARACTERS_MAX
    ? `{oldSchema: '${text}'}`
    : `{oldSchema: <truncated> '${text.slice(0, OLD_SCHEMA_CHARACTERS_MAX)}...'}`;
  return [...reasons, `{oldSchemaVersion: ${version}}`, excerpt];
}

function describe(
  reader: ParsedSchema,
  writer: ParsedSchema,
  policy: CompatibilityPolicy | undefined,
  readerName: string,
  writerName: string,
): string[] {
  const text = ({ kind, message, detail }: Incompatibility) => {
    const named = message.replaceAll("%reader", readerName).replaceAll("%writer", writerName);
    const info = detail === undefined ? "" : `, additionalInfo:'${detail}'`;
    return `{errorType:'${kind}', description:'${named}'${info}}`;
  };
  return reader.incompatibilities(writer, policy ?? "STRICT").map(text);
}

function parseReservedNames(metadata: Metadata | null): string[] {
  const names = metadata?.properties?.[RESERVED]?.split(",") ?? [];
  return names.map((name) => name.trim()).filter((name) => name !== "");
}

function reservedFields(
  { parsed, metadata }: CanonicalSchema,
  previous: StoredSchema | undefined,
): string[] {
  const reserved = parseReservedNames(metadata);
  const removed = parseReservedNames(previous?.metadata ?? null).filter((name) =>
    !reserved.includes(name)
  );
  return [
    ...removed.map((name) =>
      "{errorType:'RESERVED_FIELD_REMOVED', description:'The new schema has reserved field " +
      `${name} removed from its metadata which is present in the old schema's metadata: keep ` +
      `it in ${RESERVED}'}`
    ),
    ...reserved.filter((name) => parsed.hasField?.(name)).map((name) =>
      "{errorType:'FIELD_CONFLICTS_WITH_RESERVED_FIELD', description:'The new schema has " +
      `field that conflicts with the reserved field ${name}.'}`
    ),
  ];
}
