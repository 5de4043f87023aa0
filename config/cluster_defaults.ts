/** The defaults that depend on the size of the cluster (ADR 88). */

/** From this many brokers on, topics get as many replicas by default. */
export const REPLICATED_BROKERS_MIN = 3;

/**
 * Kafka's defaults for the coordinators' topics. They also apply to fewer brokers if there are
 * several voters, so that these topics are not created before the brokers have registered.
 */
export const REPLICATED_INTERNAL_TOPICS = {
  "offsets.topic.replication.factor": "3",
  "transaction.state.log.replication.factor": "3",
  "transaction.state.log.min.isr": "2",
  "share.coordinator.state.topic.replication.factor": "3",
  "share.coordinator.state.topic.min.isr": "2",
} as const;

export const REPLICATED_TOPICS = {
  ...REPLICATED_INTERNAL_TOPICS,
  "default.replication.factor": "3",
} as const;

/** Returns the default `min.insync.replicas`, with which writes continue if one replica is down. */
export function minIsrFor(replicationFactor: number): number {
  return replicationFactor >= REPLICATED_BROKERS_MIN ? 2 : 1;
}
