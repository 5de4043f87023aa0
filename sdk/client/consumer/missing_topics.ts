/** A consumer waits for missing topics and partitions. Without a warning, a misspelled name looks like an empty topic. */
import process from "node:process";
import { partitionName } from "../../../client/admin/group_offsets.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { Consumption } from "./consumption.ts";

/** Applications often create their topics while their consumers start. */
const WARNING_DELAY_MS = 3_000;

export async function warnIfMissing({ cluster, scheduler, settings }: Consumption): Promise<void> {
  if (await scheduler.until(() => scheduler.isStopped, WARNING_DELAY_MS)) return;
  const names = settings.topics.map(({ name }) => name);
  const { topics } = await cluster.withRetries(() => cluster.metadata(names));
  const missing = topics.flatMap(({ name, errorCode, partitions }) => {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return [`topic "${name}"`];
    if (errorCode !== 0) return [];
    return (settings.partitions ?? [])
      .filter(({ topic, partition }) => topic === name && partition >= partitions.length)
      .map(({ topic, partition }) => `partition ${partitionName(topic, partition)}`);
  });
  if (missing.length === 0 || scheduler.isStopped) return;
  process.emitWarning(
    `The consumer is waiting for missing ${
      missing.join(", ")
    }: check its options, or create the topic or partition`,
    { code: "TAKHIN_UNKNOWN_TOPIC_OR_PARTITION" },
  );
}
