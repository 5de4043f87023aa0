/** Damage to this node's metadata files, and their repair. */
import { counter, type Family, gauge, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const METADATA_INTEGRITY_METRICS = {
  damaged: gauge(
    "takhin_metadata_damaged",
    "1 while the metadata log is damaged and not yet repaired.",
  ),
  repairs: counter("takhin_metadata_repairs_total", "Repairs of damaged metadata files."),
  lastScrub: gauge(
    "takhin_metadata_last_scrub_timestamp_seconds",
    "When all metadata files were last verified, as Unix time.",
  ),
};

export function metadataIntegrityFamilies({ services: { raft } }: NodeView): Family[] {
  const { damage, repairs, lastScrubMs } = raft.integrity;
  return [
    single(METADATA_INTEGRITY_METRICS.damaged, damage === null ? 0 : 1),
    single(METADATA_INTEGRITY_METRICS.repairs, repairs),
    ...lastScrubMs === null
      ? []
      : [single(METADATA_INTEGRITY_METRICS.lastScrub, lastScrubMs / 1000)],
  ];
}
