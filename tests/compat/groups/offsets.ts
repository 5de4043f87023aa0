/** Reads a group's offsets from the broker, directly and with Kafka's tools. */
import { ClusterClient } from "../../../client/cluster.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { CheckError, requireTrue } from "../report.ts";
import type { BrokerUnderTest } from "../tested_broker.ts";
import type { Offsets } from "./events.ts";

/** Returns the committed offsets, omitting partitions without one. Throws `KafkaError`. */
export async function fetchCommitted(
  { bootstrap }: BrokerUnderTest,
  groupId: string,
): Promise<Offsets> {
  using client = new ClusterClient({ bootstrapServers: bootstrap, clientId: "compat" });
  const committed = await committedOffsets(client, groupId);
  return new Map(Array.from(committed.values(), ({ partition, offset }) => [partition, offset]));
}

/** Returns a topic's log end offsets, using kafka-get-offsets. */
export async function endOffsets(
  { bootstrap }: BrokerUnderTest,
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
 * Checks with kafka-consumer-groups that no partition has lag. Throws `CheckError` for the first
 * that does.
 */
export async function requireAllCommitted(
  { bootstrap }: BrokerUnderTest,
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
        `partition ${partition} has committed offset ${committed}, log end offset ${logEnd} ` +
          `and lag ${lag}; expected both offsets to be ${end}`,
      );
    }
  }
  requireTrue(found.size === ends.size, `${found.size} partitions instead of ${ends.size}`);
  return `${found.size} partitions without lag`;
}
