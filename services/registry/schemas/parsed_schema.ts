/** The type-independent schema interface that the registry, the proxy and the console use. */
import type { JsonShape } from "./json_shape.ts";

export const SCHEMA_TYPES = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = typeof SCHEMA_TYPES[number];

/** A referenced schema. `name` is how the referencing schema refers to it. */
export interface ResolvedReference {
  readonly name: string;
  readonly text: string;
}

export interface SchemaSource {
  readonly text: string;
  /** All direct and transitive references, in dependency order. */
  readonly references: readonly ResolvedReference[];
  /**
   * Whether the schema is already registered. Skips the checks for new schemas, such as validating
   * defaults.
   */
  readonly isStored?: boolean;
}

/** A reason why one schema cannot read data written with another. */
export interface Incompatibility {
  /** Confluent Schema Registry's error type, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly kind: string;
  /** The location, such as `/fields/2/type`. */
  readonly path: string;
  /**
   * Describes the problem and how to fix it. The caller replaces the placeholders `%reader` and
   * `%writer` with "new" and "old".
   */
  readonly message: string;
  /** The affected name or type, if Confluent Schema Registry reports one (`additionalInfo`). */
  readonly detail?: string;
}

/** A record or field with tags (`confluent:tags`), identified by its dotted path. */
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
  /** Accept an unwrapped Avro union value if exactly one branch fits, and omitted fields that have defaults. */
  readonly plainValues?: boolean;
  /** The top-level members that hold the text of a table cell, which is read as the type of its Avro field. */
  readonly untypedColumns?: ReadonlySet<string>;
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

/**
 * The text that an earlier Takhin version or Confluent Schema Registry would have stored for a
 * schema.
 */
export interface EarlierText {
  readonly text: string;
  /** If false, the text may be broken: lookups find it, but registering the schema adds a corrected version. */
  readonly isEquivalent: boolean;
}

export interface ParsedSchema {
  readonly type: SchemaType;
  /** The text that determines schema identity. */
  readonly canonical: string;
  /**
   * Returns a text that is equal for schemas that differ only in whether types are referenced or
   * inlined. Absent if the schema type makes no such distinction.
   */
  resolved?(): string;
  /** Returns the normalized text (`normalize`). */
  normalized(): string;
  /** Absent if the canonical text of this type has never changed. */
  earlierTexts?(normalize: boolean): readonly EarlierText[];
  /**
   * Returns the text in a format such as `resolved` or `serialized`, or null if the format is not
   * supported.
   */
  formatted(format: string): string | null;
  /**
   * Returns the reasons why this schema cannot read data written with `writer`, or an empty list.
   */
  incompatibilities(writer: ParsedSchema, policy?: CompatibilityPolicy): readonly Incompatibility[];
  /**
   * Decodes a payload to JSON without losing numeric precision. A Protobuf payload starts with its
   * message indexes. Throws `SchemaDataError`.
   */
  toJson(payload: Uint8Array, options?: DecodeOptions): string;
  /** The shape of what `toJson` returned for this payload; absent if that is plain JSON. */
  jsonShape?(payload: Uint8Array): JsonShape | null;
  /** Encodes JSON as a payload. Throws `SchemaDataError` with the location of the invalid value. */
  fromJson(json: string, options?: EncodeOptions): Uint8Array;
  /**
   * Returns example JSON for `fromJson` with logical types, in which dates are `nowMs`. `message` is the full name
   * of a Protobuf message (default: the first). Throws `SchemaDataError`.
   */
  example(nowMs: number, message?: string): string;
  /** The full names of a Protobuf schema's messages, including nested ones but not map entries. */
  messageNames?(): readonly string[];
  /**
   * Returns the name that `RecordNameStrategy` uses for this payload: the full name of the record
   * or message, or the title of a JSON Schema. Returns null if the schema has no name.
   */
  recordName(payload: Uint8Array): string | null;
  /**
   * Throws `InvalidSchemaError` if the schema uses an undefined type. New schemas always get this
   * check.
   */
  checkTypes?(): void;
  /** Runs the checks that `validateFields` enables. Throws `InvalidSchemaError`. */
  checkFields?(): void;
  /** Whether the top-level record has this field (`confluent:reserved`). */
  hasField?(name: string): boolean;
  tagged?(): readonly TaggedEntity[];
  /** Returns the text with updated tags. Throws `InvalidSchemaError` if a path does not exist. */
  retagged?(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string;
}

/** Throws `InvalidSchemaError`. */
export type ParseSchema = (source: SchemaSource) => ParsedSchema;

/** The text is not a valid schema of its type. The message has the location and the reason. */
export class InvalidSchemaError extends Error {
  override name = "InvalidSchemaError";
}

/** The data does not match its schema. */
export class SchemaDataError extends Error {
  override name = "SchemaDataError";
}

/** The data fits several branches of a union. */
export class AmbiguousDataError extends SchemaDataError {}
