/** `cluster add-voter|remove-voter|unregister`: who belongs to the cluster and its metadata quorum. */
import { type ClusterClient, parseAddress, requireNoError } from "../../../client/cluster.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { UpdateFeatures } from "../../../protocol/messages/57_update_features.ts";
import { UnregisterBroker } from "../../../protocol/messages/64_unregister_broker.ts";
import { AddRaftVoter } from "../../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../../protocol/messages/81_remove_raft_voter.ts";
import { type Command, ExitCode, InputError, onlyArgument } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { nodeId } from "./node_id.ts";
import { latestReplica, type Quorum, readNodes, readQuorum } from "./state.ts";

/** How long the quorum may take, in milliseconds. */
const TIMEOUT_MS = 30_000;

async function requireQuorum(cluster: ClusterClient): Promise<Quorum> {
  const quorum = await readQuorum(cluster);
  if (quorum !== null) return quorum;
  throw new InputError("most controllers do not answer; start them first");
}

/** The quorum, with a member that has no vote in it. Has the quorum name its voters' disks if it does not yet. */
async function requireObserver(cluster: ClusterClient, id: number) {
  for (let isRaised = false;; isRaised = true) {
    const { observers, nodes } = await requireQuorum(cluster);
    const observer = latestReplica(observers, id);
    if (observer === undefined) {
      throw new InputError(`node ${id} does not follow the metadata log, or has a vote already`);
    }
    if (isRaised || observer.replicaDirectoryId !== ZERO_UUID) return { observer, nodes };
    const answer = await cluster.ask(UpdateFeatures, {
      timeoutMs: TIMEOUT_MS,
      featureUpdates: [{ feature: "kraft.version", maxVersionLevel: 1 }],
    });
    requireNoError(answer.errorCode, answer.errorMessage);
  }
}

export const clusterAddVoter: Command = {
  name: "cluster add-voter",
  summary: "Gives a controller a vote in the metadata quorum.",
  usage: "cluster add-voter NODE HOST:PORT [OPTION]...",
  options: CONNECT_OPTIONS,
  notes:
    "HOST:PORT is where the node listens for controllers. It has to run already, and to follow the\n" +
    "metadata log: `cluster status` shows it as an observer. If the quorum's voters are fixed, its\n" +
    "kraft.version is raised to 1 before, which cannot be undone.",
  run(args) {
    const [id, address, ...more] = args.positional;
    if (address === undefined || more.length > 0) {
      throw new ArgumentError("give the node's id and its address for controllers");
    }
    const voterId = nodeId(id);
    const { host, port } = parseAddress(address);
    return withCluster(args, async (cluster) => {
      const { observer, nodes } = await requireObserver(cluster, voterId);
      // All controllers are reached by listeners of the same name.
      const name = nodes.flatMap(({ listeners }) => listeners)[0]?.name ?? "CONTROLLER";
      const answer = await cluster.ask(AddRaftVoter, {
        clusterId: null,
        timeoutMs: TIMEOUT_MS,
        voterId,
        voterDirectoryId: observer.replicaDirectoryId,
        listeners: [{ name, host, port }],
      });
      requireNoError(answer.errorCode, answer.errorMessage);
      printLine(`Node ${id} has a vote.`);
      return ExitCode.OK;
    });
  },
};

export const clusterRemoveVoter: Command = {
  name: "cluster remove-voter",
  summary: "Takes a controller's vote in the metadata quorum away.",
  usage: "cluster remove-voter NODE [OPTION]...",
  options: CONNECT_OPTIONS,
  notes: "Needs kraft.version 1.",
  run(args) {
    const voterId = nodeId(onlyArgument(args, "the node's id"));
    return withCluster(args, async (cluster) => {
      const { currentVoters } = await requireQuorum(cluster);
      const voter = currentVoters.find(({ replicaId }) => replicaId === voterId);
      if (voter === undefined) throw new InputError(`node ${voterId} has no vote`);
      const answer = await cluster.ask(RemoveRaftVoter, {
        clusterId: null,
        voterId,
        voterDirectoryId: voter.replicaDirectoryId,
      });
      requireNoError(answer.errorCode, answer.errorMessage);
      printLine(`Node ${voterId} has no vote any more.`);
      return ExitCode.OK;
    });
  },
};

export const clusterUnregister: Command = {
  name: "cluster unregister",
  summary: "Has the cluster forget a node that does not come back.",
  usage: "cluster unregister NODE [OPTION]...",
  options: CONNECT_OPTIONS,
  run(args) {
    const brokerId = nodeId(onlyArgument(args, "the node's id"));
    return withCluster(args, async (cluster) => {
      const { nodes } = await readNodes(cluster);
      if (nodes.find(({ id }) => id === brokerId)?.isUp) {
        throw new InputError(`node ${brokerId} is running and would register again; stop it first`);
      }
      const answer = await cluster.ask(UnregisterBroker, { brokerId });
      requireNoError(answer.errorCode, answer.errorMessage);
      printLine(`Node ${brokerId} is forgotten.`);
      return ExitCode.OK;
    });
  },
};
