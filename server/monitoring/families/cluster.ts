/** Metrics of the controller, the metadata quorum, and this node's replicas. */
import { isActive, type MetadataImage, NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import { countLedPartitions } from "../leader_partitions.ts";
import type { NodeView } from "../node_view.ts";

const gauge = (name: string, help: string, value: number) => single("gauge", name, help, value);
const counter = (name: string, help: string, value: number) => single("counter", name, help, value);

/** Counts the partitions of the whole cluster in one pass. */
function* countPartitions({ topicsByName }: MetadataImage): Steps<Record<string, number>> {
  const counts = { partitions: 0, offline: 0, imbalanced: 0 };
  for (const { partitions } of topicsByName.values()) {
    for (const { leader, replicas } of partitions) {
      counts.partitions++;
      if (leader === NO_LEADER) counts.offline++;
      if (leader !== replicas[0]) counts.imbalanced++;
    }
    yield;
  }
  return counts;
}

export function* controllerFamilies({ services, metadata }: NodeView): Steps<Family[]> {
  const { image, controller, config } = services;
  if (!config.list("process.roles").includes("controller")) return [];
  const { partitions, offline, imbalanced } = yield* countPartitions(image);
  const brokers = [...image.brokers.values()];
  const fenced = brokers.filter((broker) => broker.fenced).length;
  const metric = (name: string, help: string, value: number) =>
    gauge(`kafka_controller_kafkacontroller_${name}`, help, value);
  return [
    metric(
      "activecontrollercount",
      "1 if this node is the active controller.",
      Number(controller.isActive),
    ),
    metric("offlinepartitionscount", "Number of partitions without a leader.", offline),
    metric("globaltopiccount", "Number of topics in the cluster.", image.topicsByName.size),
    metric("globalpartitioncount", "Number of partitions in the cluster.", partitions),
    metric("activebrokercount", "Number of unfenced brokers.", brokers.length - fenced),
    metric("fencedbrokercount", "Number of fenced brokers.", fenced),
    metric(
      "preferredreplicaimbalancecount",
      "Number of partitions whose leader is not the preferred replica.",
      imbalanced,
    ),
    counter(
      "kafka_controller_controllerstats_uncleanleaderelections_total",
      "Unclean leader elections performed by this controller.",
      metadata.uncleanElections,
    ),
  ];
}

/** The cluster-wide metrics of kafka_exporter. Only the active controller reports them. */
export function brokerFamilies({ services: { image, controller } }: NodeView): Family[] {
  if (!controller.isActive) return [];
  const brokers = [...image.brokers.values()].filter(({ id }) => isActive(image, id));
  return [
    gauge("kafka_brokers", "Number of active brokers.", brokers.length),
    rows(
      { name: "kafka_broker_info", type: "gauge", help: "ID and address of each active broker." },
      brokers,
      ({ id, endpoints: [endpoint] }) =>
        labels({ id, address: endpoint === undefined ? "" : `${endpoint.host}:${endpoint.port}` }),
      () => 1,
    ),
  ];
}

export function quorumFamilies({ services: { nodeId, raft }, metadata }: NodeView): Family[] {
  const { leaderId, epoch } = raft.leaderAndEpoch;
  const isLeader = leaderId === nodeId;
  const state = isLeader ? "leader" : leaderId === NO_LEADER ? "unattached" : "follower";
  const rates = metadata.takePace();
  const metric = (name: string, help: string, value: number) =>
    gauge(`kafka_server_raftmetrics_${name}`, help, value);
  return [
    rows(
      {
        name: "kafka_server_raftmetrics_current_state",
        type: "gauge",
        help: "State of this node in the metadata quorum.",
      },
      [state],
      (each) => labels({ current_state: each }),
      () => 1,
    ),
    metric("current_leader", "ID of the quorum leader, or -1 if unknown.", leaderId),
    metric(
      "current_vote",
      "ID of the node that this node voted for, or -1.",
      isLeader ? nodeId : NO_LEADER,
    ),
    metric("current_epoch", "Current epoch of the metadata quorum.", epoch),
    metric("high_watermark", "High watermark of the metadata log.", raft.highWatermark),
    metric("log_end_offset", "Log end offset of the metadata log.", raft.logEndOffset),
    metric(
      "commit_latency_avg",
      "Average metadata commit latency in milliseconds.",
      rates.commitLatencyMs,
    ),
    metric(
      "append_records_rate",
      "Metadata records appended per second as the leader.",
      rates.appendedPerSecond,
    ),
    metric(
      "fetch_records_rate",
      "Metadata records fetched per second from the leader.",
      rates.fetchedPerSecond,
    ),
  ];
}

/** The replicas that this node hosts or leads (`ReplicaManager` in Kafka). */
export function* replicaFamilies({ services: { replicas }, metadata }: NodeView): Steps<Family[]> {
  const counts = yield* countLedPartitions(replicas);
  const { all, offline } = replicas.countReplicas();
  const metric = (name: string, help: string, value: number) =>
    gauge(`kafka_server_replicamanager_${name}`, help, value);
  const change = (name: string, help: string, value: number) =>
    counter(`kafka_server_replicamanager_${name}_total`, help, value);
  return [
    metric("partitioncount", "Number of partitions with a replica on this broker.", all),
    metric("leadercount", "Number of partitions that this broker leads.", counts.led),
    metric("offlinereplicacount", "Number of offline replicas on this broker.", offline),
    metric(
      "underreplicatedpartitions",
      "Number of under-replicated partitions that this broker leads.",
      counts.underReplicated,
    ),
    metric(
      "underminisrpartitioncount",
      "Number of partitions that this broker leads whose ISR is smaller than " +
        "min.insync.replicas.",
      counts.underMinIsr,
    ),
    metric(
      "atminisrpartitioncount",
      "Number of partitions that this broker leads whose ISR size equals min.insync.replicas.",
      counts.atMinIsr,
    ),
    change("isrshrinks", "ISR shrinks of partitions that this broker leads.", metadata.shrinks),
    change("isrexpands", "ISR expansions of partitions that this broker leads.", metadata.expands),
  ];
}
