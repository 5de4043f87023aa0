/**
 * Whether a record's key or value may have the schema that it names: one that is registered for the subject to which
 * its topic's strategy leads. As in Confluent Server, only the id is looked at, not the data.
 */
import type { SubjectNameStrategy } from "../../host.ts";
import type { MarkedPayload, SchemaMark } from "../schemas/payload.ts";
import type { SchemaParser } from "./parsing.ts";
import { idsOfGuid, withoutAlias } from "./queries.ts";
import type { ContextId, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, prefixOf } from "./subjects.ts";

export interface SchemaUse {
  readonly topic: string;
  readonly isKey: boolean;
  readonly strategy: SubjectNameStrategy;
}

interface View {
  readonly state: RegistryState;
  readonly parser: SchemaParser;
}

export type SchemaVerdict =
  & {
    /** False where it depends on the message of Protobuf with which the data begins, too. */
    readonly isAlways: boolean;
  }
  & (
    | { readonly isGood: true }
    /** `mayPass`: a schema that is registered meanwhile may change that. */
    | { readonly isGood: false; readonly message: string; readonly mayPass: boolean }
  );

/** `marked` is null for what names no schema. Throws `RegistryError` for a stored schema that cannot be parsed. */
export function judgeSchema(
  view: View,
  marked: MarkedPayload | null,
  use: SchemaUse,
): SchemaVerdict {
  let isAlways = true;
  const refuse = (why: string, mayPass = true): SchemaVerdict => ({
    isGood: false,
    isAlways,
    message: `The ${use.isKey ? "key" : "value"} ${why}`,
    mayPass,
  });
  if (marked === null) {
    return refuse(
      "does not begin with the id of a schema: use a serializer of the registry",
      false,
    );
  }
  const { mark } = marked;
  const named = "id" in mark ? `schema id ${mark.id}` : `schema GUID ${mark.guid}`;
  let problem = `has the ${named}, which is not registered`;
  for (const schema of schemasOf(view.state, mark)) {
    // One schema of Protobuf has several messages, each with its name.
    if (use.strategy !== "TopicNameStrategy" && schema.type === "PROTOBUF") isAlways = false;
    const subject = subjectOf(view, schema, marked, use);
    if (subject === null) {
      problem = `has the ${named}, and that schema has no name, as ${use.strategy} needs it`;
      continue;
    }
    if (view.state.byId(schema.id, withoutAlias(view.state, subject)) !== null) {
      return { isGood: true, isAlways };
    }
    problem = `has the ${named}, which is not registered for the subject '${subject}'`;
  }
  return refuse(problem);
}

/** What a mark stands for, in each context where there is such a schema. */
function* schemasOf(state: RegistryState, mark: SchemaMark): Generator<StoredSchema> {
  const places: readonly ContextId[] = "guid" in mark
    ? idsOfGuid(state, mark.guid)
    : [DEFAULT_CONTEXT, ...state.namedContexts].map((context) => ({ context, id: mark.id }));
  for (const { context, id } of places) {
    const schema = state.byId(id, prefixOf(context));
    if (schema !== null) yield schema;
  }
}

/** To which subject the schema has to belong; null where it has no name. */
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
