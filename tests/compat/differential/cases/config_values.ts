/**
 * IncrementalAlterConfigs (44) with `validateOnly`: the values that each config of each resource
 * type accepts.
 */
import { CLIENT_METRICS_CONFIG_NAMES } from "../../../../config/client_metrics_config.ts";
import { KAFKA_GROUP_CONFIGS } from "../../../../config/group_config.ts";
import { KAFKA_TOPIC_CONFIGS } from "../../../../config/topic/topic_configs.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { SHARED_BROKER_CONFIGS } from "../shared_configs.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";

const VALUES = [
  "",
  " ",
  "x",
  "-2",
  "-1",
  "0",
  "1",
  " 5 ",
  "+5",
  "007",
  "0x10",
  "1.5",
  "0.5",
  "1e3",
  "2147483647",
  "2147483648",
  "9223372036854775807",
  "9223372036854775808",
  "true",
  "False",
  "a,b",
  "b, a,b",
  ",",
  "delete",
  "compact,delete",
  "delete,delete",
  "none",
  "gzip",
  "CreateTime",
  "earliest",
];

const SET = 0;

/** Kafka's ConfigResource types, each with a resource name and its configs. */
const RESOURCES: [type: number, name: string, keys: readonly string[]][] = [
  [2, "values-topic", Object.keys(KAFKA_TOPIC_CONFIGS)],
  [4, "1", Object.keys(SHARED_BROKER_CONFIGS)],
  [16, "values-metrics", CLIENT_METRICS_CONFIG_NAMES],
  [32, "values-group", Object.keys(KAFKA_GROUP_CONFIGS)],
];

export async function testConfigValues(target: Target): Promise<void> {
  await createTopic(target, "values-topic");
  for (const [resourceType, resourceName, keys] of RESOURCES) {
    for (const name of keys) {
      for (const value of VALUES) {
        const configs = [{ name, configOperation: SET, value }];
        await target.send(
          `${resourceType} ${name}=${JSON.stringify(value)}`,
          IncrementalAlterConfigs,
          1,
          {
            resources: [{ resourceType, resourceName, configs }],
            validateOnly: true,
          },
        );
      }
    }
  }
  await deleteTopics(target, ["values-topic"]);
}
