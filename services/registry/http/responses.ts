/** The response bodies for schemas and configs. Empty fields are omitted. */
import type { TaggedEntity } from "../schemas/parsed_schema.ts";
import type { Config } from "../core/settings.ts";
import type { RegisteredSchema, StoredSchema } from "../core/state.ts";

type Schema = RegisteredSchema & Partial<Pick<StoredSchema, "timestampMs" | "isDeleted">>;

export interface SchemaExtras {
  /** Replaces the stored text. */
  readonly text?: string;
  readonly tags?: readonly TaggedEntity[];
  readonly aliases?: readonly string[];
  readonly maxId?: number;
}

/** The fields are in the same order as in Confluent Schema Registry. */
export function schemaResponse(schema: Schema, { text, tags, aliases, maxId }: SchemaExtras = {}) {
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
    ...(tags !== undefined && tags.length > 0 && { schemaTags: tags.map(tagResponse) }),
    ...(aliases !== undefined && { aliases }),
    ...(maxId !== undefined && { maxId }),
    ...(schema.timestampMs !== undefined && { ts: schema.timestampMs }),
    ...(schema.isDeleted !== undefined && { deleted: schema.isDeleted }),
  };
}

/** The response to a registration, which starts with the ID. */
export function registrationResponse(schema: RegisteredSchema, text?: string) {
  const { subject: _, id, ...rest } = schemaResponse(schema, { text });
  return { id, ...rest };
}

function tagResponse({ path, kind, tags }: TaggedEntity) {
  return { schemaEntity: { entityPath: path, entityType: kind }, tags };
}

/** In PUT responses, the compatibility level is named `compatibility`. */
export function configUpdateResponse({ compatibilityLevel, ...rest }: Config) {
  return {
    ...rest,
    ...(compatibilityLevel !== undefined && { compatibility: compatibilityLevel }),
  };
}
