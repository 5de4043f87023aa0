/** The controller's part in keeping schema IDs from being reused (ADR 22). */
import {
  NO_USED_IDS,
  parseUsedIds,
  raiseUsedIds,
  USED_SCHEMA_IDS,
  usedIdsAfterDeletion,
} from "../../config/used_schema_ids.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { firstSchemaIdOf, usedSchemaIdsOf, usedSchemaIdsRecord } from "../image/used_schema_ids.ts";

/** A value only raises the IDs, because registries write concurrently. Null resets them. */
export function usedIdsChangeRecord(value: string | null, image: MetadataImage): MetadataRecord {
  if (value === null) return usedSchemaIdsRecord(NO_USED_IDS);
  const ids = parseUsedIds(value);
  if (ids !== null) return usedSchemaIdsRecord(raiseUsedIds(usedSchemaIdsOf(image), ids));
  throw new KafkaError("INVALID_CONFIG", `Only the schema registry sets ${USED_SCHEMA_IDS}.`);
}

/** Must be in the batch that deletes `_schemas`. */
export function schemasDeletionRecord(image: MetadataImage): MetadataRecord {
  return usedSchemaIdsRecord(usedIdsAfterDeletion(usedSchemaIdsOf(image), firstSchemaIdOf(image)));
}
