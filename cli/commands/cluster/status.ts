/** `cluster status`: shows the nodes, the active controller, health problems and unhealthy partitions. */
import {
  type ClusterNode,
  type ClusterPartition,
  listReassignments,
  partitionLabel,
  readNodes,
  readPartitions,
} from "../../../client/admin/reassignment/layout.ts";
import { describeBacklog, readBacklogBytes } from "../../../client/admin/reassignment/backlog.ts";
import type { MonitoredCluster } from "../../../client/availability.ts";
import type { BrokerMonitor } from "../../../client/broker_monitor.ts";
import { type ClusterClient, ConnectionError } from "../../../client/cluster.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { hostAddresses } from "../../../lib/net/host_addresses.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withMonitoredCluster } from "../../connection/connect.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printError, printLine } from "../../format/output.ts";
import { table } from "../../format/table.ts";
import { migrationStatus, printMigration } from "./migration.ts";
import { minIsrOneTopics, printMinIsrOneTopics, readReplicatedMinIsr } from "./min_isr.ts";
import { isCurrent, peerStatus, printPeerStatus, readPeerReports } from "./peer_status.ts";
import {
  latestReplica,
  type Quorum,
  readController,
  stalledVoters,
} from "../../../client/admin/quorum.ts";
import { printProblems, problemStatus, readProblemReports } from "./problems.ts";
import { printRisks, readFutureTopics, risksOf } from "./risks.ts";
import { printStorage, readStorage } from "./storage_status.ts";

/** Further partitions are only counted; the JSON output has all of them. */
const SHOWN_MAX = 20;

const NO_QUORUM = { leaderId: -1, currentVoters: [], observers: [] };

interface NodeStatus extends ClusterNode {
  /** The role in the metadata quorum. An observer replicates the log but does not vote. */
  readonly role: "controller" | "voter" | "observer" | null;
  /** The node's lag on the metadata log in records, or null if unknown. */
  readonly metadataLag: number | null;
  readonly leads: number;
  readonly replicas: number;
  /** The number of this node's replicas that are not in the ISR, except new ones of a reassignment. */
  readonly behind: number;
}

/** By `partitionLabel`, the replicas that are expected not to be in the ISR. */
type Joining = ReadonlyMap<string, readonly number[]>;

function outOfSync(partition: ClusterPartition, joining: Joining): number[] {
  const excused = joining.get(partitionLabel(partition)) ?? [];
  return partition.replicas.filter((id) => !partition.inSync.includes(id) && !excused.includes(id));
}

/** Finds the new replicas of reassignments. Metadata does not distinguish them from lagging ones. */
async function readJoining(
  cluster: ClusterClient,
  partitions: readonly ClusterPartition[],
): Promise<Joining> {
  const suspects = partitions.filter(({ replicas, inSync }) => inSync.length < replicas.length);
  if (suspects.length === 0) return new Map();
  try {
    const ongoing = await listReassignments(cluster);
    // A reassignment may have ended since the partitions were read.
    const current = await readPartitions(cluster);
    return new Map<string, readonly number[]>([
      ...current.map((each) => [partitionLabel(each), each.inSync] as const),
      ...ongoing.map((each) => [partitionLabel(each), each.adding] as const),
    ]);
  } catch (error) {
    if (!(error instanceof KafkaError || error instanceof ConnectionError)) throw error;
    printError(`new replicas of reassignments may be listed as out of sync: ${error.message}`);
    return new Map();
  }
}

function statusOf(
  node: ClusterNode,
  partitions: readonly ClusterPartition[],
  quorum: Quorum | null,
  joining: Joining,
): NodeStatus {
  const { id } = node;
  const { leaderId, currentVoters, observers } = quorum ?? NO_QUORUM;
  const voter = currentVoters.find(({ replicaId }) => replicaId === id);
  // A process with the voter's node ID but another directory ID is only an observer.
  const isFetching = voter !== undefined && !stalledVoters(quorum!).includes(voter);
  const state = isFetching ? voter : latestReplica([...currentVoters, ...observers], id);
  const end = currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? -1;
  const isKnown = state !== undefined && state.logEndOffset >= 0 && end >= 0;
  const hosted = partitions.filter(({ replicas }) => replicas.includes(id));
  return {
    ...node,
    role: id === leaderId ? "controller" : !state ? null : state === voter ? "voter" : "observer",
    metadataLag: isKnown ? end - state.logEndOffset : null,
    leads: partitions.filter(({ leader }) => leader === id).length,
    replicas: hosted.length,
    behind: hosted.filter((each) => outOfSync(each, joining).includes(id)).length,
  };
}

