/** Names the source's topics. */
import type { SourceConfig, TableName } from "../config/source_config.ts";

const TOPIC_LENGTH_MAX = 249;

export function tableTopic(config: SourceConfig, { schema, name }: TableName): string {
  const topic = [config["topic.prefix"], schema, name].join(config["topic.delimiter"]);
  return topic.replace(/[^\w.-]/g, "_").slice(0, TOPIC_LENGTH_MAX);
}

export function transactionTopic(config: SourceConfig): string {
  return config["topic.prefix"] + config["topic.delimiter"] + config["topic.transaction"];
}

export function messageTopic(config: SourceConfig): string {
  return `${config["topic.prefix"]}.message`;
}

export function heartbeatTopic(config: SourceConfig): string {
  const prefix = config["topic.heartbeat.prefix"] || config["heartbeat.topics.prefix"] ||
    "__debezium-heartbeat";
  return config["topic.heartbeat.name"] ||
    prefix + config["topic.delimiter"] + config["topic.prefix"];
}
