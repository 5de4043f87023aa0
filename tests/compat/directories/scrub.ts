/** Checks that Takhin does not mistake the changes of Apache Kafka for damage. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { readPartition } from "../../support/records.ts";
import { requireSame } from "../report.ts";
import { TOPIC_KINDS } from "./kinds.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";

const SCRUB_TIMES = [
  "takhin_last_scrub_timestamp_seconds",
  "takhin_metadata_last_scrub_timestamp_seconds",
];
const DAMAGE_COUNTS = [
  "takhin_replica_damage_total",
  "takhin_metadata_damaged",
  "takhin_metadata_repairs_total",
];

/** Waits until compaction and retention have removed records that this round wrote. */
export async function waitForCleanup(client: ClusterClient, round: number): Promise<void> {
  await eventually("compaction and retention have run", async () => {
    const start = await listOffset(client, "retained", 0, EARLIEST);
    const { length } = await readPartition(client, "compacted", 0, 0);
    const { retained, compacted } = TOPIC_KINDS;
    return (start > round * retained.records! && length < compacted.records!) || undefined;
  });
}

/**
 * Waits until all logs and the metadata were scrubbed after `sinceMs`. Throws `CheckError` if the
 * node has found damage since it started.
 */
export async function requireCleanScrub(httpAddress: string, sinceMs: number): Promise<void> {
  const url = `http://${httpAddress}`;
  await eventually("a full scrub has completed", async () => {
    const { values } = await ScrapedMetrics.from(url);
    return SCRUB_TIMES.every((name) => Number(values.get(name)) * 1000 > sinceMs) || undefined;
  });
  const { values } = await ScrapedMetrics.from(url);
  for (const name of DAMAGE_COUNTS) requireSame(`${values.get(name)}`, "0", name);
}
