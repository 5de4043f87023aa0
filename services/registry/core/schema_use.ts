/**
 * Checks that the schema of a record's key or value is registered under the subject that the
 * topic's subject name strategy selects. Like Confluent Server, it validates only the schema ID,
 * not the data.
 */
import type { MarkedPayload, SchemaMark } from "../../../client/schema_registry/wire_format.ts";
import type { SchemaUse, SchemaVerdict } from "../../host.ts";
import type { SchemaParser } from "./parsing.ts";
import { idsOfGuid, resolveAlias } from "./queries.ts";
import type { ContextId, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, prefixOf } from "./subjects.ts";

interface View {
  readonly state: RegistryState;
  readonly parser: SchemaParser;
}

/**
 * `marked` is null if the data has no schema ID. Throws `RegistryError` if a stored schema cannot
 * be parsed.
 */
export function validateSchemaUse(
  view: View,
  marked: MarkedPayload | null,
  use: SchemaUse,
): SchemaVerdict {
  let isCacheable = true;
  const reject = (reason: string, isRetriable = true): SchemaVerdict => ({
    isValid: false,
    isCacheable,
    message: `The ${use.isKey ? "key" : "value"} ${reason}`,
    isRetriable,
  });
  if (marked === null) {
    return reject(
      "does not start with a schema ID: use a Schema Registry serializer",
      false,
    );
  }
  const { mark } = marked;
  const identifier = "id" in mark ? `schema ID ${mark.id}` : `schema GUID ${mark.guid}`;
  let problem = `has ${identifier}, which is not registered`;
  for (const schema of findSchemas(view.state, mark)) {
    // A Protobuf schema can have several messages, each with a different record name.
    if (use.strategy !== "TopicNameStrategy" && schema.type === "PROTOBUF") isCacheable = false;
    const subject = subjectOf(view, schema, marked, use);
    if (subject === null) {
      problem =
        `has ${identifier}, but that schema has no record name, which ${use.strategy} requires`;
      continue;
    }
    if (view.state.byId(schema.id, resolveAlias(view.state, subject)) !== null) {
      return { isValid: true, isCacheable };
    }
    problem = `has ${identifier}, which is not registered under subject '${subject}'`;
  }
  return reject(problem);
}

/** Yields the schema with this ID or GUID from each context that has one. */
function* findSchemas(state: RegistryState, mark: SchemaMark): Generator<StoredSchema> {
  const candidates: readonly ContextId[] = "guid" in mark
    ? idsOfGuid(state, mark.guid)
    : [DEFAULT_CONTEXT, ...state.namedContexts].map((context) => ({ context, id: mark.id }));
  for (const { context, id } of candidates) {
    const schema = state.byId(id, prefixOf(context));
    if (schema !== null) yield schema;
  }
}

/**
 * Returns the subject under which the schema must be registered, or null if the schema has no
 * record name.
 */
function subjectOf(
  { parser }: View,
  schema: StoredSchema,
  { data }: MarkedPayload,
  { topic, isKey, strategy }: SchemaUse,
): string | null {
  const prefix = prefixOf(contextOf(schema.subject));
  if (strategy === "TopicNameStrategy") return `${prefix}${topic}-${isKey ? "key" : "value"}`;
  const name = parser.stored(schema).recordName(data);
  if (name === null) return null;
  return prefix + (strategy === "RecordNameStrategy" ? name : `${topic}-${name}`);
}
