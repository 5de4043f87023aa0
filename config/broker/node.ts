/** Broker configs for a node's identity, roles, listeners and lifecycle. */
import {
  boolean,
  type ConfigKeys,
  int,
  list,
  long,
  MAX_LONG,
  REQUIRED,
  safeToIgnore,
  string,
  UNUSED,
} from "../define.ts";

/** If a listener is mapped twice, the second protocol would silently replace a more secure one. */
function protocolConflict(value: string): string | null {
  const protocols = new Map<string, string>();
  for (const entry of value.toUpperCase().split(",")) {
    const [name, protocol = ""] = entry.split(":").map((part) => part.trim());
    const earlier = protocols.get(name) ?? protocol;
    const isWeaker = earlier.split("_").some((part) =>
      part !== "PLAINTEXT" && !protocol.includes(part)
    );
    if (isWeaker) return `${name} is mapped to both ${earlier} and ${protocol}; keep one of them`;
    protocols.set(name, protocol);
  }
  return null;
}

export const NODE_CONFIGS = {
  "process.roles": list(REQUIRED, {
    doc: 'Roles of the node: "broker", "controller" or both.',
    in: ["broker", "controller"],
    nonEmpty: true,
  }),
  "node.id": int(REQUIRED, {
    doc: "ID of the node, unique within the cluster.",
    min: 0,
  }),
  "broker.id": int(-1, {
    doc: "Legacy name of node.id. If both are set, they must be equal; -1 means unset.",
  }),
  "broker.rack": string(null, {
    doc: "Rack or availability zone of the broker. Clients can use it to fetch from a nearby " +
      "replica.",
  }),
  "listeners": list("PLAINTEXT://:9092", {
    doc: "Comma-separated listeners, each as NAME://host:port. An empty host binds to all " +
      "interfaces, and port 0 picks a free port. Unlike in Apache Kafka, a change requires a " +
      "restart.",
    nonEmpty: true,
    update: "per-broker",
  }),
  "advertised.listeners": list(null, {
    doc: "Addresses that clients and other brokers use to connect to this node, in the same " +
      "format as listeners. Defaults to listeners.",
    nonEmpty: true,
  }),
  "listener.security.protocol.map": string(
    "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
    {
      doc: "Security protocol of each listener, as NAME:PROTOCOL pairs. Required for listeners " +
        "that are not named after a protocol. Unlike in Apache Kafka, a change requires a " +
        "restart.",
      check: protocolConflict,
      update: "per-broker",
    },
  ),
  // Kafka rejects an empty list. It is Takhin's default, because a single node needs no controller
  // listener.
  "controller.listener.names": list(REQUIRED, {
    doc: "Names of the controller listeners. Brokers use the first one to connect to the " +
      "controllers.",
  }),
  "inter.broker.listener.name": string(null, {
    doc: "Name of the listener for traffic between brokers. Defaults to the listener named after " +
      "security.inter.broker.protocol.",
  }),
  "security.inter.broker.protocol": string("PLAINTEXT", {
    doc: "Security protocol for traffic between brokers. Do not set it together with " +
      "inter.broker.listener.name.",
    in: ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"],
  }),
  "early.start.listeners": list(null, {
    doc:
      "Listeners that start before the authorizer is ready. Defaults to the controller listeners.",
    ...safeToIgnore(UNUSED.earlyStart),
  }),
  "broker.heartbeat.interval.ms": int(2000, {
    doc: "Interval between a broker's heartbeats to the controller, in milliseconds.",
  }),
  "broker.session.timeout.ms": int(9000, {
    doc: "How long the controller waits for a broker's heartbeat before it fences the broker, in " +
      "milliseconds.",
  }),
  "initial.broker.registration.timeout.ms": int(60_000, {
    doc: "How long a broker tries to register with the controller quorum at startup before it " +
      "exits, in milliseconds.",
  }),
  "controlled.shutdown.enable": boolean(true, {
    doc: "Whether a broker moves partition leadership to other brokers before it shuts down.",
  }),
  "server.max.startup.time.ms": long(MAX_LONG, {
    doc: "Maximum startup time of a node, in milliseconds.",
    min: 0,
    internal: true,
    ...safeToIgnore(UNUSED.kafkaTests),
  }),
  "config.providers": list("", {
    doc: "Names of config providers, which load values such as secrets from outside the config " +
      "file. Set the class of each in config.providers.NAME.class.",
    update: "cluster-wide",
  }),
  "unstable.api.versions.enable": boolean(false, {
    doc: "Whether unstable API versions are advertised to clients.",
    internal: true,
    ...safeToIgnore("Takhin advertises only stable API versions."),
  }),
  "unstable.feature.versions.enable": boolean(false, {
    doc: "Whether unstable feature versions can be enabled.",
    internal: true,
    ...safeToIgnore("Takhin supports only stable feature versions."),
  }),
} as const satisfies ConfigKeys;
