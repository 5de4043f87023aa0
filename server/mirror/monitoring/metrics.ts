/** The mirror's metrics. An unknown value has no series. */
import { partitionLag, totalLag } from "../../../client/mirror/status/lag.ts";
import { MIRROR_STATES, type MirrorTopic } from "../../../config/mirror/model.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
} from "../../../metrics/family.ts";
import type { Selection } from "../../monitoring/selection.ts";
import { findProblems, type NodeState, PROBLEM_CODES } from "./health.ts";

export const MIRROR_METRICS = {
  topics: gauge("takhin_mirror_topics", "Mirror topics in the cluster, by state.", ["state"]),
  readOnly: gauge("takhin_mirror_topic_read_only", "1 for a mirror topic that is not promoted.", [
    "topic",
  ]),
  lag: gauge("takhin_mirror_lag_records", "Offsets of the source that are not yet committed here."),
  topicLag: gauge("takhin_mirror_topic_lag_records", "Mirror lag of a topic.", ["topic"]),
  unknown: gauge("takhin_mirror_lag_unknown_partitions", "Partitions whose mirror lag is unknown."),
  contactAge: gauge(
    "takhin_mirror_source_contact_age_seconds",
    "Longest time since the source responded for a partition, or since startup if it never has.",
  ),
  bytes: counter("takhin_mirror_copied_bytes_total", "Bytes copied from the source."),
  problems: gauge("takhin_mirror_problems", "Resources with a mirror problem in /health.", [
    "code",
  ]),
};

/** @param uptimeMs The time since the mirror started on this node. */
export function* mirrorFamilies(
  topics: ReadonlyMap<string, MirrorTopic>,
  report: NodeState,
  { topic: selected, showsNames }: Selection,
  uptimeMs: number,
): Steps<Family[]> {
  const lags: { topic: string; lag: number | null }[] = [];
  let unknown = 0;
  let ageMs: number | null = null;
  for (const { name, partitions } of report.topics ?? []) {
    yield;
    if (topics.get(name)?.state !== "mirroring" || (selected ?? name) !== name) continue;
    const ofPartitions = partitions.map(partitionLag);
    lags.push({ topic: name, lag: totalLag(ofPartitions) });
    unknown += ofPartitions.filter((lag) => lag === null).length;
    for (const { sourceAgeMs } of partitions) {
      // A new leader has no age yet, so the broker's last contact applies.
      ageMs = Math.max(ageMs ?? 0, sourceAgeMs ?? report.source?.listingAgeMs ?? uptimeMs);
    }
  }
  const named = showsNames ? lags : [];
  const byTopic = rows(
    MIRROR_METRICS.topicLag,
    named,
    ({ topic }) => labels({ topic }),
    ({ lag }) => lag,
  );
  const readOnly = rows(
    MIRROR_METRICS.readOnly,
    [...showsNames ? topics : []].filter(([name, { state }]) =>
      state !== "promoted" && (selected ?? name) === name
    ),
    ([topic]) => labels({ topic }),
    () => 1,
  );
  if (selected !== null) return [byTopic, readOnly];
  const findings = yield* findProblems(topics, report);
  const byState = Map.groupBy(topics.values(), ({ state }) => state);
  const ifKnown = (descriptor: Descriptor, value: number | null): Family =>
    rows(descriptor, value === null ? [] : [value], () => "", () => value);
  return [
    rows(
      MIRROR_METRICS.topics,
      MIRROR_STATES,
      (state) => labels({ state }),
      (state) => byState.get(state)?.length ?? 0,
    ),
    ifKnown(MIRROR_METRICS.lag, lags.length === 0 ? null : totalLag(lags.map(({ lag }) => lag))),
    ifKnown(MIRROR_METRICS.unknown, unknown),
    ifKnown(MIRROR_METRICS.contactAge, ageMs && ageMs / 1000),
    ifKnown(MIRROR_METRICS.bytes, report.copiedBytes ?? null),
    rows(
      MIRROR_METRICS.problems,
      PROBLEM_CODES,
      (code) => labels({ code }),
      (code) => findings.get(code)?.count ?? 0,
    ),
    byTopic,
    readOnly,
  ];
}
