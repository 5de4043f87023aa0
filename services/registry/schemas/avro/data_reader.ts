/**
 * Decodes Avro binary data to JSON (Avro specification, "JSON Encoding") without losing numeric
 * precision.
 */
import { shortestFloat } from "../../../../lib/avro/defaults.ts";
import { AvroInput } from "../../../../lib/avro/input.ts";
import { type AvroType, fullName } from "../../../../lib/avro/types.ts";
import { type DecodeOptions, SchemaDataError } from "../parsed_schema.ts";
import { bytesCodecOf, integerCodecOf } from "./logical_values.ts";

/** The maximum nesting depth of values. */
const DEPTH_MAX = 500;

/**
 * Limits the names of fields, symbols and branches in the JSON. They come from the schema, which can repeat them
 * billions of times for a few bytes. Each also counts with an overhead, which limits the number of short names.
 */
const NAME_CHARACTERS_BASE = 4 * 1024 * 1024;
const NAME_CHARACTERS_PER_BYTE = 256;
const NAME_CHARACTERS_MAX = 256 * 1024 * 1024;
const NAME_OVERHEAD_CHARACTERS = 16;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Throws `SchemaDataError`. */
export function readData(type: AvroType, bytes: Uint8Array, options: DecodeOptions = {}): string {
  const reader = new DataReader(bytes, options.logicalTypes === true);
  // Confluent's serializers write a top-level `bytes` value without its length.
  if (type.kind === "bytes") return reader.bytesValue(type, bytes.length);
  const json = reader.value(type, 0);
  reader.end();
  return json;
}

/** Converts each byte to one character. */
function latin1(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

function decimalText(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  return Object.is(value, -0) ? "-0.0" : String(value);
}

class DataReader extends AvroInput {
  private nameCharactersLeft: number;

  constructor(bytes: Uint8Array, private readonly logicalTypes: boolean) {
    super(bytes);
    this.nameCharactersLeft = Math.min(
      NAME_CHARACTERS_BASE + NAME_CHARACTERS_PER_BYTE * bytes.length,
      NAME_CHARACTERS_MAX,
    );
  }

  private error(what: string): Error {
    return new SchemaDataError(`${what} at byte ${this.position} of ${this.source.length}`);
  }

  protected invalid(reason: string): Error {
    return this.error(`Invalid Avro data (${reason})`);
  }

  protected override truncated(length: number): Error {
    return this.error(`Unexpected end of data while reading ${length} bytes`);
  }

  end(): void {
    if (this.remaining > 0) throw this.error("Unexpected trailing data");
  }

  private length(what: string): number {
    const length = this.int();
    if (length < 0) throw this.error(`${what} has a negative length`);
    return length;
  }

  private string(): string {
    return utf8.decode(this.view(this.length("A string")));
  }

  private quoteName(name: string): string {
    const quoted = JSON.stringify(name);
    this.nameCharactersLeft -= quoted.length + NAME_OVERHEAD_CHARACTERS;
    if (this.nameCharactersLeft < 0) {
      throw this.error("The JSON is too large for the size of the data");
    }
    return quoted;
  }

  bytesValue(type: AvroType, length: number): string {
    const bytes = this.view(length);
    const codec = this.logicalTypes ? bytesCodecOf(type) : null;
    return codec?.format(bytes) ?? JSON.stringify(latin1(bytes));
  }

  value(type: AvroType, depth: number): string {
    if (depth > DEPTH_MAX) throw this.error(`Values are nested more than ${DEPTH_MAX} levels deep`);
    switch (type.kind) {
      case "null":
        return "null";
      case "boolean":
        return String(this.boolean());
      case "int":
      case "long": {
        const value = type.kind === "int" ? this.int() : this.long();
        const codec = this.logicalTypes ? integerCodecOf(type) : null;
        return codec?.format(BigInt(value)) ?? String(value);
      }
      case "float":
        return decimalText(shortestFloat(this.float()));
      case "double":
        return decimalText(this.double());
      case "string":
        return JSON.stringify(this.string());
      case "bytes":
        return this.bytesValue(type, this.length("A bytes value"));
      case "fixed":
        return this.bytesValue(type, type.size);
      case "enum": {
        const index = this.int();
        const symbol = type.symbols[index];
        if (symbol === undefined) {
          throw this.error(`Invalid symbol index ${index} for enum "${type.name}"`);
        }
        return this.quoteName(symbol);
      }
      case "union": {
        const index = this.int();
        const branch = type.branches[index];
        if (branch === undefined) {
          throw this.error(
            `Invalid branch index ${index} for a union of ${type.branches.length} types`,
          );
        }
        const json = this.value(branch, depth + 1);
        return branch.kind === "null" ? json : `{${this.quoteName(fullName(branch))}:${json}}`;
      }
      case "array":
        return `[${this.blocks(() => this.value(type.items, depth + 1)).join(",")}]`;
      case "map": {
        const entries = this.blocks(() =>
          `${JSON.stringify(this.string())}:${this.value(type.values, depth + 1)}`
        );
        return `{${entries.join(",")}}`;
      }
      case "record": {
        const fields = type.fields.map((field) =>
          `${this.quoteName(field.name)}:${this.value(field.type, depth + 1)}`
        );
        return `{${fields.join(",")}}`;
      }
    }
  }

  private blocks(element: () => string): string[] {
    const elements: string[] = [];
    for (let count = this.block(); count > 0; count = this.block()) {
      while (count-- > 0) elements.push(element());
    }
    return elements;
  }
}
