/**
 * Defaults that differ from Kafka's, because Kafka's default requires a cluster, does not exist, or
 * assumes a dedicated acceptor thread.
 */
import type { BrokerConfigName } from "./mod.ts";

export const ONE_NODE_DEFAULTS = {
  "process.roles": "broker,controller",
  "node.id": "1",
  "listeners": "PLAINTEXT://127.0.0.1:9092",
  // The event loop accepts one connection per iteration. If many clients connect simultaneously,
  // those that find the backlog full must wait for a second or more.
  "socket.listen.backlog.size": "1024",
  "controller.listener.names": "",
  "log.dir": "./data",
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
  "group.initial.rebalance.delay.ms": "0",
} as const satisfies { readonly [Name in BrokerConfigName]?: string };
