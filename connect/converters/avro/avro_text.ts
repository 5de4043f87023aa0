/** The text of Avro schemas, with Connect's errors and the exact format of Confluent's converter. */
import { AvroParser } from "../../../lib/avro/parse.ts";
import type { AvroType } from "../../../lib/avro/types.ts";
import { writeType } from "../../../lib/avro/write.ts";
import { DataError } from "../../data/errors.ts";

export const invalidSchema = (reason: string) => new DataError(`invalid Avro schema: ${reason}`);

/** `references` are the schemas that define the names that it uses, dependencies first. Throws `DataError`. */
export function parseAvroSchema(text: string, references: readonly string[] = []): AvroType {
  return new AvroParser(invalidSchema).parse(text, references);
}

export function formatAvroSchema(type: AvroType): string {
  // Jackson writes hexadecimal digits in uppercase.
  return writeType(type, { formatNumber: ({ text }) => text }).replace(
    /\\(?:u(....)|.)/g,
    (escape, hex) => hex === undefined ? escape : `\\u${hex.toUpperCase()}`,
  );
}
