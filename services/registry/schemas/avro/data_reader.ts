/**
 * Decodes Avro binary data to JSON (Avro specification, "JSON Encoding") without losing numeric
 * precision.
 */
import { type DecodeOptions, SchemaDataError } from "../parsed_schema.ts";
import { shortestFloat } from "./json.ts";
import { bytesCodecOf, integerCodecOf } from "./logical_values.ts";
import { type AvroType, fullName } from "./types.ts";

/** The maximum nesting depth of values. */
const DEPTH_MAX = 500;

/**
 * Limits zero-length elements, such as nulls in an array, because a few bytes can declare billions
 * of them.
 */
const EMPTY_ELEMENTS_MAX = 100_000;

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

class DataReader {
  private readonly view: DataView;
  private at = 0;
  private emptyElements = 0;
  private nameCharactersLeft: number;

  constructor(private readonly bytes: Uint8Array, private readonly logicalTypes: boolean) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.nameCharactersLeft = Math.min(
      NAME_CHARACTERS_BASE + NAME_CHARACTERS_PER_BYTE * bytes.length,
      NAME_CHARACTERS_MAX,
    );
  }

  private fail(what: string): never {
    throw new SchemaDataError(`${what} at byte ${this.at} of ${this.bytes.length}`);
  }

  end(): void {
    if (this.at < this.bytes.length) this.fail("Unexpected trailing data");
  }

  private take(length: number): Uint8Array {
    if (length < 0 || this.at + length > this.bytes.length) {
      this.fail(`Unexpected end of data while reading ${length} bytes`);
    }
    return this.bytes.subarray(this.at, this.at += length);
  }

  /** Reads a zigzag varint. Returns a bigint if the value is not a safe integer. */
  private long(): number | bigint {
    let low = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.take(1)[0];
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) return (low >>> 1) ^ -(low & 1);
    }
    let bits = BigInt(low);
    for (let shift = 28n; shift < 70n; shift += 7n) {
      const byte = this.take(1)[0];
      bits |= BigInt(byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      const value = BigInt.asIntN(64, (bits >> 1n) ^ -(bits & 1n));
      const number = Number(value);
      return Number.isSafeInteger(number) ? number : value;
    }
    return this.fail("Varint exceeds 64 bits");
  }

  private length(what: string): number {
    const length = Number(this.long());
    if (length < 0) this.fail(`${what} has a negative length`);
    return length;
  }

  private string(): string {
    return utf8.decode(this.take(this.length("A string")));
  }

  private quoteName(name: string): string {
    const quoted = JSON.stringify(name);
    this.nameCharactersLeft -= quoted.length + NAME_OVERHEAD_CHARACTERS;
    if (this.nameCharactersLeft < 0) this.fail("The JSON is too large for the size of the data");
    return quoted;
  }

  bytesValue(type: AvroType, length: number): string {
    const bytes = this.take(length);
    const codec = this.logicalTypes ? bytesCodecOf(type) : null;
    return codec?.format(bytes) ?? JSON.stringify(latin1(bytes));
  }

  value(type: AvroType, depth: number): string {
    if (depth > DEPTH_MAX) this.fail(`Values are nested more than ${DEPTH_MAX} levels deep`);
    switch (type.kind) {
      case "null":
        return "null";
      case "boolean":
        return this.take(1)[0] === 0 ? "false" : "true";
      case "int":
      case "long": {
        const value = this.long();
        const codec = this.logicalTypes ? integerCodecOf(type) : null;
        return codec?.format(BigInt(value)) ?? String(value);
      }
      case "float": {
        this.take(4);
        return decimalText(shortestFloat(this.view.getFloat32(this.at - 4, true)));
      }
      case "double": {
        this.take(8);
        return decimalText(this.view.getFloat64(this.at - 8, true));
      }
      case "string":
        return JSON.stringify(this.string());
      case "bytes":
        return this.bytesValue(type, this.length("A bytes value"));
      case "fixed":
        return this.bytesValue(type, type.size);
      case "enum": {
        const index = Number(this.long());
        const symbol = type.symbols[index];
        if (symbol === undefined) {
          this.fail(`Invalid symbol index ${index} for enum "${type.name}"`);
        }
        return this.quoteName(symbol);
      }
      case "union": {
        const index = Number(this.long());
        const branch = type.branches[index];
        if (branch === undefined) {
          this.fail(`Invalid branch index ${index} for a union of ${type.branches.length} types`);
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
    for (;;) {
      let count = Number(this.long());
      if (count === 0) return elements;
      if (count < 0) {
        count = -count;
        this.long(); // Skip the block size, which only readers that skip blocks need.
      }
      for (let i = 0; i < count; i++) {
        const before = this.at;
        elements.push(element());
        if (this.at === before && ++this.emptyElements > EMPTY_ELEMENTS_MAX) {
          this.fail(`More than ${EMPTY_ELEMENTS_MAX} zero-length elements`);
        }
      }
    }
  }
}
