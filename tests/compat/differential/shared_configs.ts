/** The broker configs that both Apache Kafka and Takhin know, and that can therefore be compared. */
import { BROKER_CONFIGS, KAFKA_BROKER_CONFIGS } from "../../../config/broker/mod.ts";
import { REPLICATION_THROTTLE_CONFIGS } from "../../../config/broker/replication_throttle.ts";
import type { ConfigKeys } from "../../../config/define.ts";

/** Kafka accepts any value for a config that it does not know, and describes it as sensitive. */
export const SHARED_BROKER_CONFIGS: ConfigKeys = Object.fromEntries(
  Object.entries(BROKER_CONFIGS).filter(([name]) =>
    name in KAFKA_BROKER_CONFIGS ||
    (name in REPLICATION_THROTTLE_CONFIGS && !name.startsWith("takhin."))
  ),
);
