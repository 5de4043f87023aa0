/** Derives the metadata quorum from settings for ZooKeeper or for Kafka's storage formatter. */
import { type Draft, type Listener, reject, splitList } from "./draft.ts";

const VOTERS = "controller.quorum.voters";
const BOOTSTRAP = "controller.quorum.bootstrap.servers";
const INITIAL_CONTROLLERS = "KAFKA_INITIAL_CONTROLLERS";
const ZOOKEEPER_VARIABLES = ["KAFKA_ZOOKEEPER_CONNECT", "KAFKA_CFG_ZOOKEEPER_CONNECT"];
const ZOOKEEPER_AUTHORIZERS = [
  "kafka.security.authorizer.AclAuthorizer",
  "kafka.security.auth.SimpleAclAuthorizer",
];

/** A value above 1 for any of these shows that the file has several brokers. */
const CLUSTER_SIGNS = [
  "broker.id",
  "offsets.topic.replication.factor",
  "transaction.state.log.replication.factor",
  "default.replication.factor",
  "min.insync.replicas",
];

/** `zookeeperFile` is the mounted file that sets `zookeeper.connect`, if there is one. */
export function completeQuorum(draft: Draft, zookeeperFile: string | undefined): void {
  applyInitialControllers(draft);
  applyStandalone(draft);
  const zookeeper = ZOOKEEPER_VARIABLES.find((name) => draft.variable(name) !== "") ??
    zookeeperFile;
  if (zookeeper === undefined) return;
  if (draft.get(VOTERS) !== "" || draft.get(BOOTSTRAP) !== "") {
    return draft.warn(`${zookeeper}: ignored; Takhin does not use ZooKeeper`);
  }
  const fix = `replace it with KRaft settings (process.roles, ${VOTERS} and a controller listener)`;
  const sign = CLUSTER_SIGNS.find((key) => Number(draft.get(key)) > 1);
  if (sign !== undefined) {
    reject(
      zookeeper,
      `Takhin does not use ZooKeeper, and ${sign}=${draft.get(sign)} suggests several brokers, ` +
        `which would become separate clusters; ${fix}, or remove it if this is the only broker`,
    );
  }
  draft.warn(
    `${zookeeper}: Takhin does not use ZooKeeper, so this node is a cluster of its own and will ` +
      `not join other brokers; if there are any, ${fix}`,
  );
}

/** KRaft's authorizer replaces those for ZooKeeper, and has the same ACL rules (KIP-801). */
export function replaceZookeeperAuthorizer(draft: Draft): void {
  const key = "authorizer.class.name";
  if (!draft.isFromKafka(key) || !ZOOKEEPER_AUTHORIZERS.includes(draft.get(key))) return;
  const origin = draft.originOf(key);
  draft.warn(`${origin}: using the built-in authorizer; ACLs in ZooKeeper do not apply`);
  draft.set(key, "org.apache.kafka.metadata.authorizer.StandardAuthorizer", origin);
}

/** Entries have the form `ID@HOST:PORT:DIRECTORY_ID`. Takhin discovers directory IDs (ADR 8). */
function applyInitialControllers(draft: Draft): void {
  const voters = splitList(draft.variable(INITIAL_CONTROLLERS))
    .map((entry) => entry.replace(/(:\d+):[\w-]{22}$/, "$1"));
  const isListed = voters.some((voter) => voter.startsWith(`${draft.get("node.id")}@`));
  // Any other node finds the quorum through its bootstrap servers.
  if (isListed || (voters.length > 0 && draft.get(BOOTSTRAP) === "")) {
    draft.setDefault(VOTERS, voters.join(","), INITIAL_CONTROLLERS);
  }
}

/** A controller whose only bootstrap server is itself is the first voter. */
function applyStandalone(draft: Draft): void {
  const servers = draft.list(BOOTSTRAP);
  if (!draft.isFromKafka(BOOTSTRAP) || servers.length !== 1 || !draft.hasRole("controller")) return;
  const isController = ({ name }: Listener): boolean => draft.controllerListeners.includes(name);
  const advertised = draft.listeners("advertised.listeners");
  const hosts = [
    "localhost",
    "127.0.0.1",
    draft.variable("HOSTNAME"),
    // An advertised controller listener is authoritative, because nodes may share a host.
    ...advertised.some(isController) ? [] : advertised.map(({ host }) => host),
  ];
  const isLocal = draft.listeners()
    .filter(isController)
    .some(({ port }) => hosts.some((host) => servers[0] === `${host}:${port}`));
  if (!isLocal || draft.get("node.id") === "") return;
  draft.setDefault(VOTERS, `${draft.get("node.id")}@${servers[0]}`, draft.originOf(BOOTSTRAP));
  draft.entries.delete(BOOTSTRAP);
}
