/**
 * Stores the used schema IDs in a hidden config, as `incarnation.ts` describes. They have their own resource,
 * because a change of that one makes every node apply its configs again.
 */
import { FIRST_SCHEMA_ID, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import {
  highestUsedId,
  NO_USED_IDS,
  USED_SCHEMA_IDS,
  type UsedSchemaIds,
} from "../../config/used_schema_ids.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "./metadata_image.ts";

export const SCHEMA_IDS_RESOURCE = "-3";

export function isSchemasTopic(resourceType: number, resourceName: string): boolean {
  return resourceType === ConfigResourceType.TOPIC && resourceName === SCHEMAS_TOPIC;
}

export function usedSchemaIdsOf(image: MetadataImage): UsedSchemaIds {
  const json = configsOf(image, ConfigResourceType.BROKER, SCHEMA_IDS_RESOURCE).get(
    USED_SCHEMA_IDS,
  );
  return json === undefined ? NO_USED_IDS : parsePlainJson(json);
}

export function usedSchemaIdsRecord(used: UsedSchemaIds): MetadataRecord {
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: SCHEMA_IDS_RESOURCE };
  const value = JSON.stringify(used);
  return metadataRecord("ConfigRecord", 0, { ...resource, name: USED_SCHEMA_IDS, value });
}

/** Returns `takhin.schemas.first.id`, or 0. */
export function firstSchemaIdOf(image: MetadataImage): number {
  return Number(
    configsOf(image, ConfigResourceType.TOPIC, SCHEMAS_TOPIC).get(FIRST_SCHEMA_ID) ?? 0,
  );
}

/** Returns the highest schema ID that the metadata knows or reserves, or 0. */
export function reservedSchemaIdOf(image: MetadataImage): number {
  return Math.max(firstSchemaIdOf(image), highestUsedId(usedSchemaIdsOf(image)));
}
