/**
 * `cluster add-voter|remove-voter|unregister`: changes the membership of the cluster and its
 * metadata quorum.
 */
import { unregisterBroker } from "../../../client/admin/brokers.ts";
import {
  addVoter,
  enableDynamicQuorum,
  latestReplica,
  type Quorum,
  readQuorum,
  removeVoter,
} from "../../../client/admin/quorum.ts";
import { readNodes } from "../../../client/admin/reassignment/layout.ts";
import { type ClusterClient, parseAddress } from "../../../client/cluster.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, onlyArgument } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { nodeId } from "./node_id.ts";
import { printResult } from "./result.ts";

const OPTIONS = { ...CONNECT_OPTIONS, json: JSON_OPTION } as const;

async function requireQuorum(cluster: ClusterClient): Promise<Quorum> {
  const quorum = await readQuorum(cluster);
  if (quorum !== null) return quorum;
  throw new InputError("no active controller; start a majority of the controllers first");
}

/**
 * Finds an observer of the quorum. Upgrades `kraft.version` to 1 if the quorum does not track
 * directory IDs yet.
 */
async function requireObserver(cluster: ClusterClient, id: number) {
  for (let isUpgraded = false;; isUpgraded = true) {
    const { observers, nodes } = await requireQuorum(cluster);
    const observer = latestReplica(observers, id);
    if (observer === undefined) {
      throw new InputError(
        `node ${id} is not an observer: it is not fetching the metadata log, or is already a ` +
          "voter",
      );
    }
    if (isUpgraded || observer.replicaDirectoryId !== ZERO_UUID) return { observer, nodes };
    await enableDynamicQuorum(cluster);
  }
}

export const clusterAddVoter: Command = {
  name: "cluster add-voter",
  summary: "Add a controller to the metadata quorum",
  usage: "cluster add-voter NODE HOST:PORT [OPTION]...",
  options: OPTIONS,
  notes: "HOST:PORT is the node's controller listener. The node must be running and shown as an " +
    "observer\nby `takhin cluster status`. A static quorum is first upgraded to " +
    "kraft.version 1, which cannot\nbe undone.",
  run(args) {
    const [id, address, ...more] = args.positional;
    if (address === undefined || more.length > 0) {
      throw new ArgumentError("expected a node ID and the HOST:PORT of its controller listener");
    }
    const voterId = nodeId(id);
    const { host, port } = parseAddress(address);
    return withCluster(args, async (cluster) => {
      const { observer, nodes } = await requireObserver(cluster, voterId);
      // All controllers use the same listener name.
      const name = nodes.flatMap(({ listeners }) => listeners)[0]?.name ?? "CONTROLLER";
      await addVoter(cluster, observer, { name, host, port });
      printResult(args, { addedVoter: voterId, directoryId: observer.replicaDirectoryId }, [
        `Added node ${id} as a voter.`,
      ]);
      return ExitCode.OK;
    });
  },
};

export const clusterRemoveVoter: Command = {
  name: "cluster remove-voter",
  summary: "Remove a controller from the metadata quorum",
  usage: "cluster remove-voter NODE [OPTION]...",
  options: OPTIONS,
  notes: "Requires a dynamic quorum (kraft.version 1).",
  run(args) {
    const voterId = nodeId(onlyArgument(args, "node ID"));
    return withCluster(args, async (cluster) => {
      const { currentVoters } = await requireQuorum(cluster);
      const voter = currentVoters.find(({ replicaId }) => replicaId === voterId);
      if (voter === undefined) throw new InputError(`node ${voterId} is not a voter`);
      await removeVoter(cluster, voter);
      printResult(args, { removedVoter: voterId, directoryId: voter.replicaDirectoryId }, [
        `Removed node ${voterId} from the voters.`,
      ]);
      return ExitCode.OK;
    });
  },
};

export const clusterUnregister: Command = {
  name: "cluster unregister",
  summary: "Unregister a broker that has been permanently removed",
  usage: "cluster unregister NODE [OPTION]...",
  options: OPTIONS,
  run(args) {
    const brokerId = nodeId(onlyArgument(args, "node ID"));
    return withCluster(args, async (cluster) => {
      const { nodes } = await readNodes(cluster);
      if (nodes.find(({ id }) => id === brokerId)?.isUp) {
        throw new InputError(
          `broker ${brokerId} is running and would register again; stop it first`,
        );
      }
      await unregisterBroker(cluster, brokerId);
      printResult(args, { unregisteredBroker: brokerId }, [`Unregistered broker ${brokerId}.`]);
      return ExitCode.OK;
    });
  },
};
