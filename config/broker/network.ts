/** Broker configs for connections and requests: limits, timeouts, buffers and threads. */
import { type ConfigKeys, int, long, MAX_INT, safeToIgnore, string, UNUSED } from "../define.ts";

export const NETWORK_CONFIGS = {
  "socket.request.max.bytes": int(104_857_600, {
    doc:
      "Maximum size of a request, in bytes. The broker closes a connection that sends a larger " +
      "one.",
    min: 1,
  }),
  "socket.listen.backlog.size": int(50, {
    doc: "Maximum number of pending connections in a listener's accept backlog. The operating " +
      "system may impose a lower limit.",
    min: 1,
  }),
  "socket.receive.buffer.bytes": int(102_400, {
    doc: "SO_RCVBUF size of client connections, in bytes; -1 uses the operating system's default.",
    ...safeToIgnore(UNUSED.socketBuffers),
  }),
  "socket.send.buffer.bytes": int(102_400, {
    doc: "SO_SNDBUF size of client connections, in bytes; -1 uses the operating system's default.",
    ...safeToIgnore(UNUSED.socketBuffers),
  }),
  "socket.connection.setup.timeout.ms": long(10_000, {
    doc: "Initial timeout for connecting to another node, in milliseconds, including DNS, TCP, " +
      "TLS and SASL. It doubles after each consecutive failure, up to " +
      "socket.connection.setup.timeout.max.ms. It is at least 2 seconds.",
  }),
  "socket.connection.setup.timeout.max.ms": long(30_000, {
    doc: "Maximum timeout for connecting to another node after repeated failures, in milliseconds.",
  }),
  "connections.max.idle.ms": long(600_000, {
    doc: "How long a connection can be idle before the broker closes it, in milliseconds.",
  }),
  "max.connections": int(MAX_INT, {
    doc: "Maximum number of client connections across all listeners. Connections of other nodes " +
      "are exempt. Unlike Apache Kafka, Takhin " +
      "has no per-listener limit: with a listener prefix, this key has no effect.",
    min: 0,
    update: "cluster-wide",
  }),
  "max.connections.per.ip": int(MAX_INT, {
    doc: "Maximum number of client connections from one IP address. Additional connections are " +
      "closed. Connections of other nodes are exempt.",
    min: 0,
    update: "cluster-wide",
  }),
  "max.connections.per.ip.overrides": string("", {
    doc:
      "Overrides of max.connections.per.ip, as comma-separated ADDRESS:COUNT pairs. Host names " +
      "are not resolved.",
    update: "cluster-wide",
  }),
  "max.connection.creation.rate": int(MAX_INT, {
    doc: "Maximum rate of new connections, per second. Connections above this rate are delayed. " +
      "Use the prefix listener.name.<name>. to limit one listener.",
    min: 0,
    update: "cluster-wide",
  }),
  "queued.max.request.bytes": long(-1, {
    doc: "Maximum total size of in-flight requests before the broker stops reading new ones, in " +
      "bytes; 0 or less means 256 MiB.",
  }),
  "queued.max.requests": int(500, {
    doc: "Maximum number of requests queued for Apache Kafka's request handler threads.",
    min: 1,
    ...safeToIgnore(UNUSED.threads),
  }),
  "max.request.partition.size.limit": int(2000, {
    doc: "Maximum number of partitions in one DescribeTopicPartitions response. The client pages " +
      "through the rest.",
    min: 1,
  }),
  "request.timeout.ms": int(30_000, {
    doc: "Timeout for requests to other nodes and for the replication of transaction state, in " +
      "milliseconds.",
  }),
  "num.network.threads": int(3, {
    doc: "Number of network threads per listener in Apache Kafka.",
    min: 1,
    update: "cluster-wide",
    ...safeToIgnore(UNUSED.threads),
  }),
  "num.io.threads": int(8, {
    doc: "Maximum number of threads that validate, recompress and encrypt produced batches. " +
      "Takhin starts them on demand, and leaves one core for the event loop. A change applies within a minute.",
    min: 1,
    update: "cluster-wide",
  }),
  "background.threads": int(10, {
    doc: "Number of threads for background tasks in Apache Kafka.",
    min: 1,
    update: "cluster-wide",
    ...safeToIgnore(UNUSED.threads),
  }),
} as const satisfies ConfigKeys;
