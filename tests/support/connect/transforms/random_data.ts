/** Generates random schemas, values and records, with a bias toward boundary values. */
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import { Decimal } from "../../../../connect/data/decimal.ts";
import type { ConnectRecord, SchemaAndValue } from "../../../../connect/data/record.ts";
import {
  DATE,
  decimalSchema,
  LogicalType,
  type Schema,
  STRING,
  type StructSchema,
  TIME,
  TIMESTAMP,
} from "../../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../../connect/data/value.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";

export interface TransformCase {
  readonly className: string;
  readonly config: RawConfig;
  readonly records: readonly ConnectRecord[];
}

export const FIELD_NAMES = ["a", "b", "c", "a.b", "id"];

const STRINGS = [
  ...[
    "",
    "text",
    "é😀",
    "TRUE",
    "true ",
    "12",
    "-128",
    "+7",
    "007",
    "300",
    " 5",
    "1.5",
    "1e3",
    ".5f",
  ],
  ...["NaN", "-Infinity", "9223372036854775807", "9223372036854775808", "1e400", "-0"],
  "1.00000017881393421514957253748434595763683319091796875001",
];
const INTEGERS = [
  0n,
  1n,
  -1n,
  127n,
  -129n,
  65_536n,
  2n ** 31n,
  2n ** 53n + 1n,
  2n ** 63n - 1n,
  -(2n ** 63n),
];
const FLOATS = [0, -0, 0.5, -1.9, 1.1, 300.7, 1e7, 1e-4, 3e9, -1e19, 1e300, NaN, Infinity];
const PRIMITIVES = [
  "int8",
  "int16",
  "int32",
  "int64",
  "float32",
  "float64",
  "boolean",
  "string",
  "bytes",
] as const;

export class RandomData extends SeededRandom {
  /** Whether schemas can be Connect's logical types. */
  hasLogicalTypes = true;

