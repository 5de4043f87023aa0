/** Lists the transactions of all coordinators, and determines whether any can be missing. */
import { TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../protocol/messages/66_list_transactions.ts";
import { PatternType, ResourceType } from "../../security/acl.ts";
import { ascending, ifAvailable } from "../availability.ts";
import type { BrokerMonitor } from "../broker_monitor.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import { describeAcls } from "./acls.ts";
import { brokerMetadata } from "./brokers.ts";
import { describeTransactions } from "./transactions.ts";

/** No ACL is expected to name this transactional ID, or one that ends with it. */
const PROBE_ID = "~takhin-permission-probe";

/** A broker lists only what it leads in its own metadata, so `led` has the leader epochs that it held throughout. */
async function listOn(cluster: ClusterClient, node: Node, producerIdFilters: readonly number[]) {
  const readLed = async () =>
    (await brokerMetadata(cluster, node, [TRANSACTION_STATE_TOPIC])).topics[0].partitions
      .filter(({ leaderId }) => leaderId === node.id)
      .map(({ partitionIndex, leaderEpoch }) => `${partitionIndex} ${leaderEpoch}`);
  const before = new Set(await readLed());
  const listed = await cluster.sendToNode(node, ListTransactions, { producerIdFilters });
  requireNoError(listed.errorCode);
  const ids = listed.transactionStates.map(({ transactionalId }) => transactionalId);
  const transactions = (await describeTransactions(cluster, node, ids))
    .map((each) => ({ ...each, coordinator: node.id }));
  return { transactions, led: (await readLed()).filter((each) => before.has(each)) };
}

/**
 * Returns the transactions of `producerIds` (default: all), and the brokers whose transactions are missing.
 * `isVerified` is false if ACLs hide the coordinators' topic, so that a fenced coordinator would go unnoticed.
 */
export async function listAllTransactions(
  cluster: ClusterClient,
  monitor?: BrokerMonitor,
  producerIds: readonly number[] = [],
) {
  const nodes = await cluster.nodes();
  const lists = await Promise.all(nodes.map((node) => {
    const list = () => cluster.withRetries(() => listOn(cluster, node, producerIds));
    return ifAvailable(monitor?.read(node, list) ?? list());
  }));
  const [{ errorCode, partitions }] = (await cluster.metadata([TRANSACTION_STATE_TOPIC])).topics;
  const isVerified = errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const led = new Set(lists.flatMap((list) => list?.led ?? []));
  const missing = partitions.length === 0
    ? nodes.filter((_, i) => lists[i] === null).map(({ id }) => id)
    : partitions.filter((each) => !led.has(`${each.partitionIndex} ${each.leaderEpoch}`))
      .flatMap(({ leaderId, replicaNodes }) => leaderId < 0 ? replicaNodes : [leaderId]);
  const transactions = lists.flatMap((list) => list?.transactions ?? [])
    .sort((a, b) => a.transactionalId < b.transactionalId ? -1 : 1);
  return { transactions, unavailable: ascending(missing), isVerified };
}

/** ListTransactions omits hidden IDs silently, so this describes one ID per ACL pattern, and one that matches none. */
export async function mayDescribeAllTransactions(cluster: ClusterClient): Promise<boolean> {
  try {
    const acls = await describeAcls(cluster, { resourceType: ResourceType.TRANSACTIONAL_ID });
    const ids = acls.map(({ resourceName, patternType }) =>
      patternType === PatternType.PREFIXED ? resourceName + PROBE_ID : resourceName
    );
    const transactionalIds = [...new Set([PROBE_ID, ...ids])];
    return (await cluster.request(DescribeTransactions, { transactionalIds })).transactionStates
      .every(({ errorCode }) => errorCode !== ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  } catch (error) {
    if (codeOf(error) === ErrorCode.SECURITY_DISABLED) return true;
    if (codeOf(error) === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return false;
    throw error;
  }
}
