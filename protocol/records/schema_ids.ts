/** Finds the schema IDs in the records of `_schemas`. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { BatchView } from "./batch.ts";
import { readRecords } from "./read.ts";

const decoder = new TextDecoder();

/** Returns the highest schema ID in decrypted batches of `_schemas`, or 0. */
export function highestSchemaIdIn(batches: Iterable<BatchView>): number {
  let highest = 0;
  for (const batch of batches) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      highest = Math.max(highest, schemaFieldsOf(value).id);
    }
  }
  return highest;
}

/** The ID is 0 unless the value is a schema. */
export function schemaFieldsOf(value: Uint8Array | null): { subject: string; id: number } {
  try {
    const { subject, id } = (value && parsePlainJson(decoder.decode(value))) ?? {};
    return {
      subject: typeof subject === "string" ? subject : "",
      id: Number.isInteger(id) ? id : 0,
    };
  } catch (error) {
    // Any client can write to the topic, and the registry skips invalid records too.
    if (error instanceof SyntaxError) return { subject: "", id: 0 };
    throw error;
  }
}