/** Returns what each running node that is out of sync must still copy. Null means unknown. */
function readBacklogs(
  cluster: ClusterClient,
  nodes: readonly ClusterNode[],
  partitions: readonly ClusterPartition[],
  joining: Joining,
): Promise<{ nodeId: number; bytes: number | null }[]> {
  const running = nodes.filter(({ isUp }) => isUp);
  return Promise.all(running.flatMap(({ id: nodeId }) => {
    const lagging = partitions.filter((each) =>
      each.leader !== null && outOfSync(each, joining).includes(nodeId)
    );
    if (lagging.length === 0) return [];
    return readBacklogBytes(cluster, running, nodeId, lagging).then((bytes) => ({ nodeId, bytes }));
  }));
}

async function findUnresponsive(
  monitor: BrokerMonitor,
  nodes: readonly ClusterNode[],
): Promise<number[]> {
  const unfenced = nodes.filter(({ isUp }) => isUp);
  const responded = await Promise.all(unfenced.map((node) => monitor.responds(node)));
  return unfenced.filter((_, i) => !responded[i]).map(({ id }) => id);
}

export async function readStatus(monitored: MonitoredCluster, resolve = hostAddresses) {
  const { cluster, monitor } = monitored;
  const startMs = cluster.clock.monotonic();
  const { nodes: known } = await readNodes(cluster);
  // If this machine's CPU or DNS is slow, the brokers must not appear to be down. Failed lookups recur in the requests.
  await Promise.allSettled(known.filter(({ isUp }) => isUp).map(({ host }) => resolve(host)));
  monitor.allowForConnect(cluster.clock.monotonic() - startMs);
  const reports = await readPeerReports(monitored, known);
  // The bootstrap server may be isolated from the controller, and have an outdated view.
  const latest = known.find(({ id }) => id === reports[0]?.nodeId);
  // A node without a report, such as one of an older release, may know more than an outdated one.
  const haveAllReported = known.every(({ id, isUp }) =>
    !isUp || reports.some(({ nodeId }) => nodeId === id)
  );
  if (latest !== undefined && (haveAllReported || isCurrent(reports[0]))) cluster.prefer(latest);
  const { clusterId, nodes: registered } = await readNodes(cluster);
  const assigned = await readPartitions(cluster);
  const minIsr = await readReplicatedMinIsr(cluster, assigned);
  const [problemReports, storage, future] = await Promise.all([
    readProblemReports(monitored, registered, reports),
    readStorage(monitored, registered),
    readFutureTopics(monitored, registered, assigned),
  ]);
  // Sent last, because it blocks later responses on the connection while it waits for a leader.
  const { quorum, controller } = await readController(cluster);
  // Without a controller, dead brokers are not fenced and remain leaders in the metadata.
  const dead = controller === null ? await findUnresponsive(monitor, registered) : [];
  const nodes = registered.map((node) => dead.includes(node.id) ? { ...node, isUp: false } : node);
  const partitions = assigned.map((each) =>
    dead.includes(each.leader ?? -1) ? { ...each, leader: null } : each
  );
  const joining = controller === null ? new Map() : await readJoining(cluster, partitions);
  const peers = peerStatus(reports, nodes);
  const backlogs = await readBacklogs(cluster, nodes, partitions, joining);
  const status = {
    clusterId,
    controller,
    epoch: quorum?.leaderEpoch ?? null,
    nodes: nodes.map((node) => statusOf(node, partitions, quorum, joining)),
    partitions: partitions.length,
    underReplicated: partitions.filter((each) =>
      each.leader !== null && outOfSync(each, joining).length > 0
    ),
    backlogs,
    offline: partitions.filter(({ leader }) => leader === null),
    votersNotFetching: (quorum === null ? [] : stalledVoters(quorum))
      .map(({ replicaId: id, replicaDirectoryId: directoryId }) => ({ id, directoryId })),
    minIsrOneTopics: minIsr && minIsrOneTopics(minIsr),
    risks: risksOf({ nodes, partitions, minIsr, quorum, reports, ...future }),
    storage,
    ...peers,
    ...problemStatus({ nodes, quorum, problemReports, storage, reports, ...peers }),
    migration: migrationStatus(reports),
  };
  return { status, quorum };
}

