/** A single node grows into three, by the steps in docs/operate/cluster.md, while it is written to. */
import { type ClusterClient, requireNoError } from "../../../../client/cluster.ts";
import { applyMinIsr, planConfiguredMinIsr } from "../../../../client/admin/min_isr.ts";
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../../../protocol/messages/46_list_partition_reassignments.ts";
import { DescribeQuorum } from "../../../../protocol/messages/55_describe_quorum.ts";
import { UpdateFeatures } from "../../../../protocol/messages/57_update_features.ts";
import { AddRaftVoter } from "../../../../protocol/messages/80_add_raft_voter.ts";
import { CONTROLLER_PORT } from "../../core/machine.ts";
import { Admin, ADMIN_TIMEOUT_MS as timeoutMs } from "../../clusters/admin.ts";
import { checkCluster } from "./checks.ts";
import type { Deployment } from "../../clusters/deployment.ts";
import { SINGLE_NODE_CONFIG } from "../../clusters/shape.ts";
import { disrupt } from "../../faults/disruptions.ts";
import { PARTITIONS, TOPIC, Workload } from "./workload.ts";

const VOTERS = [1, 2, 3];

/** The coordinator types of FindCoordinator. Looking one up creates its internal topic. */
const KEY_TYPES = [0, 1, 2];

/** It has the format that the share coordinator requires, and the others accept any key. */
const KEY = "g:AAAAAAAAAAAAAAAAAAAABw:0";

const CLUSTER_CONFIG = {
  "controller.quorum.bootstrap.servers": VOTERS.map((id) => `10.0.0.${id}:${CONTROLLER_PORT}`)
    .join(),
};

/** One attempt of `cluster add-voter`. Returns whether the node is a voter. */
async function addVoter(client: ClusterClient, voterId: number): Promise<boolean> {
  const response = await client.request(DescribeQuorum, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  });
  requireNoError(response.errorCode, response.errorMessage);
  const [{ errorCode, currentVoters, observers }] = response.topics[0].partitions;
  requireNoError(errorCode);
  // A listed voter may be uncommitted and can still be dropped, so only the response to AddRaftVoter is trusted.
  const replica = [...currentVoters, ...observers].find(({ replicaId }) => replicaId === voterId);
  if (replica === undefined) return false;
  if (replica.replicaDirectoryId === ZERO_UUID) {
    const featureUpdates = [{ feature: "kraft.version", maxVersionLevel: 1 }];
    await client.request(UpdateFeatures, { timeoutMs, featureUpdates });
    return false;
  }
  const added = await client.request(AddRaftVoter, {
    clusterId: null,
    timeoutMs,
    voterId,
    voterDirectoryId: replica.replicaDirectoryId,
    listeners: [{ name: "CONTROLLER", host: `10.0.0.${voterId}`, port: CONTROLLER_PORT }],
  });
  if (added.errorCode === ErrorCode.DUPLICATE_VOTER) return true;
  requireNoError(added.errorCode, added.errorMessage);
  return true;
}

/** One attempt of `cluster rebalance --replication-factor 3`. Returns whether it has finished. */
async function replicate(client: ClusterClient, firstReplica: number): Promise<boolean> {
  const moving = await client.request(ListPartitionReassignments, { timeoutMs });
  requireNoError(moving.errorCode, moving.errorMessage);
  if (moving.topics.length > 0) return false;
  const replicas = [firstReplica, ...VOTERS.filter((id) => id !== firstReplica)];
  const topics = (await client.metadata(null)).topics.map(({ name, partitions }) => ({
    name: name!,
    partitions: partitions.filter(({ replicaNodes }) => replicaNodes.length < replicas.length)
      .map(({ partitionIndex }) => ({ partitionIndex, replicas })),
  })).filter(({ partitions }) => partitions.length > 0);
  if (topics.length > 0) {
    await client.request(AlterPartitionReassignments, { timeoutMs, topics });
    return false;
  }
  await applyMinIsr(client, await planConfiguredMinIsr(client, 3));
  return true;
}

export async function growFromOneNode(deployment: Deployment): Promise<void> {
  const { sim, machines } = deployment;
  for (const id of VOTERS) {
    machines.push(deployment.createMachine(id, [], { config: CLUSTER_CONFIG }));
  }
  const [first, ...added] = machines;
  const clusterConfig = first.config;
  first.config = {
    ...clusterConfig,
    ...SINGLE_NODE_CONFIG,
    "controller.quorum.bootstrap.servers": null,
  };
  await first.start();
  const admin = new Admin(deployment);
  const client = deployment.createClient();
  await admin.createTopic(TOPIC, PARTITIONS.length, 1);
  for (const keyType of KEY_TYPES) if (sim.chance(50)) await client.coordinatorOf(keyType, KEY);
  const workload = new Workload(deployment, "p");
  await disrupt(deployment, [first], sim.between(0, 1));

  sim.log("the operator reconfigures node 1");
  if (sim.chance(70)) await first.stop();
  first.crash("killed");
  first.config = clusterConfig;
  await first.start();
  for (const machine of added) machine.start();
  const disruptions = sim.watch(disrupt(deployment, machines, sim.between(0, 4)));
  const steps = sim.watch((async () => {
    for (const { id } of added) {
      await admin.repeat((client) => addVoter(client, id));
      sim.log(`the operator has added voter ${id}`);
    }
    const preferredLeader = sim.pick(VOTERS);
    await admin.repeat((client) => replicate(client, preferredLeader));
    await admin.createTopic("new", 1, -1);
    for (const keyType of KEY_TYPES) await client.coordinatorOf(keyType, `new-${KEY}`);
  })());
  await disruptions;
  await deployment.within("the operator's steps complete", steps);
  await checkCluster(deployment, [workload]);
}
