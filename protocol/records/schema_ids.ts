/** Finds the schema IDs in the records of `_schemas`. */
import type { BatchView } from "./batch.ts";
import { readRecords } from "./read.ts";

const decoder = new TextDecoder();

/** Returns the highest schema ID in decrypted batches of `_schemas`, or 0. */
export function highestSchemaIdIn(batches: Iterable<BatchView>): number {
  let highest = 0;
  for (const batch of batches) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      if (value !== null) highest = Math.max(highest, schemaIdOf(decoder.decode(value)));
    }
  }
  return highest;
}

function schemaIdOf(json: string): number {
  try {
    const id: unknown = JSON.parse(json)?.id;
    return Number.isInteger(id) ? id as number : 0;
  } catch (error) {
    // Any client can write to the topic, and the registry skips invalid records too.
    if (error instanceof SyntaxError) return 0;
    throw error;
  }
}
