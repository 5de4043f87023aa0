/** Encodes Connect's values as Avro, without a registry. */
import { AvroParser } from "../../../lib/avro/parse.ts";
import { type AvroType, unionOf } from "../../../lib/avro/types.ts";
import type { JsonNode } from "../../../lib/text/json_tree.ts";
import { DataError } from "../../data/errors.ts";
import type { Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { Output } from "../output.ts";
import type { ValueWriter } from "../value_writer.ts";
import type { AvroOptions } from "./avro_options.ts";
import { ANYTHING_SCHEMA, writeAnything } from "./avro_schemaless.ts";
import { formatAvroSchema, invalidSchema } from "./avro_text.ts";
import { compileWriter } from "./avro_writer.ts";
import { toAvroType } from "./to_avro_type.ts";

export interface AvroEncoder {
  readonly schemaText: string;
  readonly type: AvroType;
  readonly write: ValueWriter;
  /** Returns the value's binary encoding, without a header. Throws `DataError`. */
  encode(value: Value): Uint8Array;
}

/**
 * Two members of a union can map to the same type, such as an int8 and an int32. That is harmless if
 * the value is written with a registered schema, as with `use.latest.version`.
 */
class DerivedSchemaParser extends AvroParser {
  protected override union(json: JsonNode[], namespace: string | null, depth: number): AvroType {
    return unionOf(json.map((branch) => this.type(branch, namespace, depth)));
  }
}

const output = new Output();

/** Throws `DataError` if Avro cannot represent the schema. */
export function compileAvro(schema: Schema | null, options: AvroOptions): AvroEncoder {
  const schemaText = schema === null
    ? ANYTHING_SCHEMA
    : formatAvroSchema(toAvroType(schema, options));
  // The writer follows the text, in which a repeated name refers to its first definition.
  const type = new DerivedSchemaParser(invalidSchema).parse(schemaText);
  let write: ValueWriter = writeAnything;
  try {
    if (schema !== null) write = compileWriter(schema, type, { ...options, isLenient: false });
  } catch (error) {
    if (!(error instanceof DataError)) throw error;
    throw new DataError(
      `${error.message}. Avro allows one definition for each name, so give different structs, and ` +
        "different maps with keys other than strings, different schema names.",
    );
  }
  const encode = (value: Value) => {
    output.start();
    write(output, value);
    return output.finish();
  };
  return { schemaText, type, write, encode };
}
