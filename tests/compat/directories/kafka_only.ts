/**
 * State that this test writes and reads only through Apache Kafka: transactions, quotas, users,
 * share groups, group configs and client metrics. It must survive while Takhin runs on the
 * directories.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { featureLevels } from "./describe_state.ts";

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
  (await featureLevels(client)).has("share.version");

export async function writeKafkaOnly(
  node: RunningNode,
  client: ClusterClient,
  tools: KafkaTools,
): Promise<void> {
  const address = ["--bootstrap-server", node.bootstrap];
  for (const [entity, config] of CONFIGS) {
    const args = [...entity.split(" "), "--add-config", config];
    await tools.mustRun("kafka-configs", [...address, "--alter", ...args]);
  }
  await tools.mustRun("kafka-producer-perf-test", [
    ...address,
    ..."--num-records 500 --record-size 50 --throughput -1".split(" "),
    ...`--topic ${TOPIC} --transactional-id billing --transaction-duration-ms 20`.split(" "),
  ]);
  if (!await hasShareGroups(client)) return;
  await eventually("a share group consumes records", async (observe) => {
    const { code, stderr, stdout } = await tools.run("kafka-console-share-consumer", [
      ...address,
      ...`--topic ${TOPIC} --group shared --max-messages 10 --timeout-ms 20000`.split(" "),
    ]);
    observe(stderr);
    return code === 0 && stdout !== "" ? true : undefined;
  });
}

export async function describeKafkaOnly(
  node: RunningNode,
  client: ClusterClient,
  tools: KafkaTools,
): Promise<string> {
  const address = ["--bootstrap-server", node.bootstrap];
  const outputs: string[] = [];
  for (const [entity] of CONFIGS) {
    outputs.push(
      await tools.mustRun("kafka-configs", [...address, "--describe", ...entity.split(" ")]),
    );
  }
  outputs.push(await tools.mustRun("kafka-transactions", [...address, "list"]));
  if (!await hasShareGroups(client)) return outputs.join("");
  const group = ["--describe", "--group", "shared"];
  for (const args of ["--offsets", "--state"]) {
    outputs.push(await tools.mustRun("kafka-share-groups", [...address, ...group, args]));
  }
  return outputs.join("");
}
