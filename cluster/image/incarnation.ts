/**
 * The incarnation ties an object store to this metadata log, so that another cluster with the same
 * cluster ID cannot take over the store or delete its objects.
 *
 * It is stored as the configs of a broker with a negative ID. Kafka retains those but never applies
 * them, and no request can read, list or alter them. The name must be an integer, or Kafka's
 * controller exits when it replays the record.
 */
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "./metadata_image.ts";

export interface Incarnation {
  /** A random ID, chosen when tiered storage is first enabled. */
  readonly lineage: string;
  /** Starts at 0, and increases whenever the metadata may have lost committed records. */
  readonly generation: number;
}

export const INCARNATION_RESOURCE = "-2";
const LINEAGE = "takhin.remote.lineage";
const GENERATION = "takhin.remote.generation";

/** Returns null until the controller has written the incarnation. */
export function incarnationOf(image: MetadataImage): Incarnation | null {
  const values = configsOf(image, ConfigResourceType.BROKER, INCARNATION_RESOURCE);
  const [lineage, generation] = [values.get(LINEAGE), values.get(GENERATION)];
  if (lineage === undefined || generation === undefined) return null;
  return { lineage, generation: Number(generation) };
}

/** Returns the records that store an incarnation. They must be appended in one batch. */
export function incarnationRecords({ lineage, generation }: Incarnation): MetadataRecord[] {
  return [[LINEAGE, lineage], [GENERATION, String(generation)]].map(([name, value]) =>
    metadataRecord("ConfigRecord", 0, {
      resourceType: ConfigResourceType.BROKER,
      resourceName: INCARNATION_RESOURCE,
      name,
      value,
    })
  );
}
