/** Maps a Connect schema to the Avro schema that Confluent's converter registers for it. */
import { isValidDefault } from "../../../lib/avro/defaults.ts";
import {
  type AvroType,
  branchesOf,
  type Field,
  isNamed,
  type RecordType,
  simpleName,
  splitName,
  unionOf,
} from "../../../lib/avro/types.ts";
import type { JsonNode } from "../../../lib/text/json_tree.ts";
import { isDecimalSchema, scaleOf } from "../../data/check_value.ts";
import { DataError } from "../../data/errors.ts";
import { LogicalType, type MapSchema, type Schema, type StructSchema } from "../../data/schema.ts";
import { Struct } from "../../data/value.ts";
import { defaultToJson, integerNode, isAvroMap } from "./avro_defaults.ts";
import {
  checkName,
  DEFAULT_PRECISION,
  isUnionStruct,
  Parameter,
  scrubbedFullName,
  scrubbedName,
  TypeName,
} from "./avro_names.ts";
import type { AvroOptions } from "./avro_options.ts";

const KINDS = {
  int8: "int",
  int16: "int",
  int32: "int",
  int64: "long",
  float32: "float",
  float64: "double",
  boolean: "boolean",
  string: "string",
  bytes: "bytes",
} as const;

const LOGICAL_TYPES = new Map<string | undefined, string>([
  [LogicalType.decimal, "decimal"],
  [LogicalType.date, "date"],
  [LogicalType.time, "time-millis"],
  [LogicalType.timestamp, "timestamp-millis"],
]);

const NULL: AvroType = { kind: "null", attributes: new Map() };

const named = (name: string, doc: string | null = null) => ({
  ...splitName(name, null),
  doc,
  aliases: [],
});

function integerParameter(schema: Schema, name: string): number | null {
  const text = schema.parameters?.get(name);
  if (text === undefined) return null;
  if (/^\d{1,7}$/.test(text)) return Number(text);
  throw new DataError(`the schema parameter ${name} must be a positive integer`);
}

function parametersOf({ parameters }: Schema): Map<string, JsonNode> {
  return new Map([...parameters ?? []].filter(([name]) => name !== Parameter.isFieldDefault));
}

/** Equal schemas have equal fingerprints. */
function fingerprintOf(schema: Schema): string {
  return JSON.stringify(schema, (_, value) => {
    if (typeof value === "bigint") return String(value);
    if (value instanceof Struct) return value.values;
    if (value instanceof Map) return [...value];
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.entries(value).filter(([, member]) => member !== undefined).sort(([a], [b]) =>
      a < b ? -1 : 1
    );
  });
}

class Mapper {
  /** Structs without a name share a generated name if they are equal. */
  private readonly unnamed = new Map<string, AvroType>();
  private unnamedCount = 0;
  private readonly fieldTypeNames = new Set<string>();

  constructor(private readonly options: AvroOptions) {}

  type(schema: Schema): AvroType {
    if (schema.type === "struct" && isUnionStruct(schema)) {
      // A union can have only one string, so its enums cannot all become strings.
      const keepsEnum = schema.fields.filter((field) => field.schema.type === "string").length > 1;
      const members = schema.fields.flatMap((field) =>
        branchesOf(this.required(field.schema, keepsEnum))
      );
      return unionOf(schema.optional ? [NULL, ...members] : members);
    }
    const type = this.required(schema);
    if (!schema.optional) return type;
    const isNullFirst = schema.defaultValue === undefined || schema.type === "struct";
    return unionOf(isNullFirst ? [NULL, type] : [type, NULL]);
  }

  private required(schema: Schema, keepsEnum = false): AvroType {
    if (isUnionStruct(schema)) return this.type({ ...schema, optional: false });
    if (schema.type !== "struct" || schema.name !== undefined) {
      return this.annotated(schema, keepsEnum);
    }
    const fingerprint = fingerprintOf({ ...schema, optional: false });
    const type = this.unnamed.get(fingerprint) ?? this.annotated(schema);
    this.unnamed.set(fingerprint, type);
    return type;
  }

  private annotated(schema: Schema, keepsEnum = false): AvroType {
    const type = this.bare(schema, keepsEnum);
    const { attributes } = type;
    if (isDecimalSchema(schema)) {
      const precision = integerParameter(schema, Parameter.precision) ?? DEFAULT_PRECISION;
      attributes.set("scale", integerNode(scaleOf(schema))).set(
        "precision",
        integerNode(precision),
      );
    }
    if (this.options["connect.meta.data"]) this.addMetadata(schema, attributes);
    const logicalType = LOGICAL_TYPES.get(schema.name);
    if (logicalType !== undefined) attributes.set("logicalType", logicalType);
    for (const [name, value] of schema.parameters ?? []) {
      if (name.startsWith("avro")) attributes.set(name, value);
    }
    return type;
  }