export type Status = Awaited<ReturnType<typeof readStatus>>["status"];

function printNodes({ nodes, reportingNodes }: Status): void {
  const header = "NODE,ADDRESS,RACK,STATE,QUORUM-ROLE,METADATA-LAG,LEADERS,REPLICAS,OUT-OF-SYNC";
  const rows = nodes.map((node) => [
    node.id,
    node.host === "" ? null : `${node.host}:${node.port}`,
    node.rack,
    node.isUp ? "up" : reportingNodes.includes(node.id) ? "fenced" : "down",
    node.role,
    node.metadataLag,
    node.leads,
    node.replicas,
    node.behind,
  ]);
  table(header.split(","), rows).forEach(printLine);
}

function printPartitions(label: string, partitions: readonly ClusterPartition[]): void {
  printLine(`${label}: ${partitions.length === 0 ? "none" : partitions.length}`);
  for (const partition of partitions.slice(0, SHOWN_MAX)) {
    const { leader, replicas, inSync } = partition;
    printLine(
      `  ${partitionLabel(partition)}  leader ${leader ?? "none"}  replicas ${replicas}  ISR ` +
        `${inSync.length === 0 ? "none" : inSync}`,
    );
  }
  const more = partitions.length - SHOWN_MAX;
  if (more > 0) printLine(`  and ${more} more (--json shows all)`);
}

function printStatus(status: Status, quorum: Quorum | null): void {
  const { controller, epoch, votersNotFetching } = status;
  const parts = [
    `cluster ${status.clusterId}`,
    controller === null
      ? "no controller"
      : `controller ${controller} (${quorum === null ? "ZooKeeper mode" : `epoch ${epoch}`})`,
    pluralize(status.nodes.length, "node"),
    pluralize(status.partitions, "partition"),
  ];
  printLine(`${parts.join("  ")}\n`);
  if (controller === null) {
    printError(
      "no active controller: most controllers are unreachable; showing the last known state",
    );
  }
  printNodes(status);
  printPeerStatus(status);
  printLine("");
  printProblems(status, status.nodes);
  printMigration(
    status.migration,
    status.migration !== null || status.storage.some(({ report }) => report),
  );
  if (votersNotFetching.length > 0) {
    printLine(
      `voters not fetching: ${votersNotFetching.length} of ${quorum!.currentVoters.length}`,
    );
  }
  for (const { id, directoryId } of votersNotFetching) {
    printLine(`  node ${id}  directory ${directoryId}`);
  }
  printPartitions("offline partitions", status.offline);
  printPartitions("under-replicated partitions", status.underReplicated);
  for (const { nodeId, bytes } of status.backlogs) {
    const backlog = describeBacklog(bytes);
    if (backlog !== null) printLine(`  node ${nodeId} ${backlog}`);
  }
  printMinIsrOneTopics(status.minIsrOneTopics);
  printRisks(status.risks);
  printStorage(status.storage);
}

export const clusterStatus: Command = {
  name: "cluster status",
  summary: "Show nodes, health problems, and offline or under-replicated partitions",
  usage: "cluster status [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes:
    "Columns:\n  STATE         up, down, or fenced: running, but excluded by the controller\n" +
    "  QUORUM-ROLE   Active controller, voter or observer\n  METADATA-LAG  Metadata " +
    "log records that the node has not replicated yet\n  LEADERS       Partitions that the " +
    "node leads\n  OUT-OF-SYNC   Replicas on the node that are not in the ISR, except those being added\n" +
    "  DAMAGED       Logs on the node that are damaged now\n" +
    "  REPAIRED      Repairs since the node started\n" +
    "  LAST-SCRUB    When the node last finished verifying all its replicas\n\n" +
    "It lists the health problems of all brokers, worst first. This needs Describe and\n" +
    "DescribeConfigs on the cluster.\n\n" +
    "With three or more nodes, it lists as risks whatever the loss of one node would stop. Topics\n" +
    "that you lack the Describe permission for are not checked.",
  run(args) {
    noArguments(args);
    return withMonitoredCluster(args, async (monitored) => {
      const { status, quorum } = await readStatus(monitored);
      if (args.has("json")) printLine(JSON.stringify(status));
      else printStatus(status, quorum);
      return ExitCode.OK;
    });
  },
};
