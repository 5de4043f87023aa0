/** Generates example data for an Avro type, in the JSON form that `writeData` accepts with logical types. */
import { type AvroType, fullName, type RecordType } from "../../../../lib/avro/types.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import { bytesCodecOf, integerCodecOf } from "./logical_values.ts";

/** Named types are shared, so a small schema can expand to a huge value. */
const VALUES_MAX = 2_000;
const DEPTH_MAX = 64;
const FIXED_BYTES_MAX = 1_024;

class AvroExample {
  private values = 0;
  private readonly enclosing: RecordType[] = [];

  constructor(private readonly nowMs: number) {}

  /** Collections and optional fields end a recursion by staying empty. */
  private isRecursive(type: AvroType): boolean {
    return type.kind === "record" && this.enclosing.includes(type);
  }

  of(type: AvroType): string {
    const isTooLarge = ++this.values > VALUES_MAX || this.enclosing.length > DEPTH_MAX ||
      (type.kind === "fixed" && type.size > FIXED_BYTES_MAX);
    if (isTooLarge) throw new SchemaDataError("the schema is too large for an example");
    switch (type.kind) {
      case "null":
        return "null";
      case "boolean":
        return "false";
      case "int":
      case "long":
        return integerCodecOf(type)?.format(this.integer(logicalType(type))) ?? "0";
      case "float":
      case "double":
        return "0.0";
      case "string":
        return logicalType(type) === "uuid" ? '"00000000-0000-4000-8000-000000000000"' : '"text"';
      case "bytes":
        return bytesCodecOf(type) === null ? '""' : "0";
      case "fixed":
        return bytesCodecOf(type)?.format(new Uint8Array(type.size)) ??
          `"${"0".repeat(type.size)}"`;
      case "enum":
        return JSON.stringify(type.symbols[0] ?? null);
      case "array":
        return this.isRecursive(type.items) ? "[]" : `[${this.of(type.items)}]`;
      case "map":
        return this.isRecursive(type.values) ? "{}" : `{"key":${this.of(type.values)}}`;
      case "union": {
        // A branch other than null shows the wrapper object, which is hard to guess.
        const branch = type.branches.find((each) =>
          each.kind !== "null" && !this.isRecursive(each)
        );
        return branch === undefined ? "null" : `{"${fullName(branch)}":${this.of(branch)}}`;
      }
      case "record": {
        this.enclosing.push(type);
        const fields = type.fields.map(({ name, type }) =>
          `${JSON.stringify(name)}:${this.of(type)}`
        );
        this.enclosing.pop();
        return `{${fields.join(",")}}`;
      }
    }
  }

  /** The current time for dates and timestamps, and otherwise zero. */
  private integer(logical: string): bigint {
    const seconds = BigInt(Math.floor(this.nowMs / 1_000));
    if (logical === "date") return seconds / 86_400n;
    const unit = /timestamp-(\w+)$/.exec(logical)?.[1] ?? "";
    return seconds * ({ millis: 10n ** 3n, micros: 10n ** 6n, nanos: 10n ** 9n }[unit] ?? 0n);
  }
}

function logicalType({ attributes }: Exclude<AvroType, { kind: "union" }>): string {
  const name = attributes.get("logicalType");
  return typeof name === "string" ? name : "";
}

/** Throws `SchemaDataError` if the example would be too large. */
export function avroExample(type: AvroType, nowMs: number): string {
  return new AvroExample(nowMs).of(type);
}
