/** Keeps a restored registry from assigning a schema ID that existing records may refer to. */
import { SCHEMA_ID_GAP, SCHEMA_ID_MAX } from "../../config/used_schema_ids.ts";

/**
 * Returns the value of `takhin.schemas.first.id` after a restore.
 * @param highestId The highest ID in the backup, or the previous value if that is higher.
 * @param unreadRecords Each record that could not be read may have taken another ID.
 */
export function firstSchemaIdAfter(highestId: number, unreadRecords = 0): number {
  return Math.min(highestId + unreadRecords + SCHEMA_ID_GAP, SCHEMA_ID_MAX);
}
