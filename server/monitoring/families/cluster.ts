/** Metrics of the controller, the metadata quorum, and this node's replicas. */
import { isActive, type MetadataImage, NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { counter, type Family, gauge, labels, rows, single } from "../../../metrics/family.ts";
import { countLedPartitions } from "../leader_partitions.ts";
import type { NodeView } from "../node_view.ts";

const CONTROLLER = "kafka_controller_kafkacontroller_";
const RAFT = "kafka_server_raftmetrics_";
const REPLICA_MANAGER = "kafka_server_replicamanager_";

export const CONTROLLER_METRICS = {
  isActive: gauge(`${CONTROLLER}activecontrollercount`, "1 if this node is the active controller."),
  offline: gauge(`${CONTROLLER}offlinepartitionscount`, "Number of partitions without a leader."),
  topics: gauge(`${CONTROLLER}globaltopiccount`, "Number of topics in the cluster."),
  partitions: gauge(`${CONTROLLER}globalpartitioncount`, "Number of partitions in the cluster."),
  unfenced: gauge(`${CONTROLLER}activebrokercount`, "Number of unfenced brokers."),
  fenced: gauge(`${CONTROLLER}fencedbrokercount`, "Number of fenced brokers."),
  imbalanced: gauge(
    `${CONTROLLER}preferredreplicaimbalancecount`,
    "Number of partitions whose leader is not the preferred replica.",
  ),
  uncleanElections: counter(
    "kafka_controller_controllerstats_uncleanleaderelections_total",
    "Unclean leader elections performed by this controller.",
  ),
  brokers: gauge("kafka_brokers", "Number of active brokers."),
  brokerInfo: gauge("kafka_broker_info", "ID and address of each active broker.", [
    "id",
    "address",
  ]),
};

export const QUORUM_METRICS = {
  state: gauge(`${RAFT}current_state`, "State of this node in the metadata quorum.", [
    "current_state",
  ]),
  leader: gauge(`${RAFT}current_leader`, "ID of the quorum leader, or -1 if unknown."),
  vote: gauge(`${RAFT}current_vote`, "ID of the node that this node voted for, or -1."),
  epoch: gauge(`${RAFT}current_epoch`, "Current epoch of the metadata quorum."),
  highWatermark: gauge(`${RAFT}high_watermark`, "High watermark of the metadata log."),
  logEndOffset: gauge(`${RAFT}log_end_offset`, "Log end offset of the metadata log."),
  commitLatency: gauge(
    `${RAFT}commit_latency_avg`,
    "Average metadata commit latency in milliseconds.",
  ),
  appendRate: gauge(
    `${RAFT}append_records_rate`,
    "Metadata records appended per second as the leader.",
  ),
  fetchRate: gauge(
    `${RAFT}fetch_records_rate`,
    "Metadata records fetched per second from the leader.",
  ),
};

export const REPLICA_METRICS = {
  hosted: gauge(
    `${REPLICA_MANAGER}partitioncount`,
    "Number of partitions with a replica on this broker.",
  ),
  led: gauge(`${REPLICA_MANAGER}leadercount`, "Number of partitions that this broker leads."),
  offline: gauge(
    `${REPLICA_MANAGER}offlinereplicacount`,
    "Number of offline replicas on this broker.",
  ),
  underReplicated: gauge(
    `${REPLICA_MANAGER}underreplicatedpartitions`,
    "Number of under-replicated partitions that this broker leads.",
  ),
  underMinIsr: gauge(
    `${REPLICA_MANAGER}underminisrpartitioncount`,
    "Number of partitions that this broker leads whose ISR is smaller than min.insync.replicas.",
  ),
  atMinIsr: gauge(
    `${REPLICA_MANAGER}atminisrpartitioncount`,
    "Number of partitions that this broker leads whose ISR size equals min.insync.replicas.",
  ),
  isrShrinks: counter(
    `${REPLICA_MANAGER}isrshrinks_total`,
    "ISR shrinks of partitions that this broker leads.",
  ),
  isrExpands: counter(
    `${REPLICA_MANAGER}isrexpands_total`,
    "ISR expansions of partitions that this broker leads.",
  ),
  maxLag: gauge(
    "kafka_server_replicafetchermanager_maxlag",
    "Largest lag of a follower on this broker, in offsets below the leader's high watermark. " +
      "Omitted instead of 0 if a follower cannot fetch.",
    ["clientId"],
  ),
};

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
  return [
    single(CONTROLLER_METRICS.isActive, Number(controller.isActive)),
    single(CONTROLLER_METRICS.offline, offline),
    single(CONTROLLER_METRICS.topics, image.topicsByName.size),
    single(CONTROLLER_METRICS.partitions, partitions),
    single(CONTROLLER_METRICS.unfenced, brokers.length - fenced),
    single(CONTROLLER_METRICS.fenced, fenced),
    single(CONTROLLER_METRICS.imbalanced, imbalanced),
    single(CONTROLLER_METRICS.uncleanElections, metadata.uncleanElections),
  ];
}

/** The cluster-wide metrics of kafka_exporter. Only the active controller reports them. */
export function brokerFamilies({ services: { image, controller } }: NodeView): Family[] {
  if (!controller.isActive) return [];
  const brokers = [...image.brokers.values()].filter(({ id }) => isActive(image, id));
  return [
    single(CONTROLLER_METRICS.brokers, brokers.length),
    rows(
      CONTROLLER_METRICS.brokerInfo,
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
  const rates = metadata.takeRates();
  return [
    rows(QUORUM_METRICS.state, [state], (each) => labels({ current_state: each }), () => 1),
    single(QUORUM_METRICS.leader, leaderId),
    single(QUORUM_METRICS.vote, isLeader ? nodeId : NO_LEADER),
    single(QUORUM_METRICS.epoch, epoch),
    single(QUORUM_METRICS.highWatermark, raft.highWatermark),
    single(QUORUM_METRICS.logEndOffset, raft.logEndOffset),
    single(QUORUM_METRICS.commitLatency, rates.commitLatencyMs),
    single(QUORUM_METRICS.appendRate, rates.appendedPerSecond),
    single(QUORUM_METRICS.fetchRate, rates.fetchedPerSecond),
  ];
}

/** The replicas that this node hosts or leads (`ReplicaManager` in Kafka). */
export function* replicaFamilies({ services: { replicas }, metadata }: NodeView): Steps<Family[]> {
  const counts = yield* countLedPartitions(replicas);
  const maxLag = yield* replicas.maxFollowerLag();
  const { all, offline } = replicas.countReplicas();
  return [
    single(REPLICA_METRICS.hosted, all),
    single(REPLICA_METRICS.led, counts.led),
    single(REPLICA_METRICS.offline, offline),
    single(REPLICA_METRICS.underReplicated, counts.underReplicated),
    single(REPLICA_METRICS.underMinIsr, counts.underMinIsr),
    single(REPLICA_METRICS.atMinIsr, counts.atMinIsr),
    single(REPLICA_METRICS.isrShrinks, metadata.shrinks),
    single(REPLICA_METRICS.isrExpands, metadata.expands),
    rows(REPLICA_METRICS.maxLag, ["Replica"], (clientId) => labels({ clientId }), () => maxLag),
  ];
}
