/** Generates random schemas and values for the comparison with Java's converters. */
import { JsonEncoder } from "../../../connect/converters/json/json_encoder.ts";
import { Decimal } from "../../../connect/data/decimal.ts";
import {
  DATE,
  decimalSchema,
  LogicalType,
  type Schema,
  STRING,
  TIME,
  TIMESTAMP,
} from "../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../connect/data/value.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";

export interface ConverterCase {
  /** What `input` is: a JSON envelope, an Avro schema with `hex`, a header, or a number's bits. */
  readonly kind: "value" | "avro" | "header" | "bits";
  readonly input: string;
  readonly hex?: string;
  readonly config?: Readonly<Record<string, string>>;
}

const SCALARS: readonly Schema[] = [
  ...([
    "int8",
    "int16",
    "int32",
    "int64",
    "float32",
    "float64",
    "boolean",
    "string",
    "bytes",
  ] as const)
    .map((type) => ({ type, optional: false })),
  DATE,
  TIME,
  TIMESTAMP,
  ...[-2, 0, 2, 9, 70].map(decimalSchema),
];
const CHARACTERS = [...'abcXYZ019 _-./"\\\n\t\x00\x1f\x7fé€\u2028😀'];
const OPTIONS = {
  "decimal.format": "NUMERIC",
  "replace.null.with.default": "false",
  "schemas.enable": "false",
  "connect.meta.data": "false",
  "scrub.invalid.names": "true",
  "ignore.default.for.nullables": "true",
};

export class CaseGenerator {
  private readonly random: SeededRandom;
  private readonly encoder = new JsonEncoder({
    hasEnvelope: true,
    decimalFormat: "BASE64",
    usesDefaults: false,
  });
  private structs: Schema[] = [];
  private nameCount = 0;
  private hasOddNames = false;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  valueCase(): ConverterCase {
    const config = Object.fromEntries(Object.entries(OPTIONS).filter(() => this.oneIn(5)));
    this.structs = [];
    this.nameCount = 0;
    this.hasOddNames = "scrub.invalid.names" in config;
    const schema = this.oneIn(12) ? null : this.schema(0);
    const value = schema === null ? [this.schemaless(1)] : this.value(schema);
    const input = new TextDecoder().decode(this.encoder.encode(schema, value));
    return { kind: "value", input, config };
  }

  /** Half of the numbers have few significant bits, which provokes ties and powers of two. */
  bitsCase(): ConverterCase {
    const bits = this.random.bytes(8);
    return {
      kind: "bits",
      input: (this.oneIn(2) ? bits.fill(0, this.pick([1, 2, 3, 4])) : bits).toHex(),
    };
  }

  private oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)];
  }

  private several<T>(countMax: number, create: (index: number) => T): T[] {
    return Array.from({ length: this.random.below(countMax + 1) }, (_, index) => create(index));
  }

  private text(): string {
    return this.several(5, () => this.pick(CHARACTERS)).join("");
  }

  private name(): string {
    const odd = this.hasOddNames ? this.text().replaceAll(".", "") : "";
    return `${odd}n${this.nameCount++}`;
  }

  private integer(bitsMax: number): bigint {
    const bits = this.oneIn(3) ? bitsMax : 1 + this.random.below(bitsMax);
    if (this.oneIn(8)) return BigInt.asIntN(bits, (1n << BigInt(bits - 1)) - this.pick([0n, 1n]));
    return BigInt.asIntN(bits, BigInt(`0x${this.random.bytes(16).toHex()}`));
  }

  private double(): number {
    return Number(`${this.integer(50)}e${this.random.below(40) - 25}`);
  }

  private shape(depth: number): Schema {
    const choice = depth > 3 ? 9 : this.random.below(depth === 0 ? 5 : 10);
    if (choice === 0) return { type: "array", optional: false, items: this.schema(depth + 1) };
    if (choice === 1) {
      const keys = this.pick([STRING, STRING, SCALARS[2], { ...STRING, optional: true }]);
      const name = keys === STRING ? undefined : this.name();
      return { type: "map", optional: false, name, keys, values: this.schema(depth + 1) };
    }
    if (choice > 3) return this.pick(SCALARS);
    const fields = this.several(5, () => ({ name: this.name(), schema: this.schema(depth + 1) }));
    const name = this.oneIn(3) ? undefined : this.pick(["", "a.", "a.b."]) + this.name();
    return { type: "struct", optional: false, name, fields };
  }

  private schema(depth: number): Schema {
    if (this.structs.length > 0 && this.oneIn(8)) {
      return { ...this.pick(this.structs), optional: this.oneIn(2) };
    }
    const shape = this.shape(depth);
    const parameters = this.oneIn(4)
      ? this.several(3, () => [this.text(), this.text()] as const)
      : [];
    const schema: Schema = {
      ...this.oneIn(4) && { version: this.random.below(5) },
      ...shape,
      optional: this.oneIn(3),
      ...this.oneIn(6) && { doc: this.text() },
      parameters: new Map([...shape.parameters ?? [], ...parameters]),
    };
    if (schema.type === "struct") this.structs.push(schema);
    // Java cannot read the default of a struct from JSON, because its schema is not built yet.
    if (schema.type === "struct" || !this.oneIn(5)) return schema;
    return { ...schema, defaultValue: this.value(schema)! };
  }

  private nullable(schema: Schema): Value {
    return schema.optional && this.oneIn(3) ? null : this.value(schema);
  }

  private value(schema: Schema): Value {
    switch (schema.type) {
      case "struct":
        return new Struct(schema, schema.fields.map((field) => this.nullable(field.schema)));
      case "array":
        return this.several(3, () => this.nullable(schema.items));
      case "map":
        // The order of other keys in Java's HashMap is not reproduced.
        return new Map(this.several(schema.keys === STRING ? 3 : 1, () => [
          this.value(schema.keys),
          this.nullable(schema.values),
        ]));
      case "string":
        return this.text();
      case "boolean":
        return this.oneIn(2);
      case "bytes":
        if (schema.name === undefined) return this.random.bytes(this.random.below(6));
        return new Decimal(this.integer(100), Number(schema.parameters!.get("scale")));
      case "float32":
        return Math.fround(this.double());
      case "float64":
        return this.double();
      case "int64":
        return this.integer(schema.name === undefined ? 64 : 43);
      default:
        if (schema.name === LogicalType.time) return this.random.below(86_400_000);
        return Number(this.integer(schema.name === undefined ? Number(schema.type.slice(3)) : 17));
    }
  }

  private schemaless(depth: number): Value {
    const choice = this.random.below(depth > 3 ? 5 : 7);
    if (choice === 5) return this.several(3, () => this.schemaless(depth + 1));
    if (choice === 6) {
      return new Map(this.several(3, () => [this.text(), this.schemaless(depth + 1)]));
    }
    return [null, this.oneIn(2), this.integer(64), this.double(), this.text()][choice];
  }
}
