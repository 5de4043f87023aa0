/** The cluster as its controllers see it, the metadata quorum, and the partitions of this node. */
import { isActive, type MetadataImage, NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import { countLedPartitions } from "../leader_partitions.ts";
import type { NodeView } from "../node_view.ts";

const gauge = (name: string, help: string, value: number) => single("gauge", name, help, value);
const counter = (name: string, help: string, value: number) => single("counter", name, help, value);

/** Partitions of the whole cluster, counted in one pass. */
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
  const own = (name: string, help: string, value: number) =>
    gauge(`kafka_controller_kafkacontroller_${name}`, help, value);
  return [
    own("activecontrollercount", "1 on the active controller.", Number(controller.isActive)),
    own("offlinepartitionscount", "Partitions without a leader.", offline),
    own("globaltopiccount", "Topics of the cluster.", image.topicsByName.size),
    own("globalpartitioncount", "Partitions of the cluster.", partitions),
    own("activebrokercount", "Registered brokers that may serve.", brokers.length - fenced),
    own("fencedbrokercount", "Registered brokers that may not serve.", fenced),
    own(
      "preferredreplicaimbalancecount",
      "Partitions that another than their first replica leads.",
      imbalanced,
    ),
    counter(
      "kafka_controller_controllerstats_uncleanleaderelections_total",
      "Elections of a leader that was not in sync, by this controller.",
      metadata.uncleanElections,
    ),
  ];
}

/** What kafka_exporter tells once for a cluster; here the active controller does. */
export function brokerFamilies({ services: { image, controller } }: NodeView): Family[] {
  if (!controller.isActive) return [];
  const brokers = [...image.brokers.values()].filter(({ id }) => isActive(image, id));
  return [
    gauge("kafka_brokers", "Brokers that serve.", brokers.length),
    rows(
      { name: "kafka_broker_info", type: "gauge", help: "A broker and its address." },
      brokers,
      ({ id, endpoints: [endpoint] }) =>
        labels({ id, address: endpoint === undefined ? "" : `${endpoint.host}:${endpoint.port}` }),
      () => 1,
    ),
  ];
}

export function quorumFamilies({ services: { nodeId, raft }, metadata }: NodeView): Family[] {
  const { leaderId, epoch } = raft.leaderAndEpoch;
  const leads = leaderId === nodeId;
  const state = leads ? "leader" : leaderId === NO_LEADER ? "unattached" : "follower";
  const pace = metadata.takePace();
  const own = (name: string, help: string, value: number) =>
    gauge(`kafka_server_raftmetrics_${name}`, help, value);
  return [
    rows(
      {
        name: "kafka_server_raftmetrics_current_state",
        type: "gauge",
        help: "What this node is in the metadata quorum.",
      },
      [state],
      (each) => labels({ current_state: each }),
      () => 1,
    ),
    own("current_leader", "Id of the leader; -1 where none is known.", leaderId),
    own("current_vote", "Whom this node voted for; -1 for nobody.", leads ? nodeId : NO_LEADER),
    own("current_epoch", "Epoch of the metadata quorum.", epoch),
    own("high_watermark", "Up to where the metadata log is committed.", raft.highWatermark),
    own("log_end_offset", "End of the metadata log.", raft.logEndOffset),
    own("commit_latency_avg", "Milliseconds that a commit takes.", pace.commitLatencyMs),
    own("append_records_rate", "Records a second that the leader appends.", pace.appendedPerSecond),
    own("fetch_records_rate", "Records a second from the leader.", pace.fetchedPerSecond),
  ];
}

/** Replicas that this node has, and those that it leads (`ReplicaManager` in Kafka). */
export function* replicaFamilies({ services: { replicas }, metadata }: NodeView): Steps<Family[]> {
  const counts = yield* countLedPartitions(replicas);
  const { all, offline } = replicas.countReplicas();
  const own = (name: string, help: string, value: number) =>
    gauge(`kafka_server_replicamanager_${name}`, help, value);
  const change = (name: string, help: string, value: number) =>
    counter(`kafka_server_replicamanager_${name}_total`, help, value);
  return [
    own("partitioncount", "Partitions that this node has replicas of.", all),
    own("leadercount", "Partitions that this node leads.", counts.led),
    own("offlinereplicacount", "Replicas of this node that cannot be used.", offline),
    own(
      "underreplicatedpartitions",
      "Partitions that this node leads and of which replicas are not in sync.",
      counts.underReplicated,
    ),
    own(
      "underminisrpartitioncount",
      "Those with fewer replicas in sync than min.insync.replicas.",
      counts.underMinIsr,
    ),
    own("atminisrpartitioncount", "Those with just as many.", counts.atMinIsr),
    change("isrshrinks", "How often a replica fell out of sync.", metadata.shrinks),
    change("isrexpands", "How often a replica came into sync.", metadata.expands),
  ];
}