  private addMetadata(schema: Schema, attributes: Map<string, JsonNode>): void {
    const { type, doc, version, defaultValue, name } = schema;
    const parameters = parametersOf(schema);
    if (doc !== undefined) attributes.set("connect.doc", doc);
    if (version !== undefined) attributes.set("connect.version", integerNode(version));
    if (parameters.size > 0) attributes.set("connect.parameters", parameters);
    if (defaultValue !== undefined && !schema.parameters?.has(Parameter.isFieldDefault)) {
      const node = defaultToJson(schema, defaultValue, this.options);
      attributes.set("connect.default", node);
    }
    if (name !== undefined) attributes.set("connect.name", name);
    if (type === "int8" || type === "int16") attributes.set("connect.type", type);
  }

  private bare(schema: Schema, keepsEnum: boolean): AvroType {
    const attributes = new Map<string, JsonNode>();
    if (schema.type === "array") {
      return { kind: "array", items: this.type(schema.items), attributes };
    }
    if (schema.type === "struct") return this.record(schema);
    if (schema.type === "map") {
      return isAvroMap(schema, this.options)
        ? { kind: "map", values: this.type(schema.values), attributes }
        : { kind: "array", items: this.mapEntry(schema), attributes };
    }
    const size = schema.type === "bytes" ? integerParameter(schema, Parameter.fixedSize) : null;
    if (size !== null && schema.name !== undefined) {
      return { kind: "fixed", ...named(this.nameOf(schema)), size, attributes };
    }
    const isEnum = schema.type === "string" && schema.parameters?.has(Parameter.enum) &&
      (keepsEnum || this.options["enhanced.avro.schema.support"]);
    return isEnum ? this.enum(schema) : { kind: KINDS[schema.type], attributes };
  }

  private nameOf({ name }: Schema): string {
    if (name === undefined) {
      return ++this.unnamedCount === 1 ? TypeName.unnamed : TypeName.unnamed + this.unnamedCount;
    }
    const scrubbed = scrubbedFullName(name, this.options);
    checkName(simpleName(scrubbed), name);
    return scrubbed;
  }

  private enum(schema: Schema): AvroType {
    const parameters = schema.parameters!;
    const name = simpleName(this.nameOf(schema));
    return {
      kind: "enum",
      ...named(parameters.get(Parameter.enum)!, parameters.get(Parameter.enumDocPrefix + name)),
      symbols: [...parameters.keys()].filter((key) => key.startsWith(Parameter.symbolPrefix))
        .map((key) => key.slice(Parameter.symbolPrefix.length)),
      default: parameters.get(Parameter.enumDefaultPrefix + name) ?? null,
      attributes: new Map(),
    };
  }

  private mapEntry(schema: MapSchema): RecordType {
    const hasName = schema.name !== undefined;
    return {
      kind: "record",
      ...named(hasName ? this.nameOf(schema) : TypeName.mapEntry),
      isError: false,
      fields: [this.field("key", schema.keys), this.field("value", schema.values)],
      attributes: new Map(hasName ? [["connect.internal.type", "MapEntry"]] : []),
    };
  }

  private record(schema: StructSchema): RecordType {
    const { parameters } = schema;
    const name = this.nameOf(schema);
    const fields = schema.fields.map((field) =>
      this.field(field.name, field.schema, parameters?.get(Parameter.fieldDocPrefix + field.name))
    );
    if (new Set(fields.map((field) => field.name)).size < fields.length) {
      throw new DataError(`two fields of ${name} have the same name in Avro. Rename one of them.`);
    }
    const doc = parameters?.get(Parameter.recordDoc);
    return { kind: "record", ...named(name, doc), isError: false, fields, attributes: new Map() };
  }

  private field(given: string, schema: Schema, doc: string | null = null): Field {
    const { options, fieldTypeNames } = this;
    const name = scrubbedName(given, options);
    checkName(name, given);
    const isRepeated = schema.name !== undefined && fieldTypeNames.has(schema.name);
    if (schema.name !== undefined) fieldTypeNames.add(schema.name);
    const type = this.type(schema);
    const node = defaultToJson(schema, schema.defaultValue ?? null, options);
    // A reference to a named type cannot have attributes, so the field carries its parameters.
    const parameters = parametersOf(schema);
    const hasParameters = options["connect.meta.data"] && isRepeated && parameters.size > 0 &&
      branchesOf(type).some(isNamed);
    return {
      name,
      type,
      doc,
      order: "ascending",
      aliases: [],
      default: isValidDefault(type, node) ? node : undefined,
      attributes: new Map(hasParameters ? [["connect.parameters", parameters]] : []),
    };
  }
}

/** Throws `DataError`. */
export function toAvroType(schema: Schema, options: AvroOptions): AvroType {
  return new Mapper(options).type(schema);
}
