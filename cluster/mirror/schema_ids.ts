/** Keeps the schema IDs of this cluster apart from those that the source's registry continues to assign (ADR 59). */
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import {
  highestUsedId,
  MIRROR_SCHEMA_ID_MIN,
  skipSchemaIds,
} from "../../config/used_schema_ids.ts";
import type { Random } from "../../lib/random.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import {
  reservedSchemaIdOf,
  usedSchemaIdsOf,
  usedSchemaIdsRecord,
} from "../image/used_schema_ids.ts";

function skipRecord(image: MetadataImage, fraction: number): MetadataRecord {
  const all = skipSchemaIds(Math.max(reservedSchemaIdOf(image), MIRROR_SCHEMA_ID_MIN), fraction);
  return usedSchemaIdsRecord({ ...usedSchemaIdsOf(image), all });
}

/** There are no records if the IDs have already jumped. */
export function schemaIdJumpRecords(image: MetadataImage, random: Random): MetadataRecord[] {
  return usedSchemaIdsOf(image).all >= MIRROR_SCHEMA_ID_MIN
    ? []
    : [skipRecord(image, random.fraction())];
}

/**
 * A source that receives the schemas of a rolled-back topic continues after their IDs. A failover can also precede
 * the jump, if an older release started the mirror.
 */
export function transitionSchemaIdRecords(
  image: MetadataImage,
  topic: string,
  isRollback: boolean,
): MetadataRecord[] {
  const used = usedSchemaIdsOf(image);
  const isReturned = isRollback && (topic === SCHEMAS_TOPIC || highestUsedId(used) > used.all);
  return isReturned || used.all < MIRROR_SCHEMA_ID_MIN ? [skipRecord(image, 0)] : [];
}
