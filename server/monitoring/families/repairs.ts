/** Metrics of damaged replicas, repairs and scrubbing. */
import { counter, type Family, gauge, labels, rows, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";
import { REPAIR_STATES, repairHealthInput } from "../repair_health.ts";

export const REPAIR_METRICS = {
  damaged: gauge(
    "takhin_damaged_replicas",
    "Number of damaged replicas: repairing, waiting for another replica, or lost (no intact copy).",
    ["state"],
  ),
  recordsLost: gauge(
    "takhin_records_lost_partitions",
    "Number of partitions whose log start offset was advanced past missing segments in the last day.",
  ),
  detected: counter("takhin_replica_damage_total", "Times that a replica was found damaged."),
  repaired: counter("takhin_replica_repairs_total", "Completed repairs of damaged replicas."),
  fetched: counter(
    "takhin_replica_repair_bytes_total",
    "Bytes fetched from other replicas for repairs.",
  ),
  isEnabled: gauge("takhin_scrub_enabled", "1 if the scrubber is enabled."),
  scrubbed: counter("takhin_scrub_bytes_total", "Bytes that the scrubber has verified."),
  lastScrub: gauge(
    "takhin_last_scrub_timestamp_seconds",
    "Unix time by which all online log directories were scrubbed. Omitted before the first pass.",
  ),
};

export function repairFamilies(view: NodeView): Family[] {
  if (!view.services.config.list("process.roles").includes("broker")) return [];
  const { counts, lastScrubMs, ...facts } = repairHealthInput(view);
  return [
    rows(
      REPAIR_METRICS.damaged,
      REPAIR_STATES,
      (state) => labels({ state }),
      (state) => counts[state],
    ),
    single(REPAIR_METRICS.recordsLost, facts.lostStartCount ?? 0),
    single(REPAIR_METRICS.detected, facts.detected),
    single(REPAIR_METRICS.repaired, facts.repaired),
    single(REPAIR_METRICS.fetched, facts.fetchedBytes),
    single(REPAIR_METRICS.isEnabled, Number(facts.isScrubbingEnabled)),
    single(REPAIR_METRICS.scrubbed, facts.scrubbedBytes),
    single(REPAIR_METRICS.lastScrub, lastScrubMs === null ? null : lastScrubMs / 1000),
  ];
}
