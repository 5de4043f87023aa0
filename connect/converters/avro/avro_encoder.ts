/** Encodes Connect's values as Avro, without a registry. */
import { DataError } from "../../data/errors.ts";
import type { Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { Output } from "../output.ts";
import type { ValueWriter } from "../value_writer.ts";
import type { AvroOptions } from "./avro_options.ts";
import { ANYTHING_SCHEMA, writeAnything } from "./avro_schemaless.ts";
import { formatAvroSchema, parseAvroSchema } from "./avro_text.ts";
import type { AvroType } from "./avro_type.ts";
import { compileWriter } from "./avro_writer.ts";
import { toAvroType } from "./to_avro_type.ts";

export interface AvroEncoder {
  readonly schemaText: string;
  readonly type: AvroType;
  readonly write: ValueWriter;
  /** Returns the value's binary encoding, without a header. Throws `DataError`. */
  encode(value: Value): Uint8Array;
}

const output = new Output();

/** Throws `DataError` if Avro cannot represent the schema. */
export function compileAvro(schema: Schema | null, options: AvroOptions): AvroEncoder {
  const schemaText = schema === null
    ? ANYTHING_SCHEMA
    : formatAvroSchema(toAvroType(schema, options));
  // The writer follows the text, in which a repeated name refers to its first definition.
  const type = parseAvroSchema(schemaText);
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
