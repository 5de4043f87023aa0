/** The response bodies for schemas and configs. Empty fields are omitted. */
import type { TaggedEntity } from "../schemas/parsed_schema.ts";
import type { Config } from "../core/settings.ts";
import type { RegisteredSchema, StoredSchema } from "../core/state.ts";

type Schema = RegisteredSchema & Partial<Pick<StoredSchema, "timestampMs" | "isDeleted">>;

export interface SchemaExtras {
  /** In place of the text that is stored. */
  readonly text?: string;
  readonly tags?: readonly TaggedEntity[];
  readonly aliases?: readonly string[];
  readonly maxId?: number;
}

/** In the order of Confluent's registry. */
export function schemaAnswer(schema: Schema, { text, tags, aliases, maxId }: SchemaExtras = {}) {
  const { subject, version, id, guid, type, references, metadata, ruleSet } = schema;
  return {
    subject,
    version,
    id,
    guid,
    schemaType: type,
    ...(references.length > 0 && { references }),
    ...(metadata !== null && { metadata }),
    ...(ruleSet !== null && { ruleSet }),
    schema: text ?? schema.text,
    ...(tags !== undefined && tags.length > 0 && { schemaTags: tags.map(tagAnswer) }),
    ...(aliases !== undefined && { aliases }),
    ...(maxId !== undefined && { maxId }),
    ...(schema.timestampMs !== undefined && { ts: schema.timestampMs }),
    ...(schema.isDeleted !== undefined && { deleted: schema.isDeleted }),
  };
}

/** What is told of a schema that was registered: the id first. */
export function registeredAnswer(schema: RegisteredSchema, text?: string) {
  const { subject: _, id, ...others } = schemaAnswer(schema, { text });
  return { id, ...others };
}

function tagAnswer({ path, kind, tags }: TaggedEntity) {
  return { schemaEntity: { entityPath: path, entityType: kind }, tags };
}

/** PUT calls the level `compatibility`. */
export function changedConfigAnswer({ compatibilityLevel, ...others }: Config) {
  return {
    ...others,
    ...(compatibilityLevel !== undefined && { compatibility: compatibilityLevel }),
  };
}