  constructor(seed: number) {
    super(Math.imul(seed + 1, 0x85ebca6b));
    this.bytes(4);
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)];
  }

  some<T>(choices: readonly T[], probability = 0.4): T[] {
    return choices.filter(() => this.chance(probability));
  }

  repeat<T>(min: number, max: number, create: () => T): T[] {
    return Array.from({ length: min + this.below(max - min + 1) }, create);
  }

  /** Sets each key with the given probability, to one of its values. */
  config(choices: Readonly<Record<string, readonly string[]>>, probability = 0.4): RawConfig {
    const keys = this.some(Object.entries(choices), probability);
    return Object.fromEntries(keys.map(([key, values]) => [key, this.pick(values)]));
  }

  schema(depth: number): Schema {
    const base = this.baseSchema(depth);
    const schema = { ...base, optional: this.chance(0.6), ...(this.chance(0.1) && { doc: "doc" }) };
    // Java's schemas are unequal to those of their struct defaults, so they fail validation.
    const hasDefault = depth === 0 && this.chance(0.3);
    return hasDefault ? { ...schema, defaultValue: this.present(schema) } : schema;
  }

  private baseSchema(depth: number): Schema {
    if (depth > 0 && this.chance(0.7)) return this.structSchema(depth - 1);
    if (depth > 0 && this.chance(0.8)) {
      return { type: "array", optional: false, items: this.schema(0) };
    }
    if (depth > 0) return { type: "map", optional: false, keys: STRING, values: this.schema(0) };
    if (this.hasLogicalTypes && this.chance(0.25)) {
      return this.pick([DATE, TIME, TIMESTAMP, decimalSchema(0)]);
    }
    return { type: this.pick(PRIMITIVES), optional: false };
  }

  structSchema(depth: number): StructSchema {
    return {
      type: "struct",
      optional: this.chance(0.3),
      ...(this.chance(0.5) &&
        { name: "Row", version: 3, doc: "doc", parameters: new Map([["p", "q"]]) }),
      fields: this.some(FIELD_NAMES, 0.8)
        .map((name) => ({ name, schema: this.schema(this.chance(0.25) ? depth : 0) })),
    };
  }

  value(schema: Schema): Value {
    return schema.optional && this.chance(0.25) ? null : this.present(schema);
  }

  integer(bits: number): bigint {
    const integer = this.chance(0.5)
      ? this.pick(INTEGERS)
      : BigInt(`0x${this.bytes(1 + this.below(8)).toHex()}`);
    return BigInt.asIntN(bits, integer);
  }

  float(): number {
    return this.chance(0.6)
      ? this.pick(FLOATS)
      : (this.fraction() - 0.5) * Number(`1e${this.below(30) - 10}`);
  }

  /** Returns a Unix time in milliseconds between the years 1900 and 2100. */
  time(): number {
    return (this.below(73_000) - 25_567) * 86_400_000 +
      (this.chance(0.2) ? 0 : this.below(86_400_000));
  }

  present(schema: Schema): NonNullable<Value> {
    if (schema.name === LogicalType.date) return Math.floor(this.time() / 86_400_000);
    if (schema.name === LogicalType.time) return this.below(86_400_000);
    if (schema.name === LogicalType.timestamp) return BigInt(this.time());
    if (schema.name === LogicalType.decimal) {
      return new Decimal(this.integer(64) * 3n, Number(schema.parameters?.get("scale")));
    }
    switch (schema.type) {
      case "struct":
        return new Struct(schema, schema.fields.map((field) => this.value(field.schema)));
      case "array":
        return this.repeat(0, 2, () => this.value(schema.items));
      case "map":
        return new Map(this.some(FIELD_NAMES).map((name) => [name, this.value(schema.values)]));
      case "boolean":
        return this.chance(0.5);
      case "string":
        return this.pick(STRINGS);
      case "bytes":
        return this.bytes(this.below(4));
      case "float32":
        return Math.fround(this.float());
      case "float64":
        return this.float();
      case "int64":
        return this.integer(64);
      default:
        return Number(this.integer(Number(schema.type.slice(3))));
    }
  }

  schemaless(depth: number): Value {
    if (depth > 0 && this.chance(0.9)) {
      const member = () => this.schemaless(this.chance(0.25) ? depth - 1 : 0);
      // A nested name with a dot could collide with a flattened one, and Java's order decides which remains.
      return new Map(this.some(["a", "b", "c", "id", "x.y"], 0.8).map((name) => [name, member()]));
    }
    if (this.chance(0.1)) return this.pick([null, [1n, "x"], new Date(this.time())]);
    return this.present({
      type: this.pick(["int64", "float64", "boolean", "string"]),
      optional: false,
    });
  }

  /** Returns a key or value: mostly a struct or map, and sometimes a scalar or a tombstone. */
  part(): SchemaAndValue {
    if (this.chance(0.35)) {
      return { schema: null, value: this.chance(0.1) ? null : this.schemaless(3) };
    }
    const schema = this.chance(0.9) ? this.structSchema(2) : this.schema(0);
    return { schema, value: this.chance(0.08) ? null : this.present(schema) };
  }

  record(
    value: SchemaAndValue,
    key: SchemaAndValue = { schema: STRING, value: "key" },
  ): ConnectRecord {
    const topic = this.pick(["orders", "db.public.orders", "db.shard-1.Orders_2"]);
    const isSink = this.chance(0.6);
    return {
      topic,
      partition: isSink || this.chance(0.5) ? 2 : null,
      keySchema: key.schema,
      key: key.value,
      valueSchema: value.schema,
      value: value.value,
      timestamp: this.chance(0.9) ? Math.abs(this.time()) : null,
      headers: this.some(["a", "b", "a"]).map((key) => ({ key, schema: STRING, value: "header" })),
      origin: isSink ? { topic, partition: 2, offset: this.below(1000) } : null,
    };
  }
}
