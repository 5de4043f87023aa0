/** What the registry, the proxy and the console know of a schema, whatever its type. */
import type { JsonShape } from "./json_shape.ts";

export const SCHEMA_TYPES = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = typeof SCHEMA_TYPES[number];

/** Another schema that this one uses, by the name it has there. */
export interface ResolvedReference {
  readonly name: string;
  readonly text: string;
}

export interface SchemaSource {
  readonly text: string;
  /** All that is referred to, directly or not; what is used comes before what uses it. */
  readonly references: readonly ResolvedReference[];
  /** It is in the registry already: what only new schemas are refused for, such as defaults of another type, passes. */
  readonly isStored?: boolean;
}

/** Why data of one schema cannot be read with another. */
export interface Incompatibility {
  /** The kind, as Confluent's registry names it: `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly kind: string;
  /** Where it is, such as `/fields/2/type`. */
  readonly path: string;
  /**
   * In words that say what to do about it. `%reader` and `%writer` stand for the two schemas: whoever shows
   * the message puts "new" and "old" there.
   */
  readonly message: string;
  /** The name or type that it is about, where Confluent's registry tells one (`additionalInfo`). */
  readonly detail?: string;
}

/** A record or field with tags (`confluent:tags`), by its dotted path. */
export interface TaggedEntity {
  readonly path: string;
  readonly kind: "sr_record" | "sr_field";
  readonly tags: readonly string[];
}

/** How strictly JSON Schemas are compared (`compatibilityPolicy`). */
export type CompatibilityPolicy = "STRICT" | "LENIENT" | "LOGICAL";

export interface DecodeOptions {
  /**
   * Render Avro decimals as exact JSON numbers, and dates, times and timestamps as ISO 8601 strings
   * (default: the underlying type, as in Avro's JSON encoding).
   */
  readonly logicalTypes?: boolean;
}

export interface EncodeOptions {
  /** Accept the readable forms of Avro logical types in addition to the underlying types. */
  readonly logicalTypes?: boolean;
  /** The full name of the Protobuf message (default: the first). Other schema types ignore it. */
  readonly message?: string;
  /** Add JSON Schema defaults for missing properties, as Confluent's REST proxy does (default: false). */
  readonly addDefaults?: boolean;
  /**
   * Accept Avro input that loses data, as Confluent's REST proxy does: unknown fields, duplicate keys, and
   * numbers outside the range of a float or double (default: false).
   */
  readonly lenient?: boolean;
}

/** A text under which an earlier version, or Confluent's registry, would have stored a schema. */
export interface EarlierText {
  readonly text: string;
  /** If false, the text may be broken: lookups find it, but registering the schema adds a corrected version. */
  readonly isEquivalent: boolean;
}

export interface ParsedSchema {
  readonly type: SchemaType;
  /** The text by which two schemas are the same one. */
  readonly canonical: string;
  /**
   * Equal for schemas that differ only in what they refer to and what they spell out; `canonical` where a type
   * has no such difference.
   */
  resolved?(): string;
  /** The text in its normal form (`normalize`). */
  normalized(): string;
  /** Absent if the canonical text of this type has never changed. */
  earlierTexts?(normalize: boolean): readonly EarlierText[];
  /** The text in a `format` that the type has, such as `resolved` or `serialized`; null for others. */
  formatted(format: string): string | null;
  /** Why this schema, as the reader's, cannot read what `writer` has written; empty where it can. */
  incompatibilities(writer: ParsedSchema, policy?: CompatibilityPolicy): readonly Incompatibility[];
  /**
   * Data as JSON text, with every number exact. For Protobuf the payload begins with its message indexes.
   * Throws `SchemaDataError`.
   */
  toJson(payload: Uint8Array, options?: DecodeOptions): string;
  /** The shape of what `toJson` returned for this payload; absent if that is plain JSON. */
  jsonShape?(payload: Uint8Array): JsonShape | null;
  /** The payload for such a text. Throws `SchemaDataError`, which names the place. */
  fromJson(json: string, options?: EncodeOptions): Uint8Array;
  /** The full names of a Protobuf schema's messages, including nested ones but not map entries. */
  messageNames?(): readonly string[];
  /**
   * By which `RecordNameStrategy` names the subject of such a payload: a record's or message's full name, or the
   * title of a JSON Schema. Null where there is none.
   */
  recordName(payload: Uint8Array): string | null;
  /** Whether there is all that is used. Throws `InvalidSchemaError`; new schemas are refused for that anyway. */
  checkTypes?(): void;
  /** What only subjects with `validateFields` refuse. Throws `InvalidSchemaError`. */
  checkFields?(): void;
  /** Whether the outermost record has this field (`confluent:reserved`). */
  hasField?(name: string): boolean;
  tagged?(): readonly TaggedEntity[];
  /** The text with other tags. Throws `InvalidSchemaError` for a path that is not there. */
  retagged?(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string;
}

/** Throws `InvalidSchemaError`. */
export type ParseSchema = (source: SchemaSource) => ParsedSchema;

/** The text is no schema of its type; the message says where and why. */
export class InvalidSchemaError extends Error {
  override name = "InvalidSchemaError";
}

/** Data does not fit its schema. */
export class SchemaDataError extends Error {
  override name = "SchemaDataError";
}
