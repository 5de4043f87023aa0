/** Broker configs for topic creation and deletion. */
import {
  boolean,
  className,
  type ConfigKeys,
  int,
  onlyBuiltIn,
  securityRelevant,
  UNUSED,
} from "../define.ts";

export const TOPIC_CREATION_CONFIGS = {
  "auto.create.topics.enable": boolean(true, {
    doc: "Whether a topic is created automatically when a client requests its metadata and it " +
      "does not exist.",
  }),
  "delete.topic.enable": boolean(true, {
    doc: "Whether topics can be deleted.",
  }),
  "num.partitions": int(1, {
    doc: "Default number of partitions for a new topic.",
    min: 1,
  }),
  "default.replication.factor": int(1, {
    doc: "Default replication factor for a new topic. The default is 3 from three brokers on.",
  }),
  "create.topic.policy.class.name": className(null, {
    doc: "Java class that implements Kafka's CreateTopicPolicy.",
    ...securityRelevant(
      UNUSED.jvm,
      onlyBuiltIn(
        [],
        "the policy would not be enforced. Remove the key, and restrict Create with ACLs",
      ),
    ),
  }),
  "alter.config.policy.class.name": className(null, {
    doc: "Java class that implements Kafka's AlterConfigPolicy.",
    ...securityRelevant(
      UNUSED.jvm,
      onlyBuiltIn(
        [],
        "the policy would not be enforced. Remove the key, and restrict AlterConfigs with ACLs",
      ),
    ),
  }),
} as const satisfies ConfigKeys;
