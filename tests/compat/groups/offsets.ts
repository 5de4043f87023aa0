/** What a broker knows of a group's offsets: asked directly, and by Kafka's tools. */
import { ClusterClient } from "../../../client/cluster.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { CheckError, requireTrue } from "../report.ts";
import type { Subject } from "../subject.ts";
import type { Offsets } from "./events.ts";

/** The committed offsets; partitions that have none are left out. Throws `KafkaError`. */
export async function fetchCommitted({ bootstrap }: Subject, groupId: string): Promise<Offsets> {
  using client = new ClusterClient({ bootstrapServers: bootstrap, clientId: "compat" });
  const committed = await committedOffsets(client, groupId);
  return new Map(Array.from(committed.values(), ({ partition, offset }) => [partition, offset]));
}

/** Where a topic's partitions end, by kafka-get-offsets. */
export async function endOffsets(
  { bootstrap }: Subject,
  tools: KafkaTools,
  topic: string,
): Promise<Offsets> {
  const args = ["--bootstrap-server", bootstrap, "--topic", topic, "--time", "latest"];
  const output = await tools.mustRun("kafka-get-offsets", args);
  return new Map(
    output.trim().split("\n").map((line) => {
      const [, partition, offset] = line.split(":");
      return [Number(partition), Number(offset)];
    }),
  );
}

/**
 * Every partition's committed offset is where the partition ends, by kafka-consumer-groups.
 * Throws `CheckError` that names the first one for which it is not so.
 */
export async function requireAllCommitted(
  { bootstrap }: Subject,
  tools: KafkaTools,
  group: string,
  ends: Offsets,
): Promise<string> {
  const args = ["--bootstrap-server", bootstrap, "--describe", "--group", group];
  const output = await tools.mustRun("kafka-consumer-groups", args);
  const rows = output.split("\n").map((line) => line.split(/\s+/)).filter(([name]) =>
    name === group
  );
  const found = new Map(rows.map(([, , ...columns]) => [Number(columns[0]), columns]));
  for (const [partition, end] of ends) {
    const [, committed, logEnd, lag] = found.get(partition) ?? [];
    if (committed !== String(end) || logEnd !== String(end) || lag !== "0") {
      throw new CheckError(
        `partition ${partition} is committed up to offset ${committed} of ${logEnd} ` +
          `with a lag of ${lag}; it ends at ${end}`,
      );
    }
  }
  requireTrue(found.size === ends.size, `${found.size} partitions instead of ${ends.size}`);
  return `${found.size} partitions without lag`;
}
