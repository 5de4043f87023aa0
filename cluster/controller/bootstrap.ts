/**
 * The initial metadata records of a new cluster, identical to those Kafka's first controller
 * writes.
 */
import { LATEST_RELEASE, RELEASE_LEVELS } from "../../config/releases.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { areTransactionsSupported, ELR_VERSION, METADATA_VERSION } from "../features.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";

/** Returns the contents of `bootstrap.checkpoint`: the initial feature levels. */
export function bootstrapRecords(release: string = LATEST_RELEASE): MetadataRecord[] {
  return [...RELEASE_LEVELS.get(release)!].map(([name, featureLevel]) =>
    metadataRecord("FeatureLevelRecord", 0, { name, featureLevel })
  );
}

function levelOf(records: readonly MetadataRecord[], feature: string): number {
  const levels = records.flatMap((record) =>
    record.type === "FeatureLevelRecord" && record.data.name === feature
      ? [record.data.featureLevel]
      : []
  );
  return levels.at(-1) ?? 0;
}

/**
 * Returns the records that the first controller writes to an empty log: the bootstrap records and,
 * if ELR is enabled, the cluster-level `min.insync.replicas` that it requires. They are wrapped in
 * a transaction if the metadata version supports it.
 */
export function activationRecords(
  bootstrap: readonly MetadataRecord[],
  minInsyncReplicas: number,
): MetadataRecord[] {
  const records = [...bootstrap];
  if (levelOf(bootstrap, ELR_VERSION) > 0) {
    records.push(metadataRecord("ConfigRecord", 0, {
      resourceType: ConfigResourceType.BROKER,
      resourceName: "",
      name: "min.insync.replicas",
      value: String(minInsyncReplicas),
    }));
  }
  if (!areTransactionsSupported(levelOf(bootstrap, METADATA_VERSION))) return records;
  return [
    metadataRecord("BeginTransactionRecord", 0, { name: "Bootstrap records" }),
    ...records,
    metadataRecord("EndTransactionRecord", 0, {}),
  ];
}
