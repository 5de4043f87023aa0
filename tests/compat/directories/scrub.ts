/** Checks that Takhin does not mistake the changes of Apache Kafka for damage. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { readPartition } from "../../support/records.ts";
import { requireSame } from "../report.ts";
import { TOPIC_KINDS } from "./kinds.ts";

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
  await eventually("a full scrub has completed", async () => {
    const text = await scrape(httpAddress);
    return SCRUB_TIMES.every((name) => Number(valueOf(text, name)) * 1000 > sinceMs) || undefined;
  });
  const text = await scrape(httpAddress);
  for (const name of DAMAGE_COUNTS) requireSame(valueOf(text, name), "0", name);
}

async function scrape(httpAddress: string): Promise<string> {
  return await (await fetch(`http://${httpAddress}/metrics`)).text();
}

function valueOf(metrics: string, name: string): string {
  return new RegExp(`^${name} (.+)$`, "m").exec(metrics)?.[1] ?? "missing";
}
