/** Keeps a restored registry from assigning a schema ID that existing records may refer to. */
import { SCHEMA_ID_GAP, SCHEMA_ID_MAX } from "../../config/used_schema_ids.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { readRecords } from "../../protocol/records/read.ts";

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

/**
 * Returns the value of `takhin.schemas.first.id` after a restore.
 * @param highestId The highest ID in the backup, or the previous value if that is higher.
 * @param unreadRecords Each record that could not be read may have taken another ID.
 */
export function firstSchemaIdAfter(highestId: number, unreadRecords = 0): number {
  return Math.min(highestId + unreadRecords + SCHEMA_ID_GAP, SCHEMA_ID_MAX);
}
