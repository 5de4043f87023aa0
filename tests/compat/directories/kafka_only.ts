/**
 * What only Apache Kafka writes into its folders so far: transactions, quotas, users, share groups, configs
 * of groups and client metrics. Takhin leaves it where it is.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { eventually } from "../eventually.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import type { RunningNode } from "../nodes.ts";
import { featureLevels } from "./show.ts";

const CONFIGS: readonly (readonly [entity: string, config: string])[] = [
  ["--entity-type users --entity-default", "producer_byte_rate=1000000000"],
  ["--entity-type users --entity-name alice", "SCRAM-SHA-256=[iterations=4096,password=secret]"],
  ["--entity-type clients --entity-name billing", "consumer_byte_rate=1000000000"],
  ["--entity-type groups --entity-name consumer", "consumer.session.timeout.ms=46000"],
  ["--entity-type groups --entity-name shared", "share.auto.offset.reset=earliest"],
  ["--entity-type client-metrics --entity-name all", "interval.ms=5000"],
];

const TOPIC = "transactional";

const hasShareGroups = async (client: ClusterClient) =>
  (await featureLevels(client)).get("share.version") === 1;

export async function writeKafkaOnly(
  node: RunningNode,
  client: ClusterClient,
  tools: KafkaTools,
): Promise<void> {
  const at = ["--bootstrap-server", node.bootstrap];
  for (const [entity, config] of CONFIGS) {
    const what = [...entity.split(" "), "--add-config", config];
    await tools.mustRun("kafka-configs", [...at, "--alter", ...what]);
  }
  await tools.mustRun("kafka-producer-perf-test", [
    ...at,
    ..."--num-records 500 --record-size 50 --throughput -1".split(" "),
    ...`--topic ${TOPIC} --transactional-id billing --transaction-duration-ms 20`.split(" "),
  ]);
  if (!await hasShareGroups(client)) return;
  await eventually("a share group reads", async (say) => {
    const { code, stderr, stdout } = await tools.run("kafka-console-share-consumer", [
      ...at,
      ...`--topic ${TOPIC} --group shared --max-messages 10 --timeout-ms 20000`.split(" "),
    ]);
    say(stderr);
    return code === 0 && stdout !== "" ? true : undefined;
  });
}

export async function showKafkaOnly(
  node: RunningNode,
  client: ClusterClient,
  tools: KafkaTools,
): Promise<string> {
  const at = ["--bootstrap-server", node.bootstrap];
  const shown: string[] = [];
  for (const [entity] of CONFIGS) {
    shown.push(await tools.mustRun("kafka-configs", [...at, "--describe", ...entity.split(" ")]));
  }
  shown.push(await tools.mustRun("kafka-transactions", [...at, "list"]));
  if (!await hasShareGroups(client)) return shown.join("");
  const group = ["--describe", "--group", "shared"];
  for (const what of ["--offsets", "--state"]) {
    shown.push(await tools.mustRun("kafka-share-groups", [...at, ...group, what]));
  }
  return shown.join("");
}
