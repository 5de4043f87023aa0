/**
 * A node that is isolated from its peers, but not from its clients, must send the clients to other nodes. It
 * may neither hold a request nor return an error on which a client retries without looking for another node.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../../protocol/messages/11_join_group.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../protocol/messages/28_txn_offset_commit.ts";
import { batchOf } from "../../tests/support/wire_records.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../tests/sim/clusters/scripted_cluster.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

/** The failure detector needs 1.5 s, and a connection attempt up to 2 s. In virtual milliseconds. */
const RESPONSE_MS_MAX = 4_000;

const GROUP_KEY = 0;
const TRANSACTION_KEY = 1;

/** The node that initially coordinates transactions, coordinates groups, and leads the topic. */
const TRANSACTION_NODE = 1;
const GROUP_NODE = 2;
const LEADER_NODE = 3;

interface Producer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

async function initProducer(client: WireClient, transactionalId: string | null) {
  const request = { transactionalId, transactionTimeoutMs: 60_000 };
  return await client.request(InitProducerId, 5, request);
}

async function produce(client: WireClient, producer: Producer): Promise<number> {
  const records = batchOf(["a"], { ...producer, baseSequence: 0, transactional: true });
  const { responses } = await client.request(Produce, 12, {
    transactionalId: producer.transactionalId,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: "t", partitionData: [{ index: 0, records }] }],
  });
  return responses[0].partitionResponses[0].errorCode;
}

async function commitOffset(client: WireClient, producer: Producer): Promise<number> {
  const { topics } = await client.request(TxnOffsetCommit, 5, {
    ...producer,
    groupId: "g",
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
  });
  return topics[0].partitions[0].errorCode;
}

async function commit(client: WireClient, producer: Producer): Promise<number> {
  return (await client.request(EndTxn, 5, { ...producer, committed: true })).errorCode;
}

/** Each internal topic has one partition, so the key does not matter. */
async function findCoordinator(client: WireClient, keyType: number) {
  const request = { keyType, coordinatorKeys: ["key"] };
  return (await client.request(FindCoordinator, 4, request)).coordinators[0];
}

function scenario(
  name: string,
  script: (cluster: ScriptedCluster, producer: Producer) => Promise<void>,
): void {
  Deno.test(name, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await cluster.createTopic("__transaction_state", [TRANSACTION_NODE, 2, 3]);
      await cluster.createTopic("__consumer_offsets", [GROUP_NODE, 3, 1]);
      await cluster.createTopic("t", [LEADER_NODE, 1, 2]);
      using client = await cluster.connect(TRANSACTION_NODE);
      const { errorCode, producerId, producerEpoch } = await initProducer(client, "tx");
      assertEquals(errorName(errorCode), "NONE");
      await script(cluster, { transactionalId: "tx", producerId, producerEpoch });
    }));
}

/** Isolates a node and immediately sends it a request. Returns the error of the response. */
async function errorOfIsolated(
  cluster: ScriptedCluster,
  id: number,
  send: (client: WireClient) => Promise<number>,
): Promise<string> {
  using client = await cluster.connect(id);
  cluster.isolateFromPeers(id);
  const startMs = cluster.sim.nowMs;
  const error = errorName(await send(client));
  const tookMs = cluster.sim.nowMs - startMs;
  assert(tookMs <= RESPONSE_MS_MAX, `${error} after ${tookMs} virtual ms`);
  return error;
}

/** Repeats a request to the same node while it fails with `code`, as clients do for some errors. */
async function retryOn(
  { sim }: ScriptedCluster,
  code: number,
  send: () => Promise<number>,
): Promise<number> {
  const deadlineMs = sim.nowMs + RESPONSE_MS_MAX;
  for (;; await sim.sleep(100)) {
    const result = await send();
    if (result !== code || sim.nowMs > deadlineMs) return result;
  }
}

async function beginTransaction(cluster: ScriptedCluster, producer: Producer): Promise<void> {
  using leader = await cluster.connect(LEADER_NODE);
  assertEquals(errorName(await produce(leader, producer)), "NONE");
}

scenario("an isolated coordinator fails a pending EndTxn, and its successor commits", async (
  cluster,
  producer,
) => {
  await beginTransaction(cluster, producer);
  const error = await errorOfIsolated(cluster, TRANSACTION_NODE, (to) => commit(to, producer));
  assertEquals(error, "NOT_COORDINATOR");
  using successor = await cluster.connect(2);
  await cluster.until("it commits", async () => await commit(successor, producer) === 0);
});

scenario("an isolated group coordinator fails a pending TxnOffsetCommit", async (
  cluster,
  producer,
) => {
  using client = await cluster.connect(GROUP_NODE);
  assertEquals(errorName(await commitOffset(client, producer)), "NONE");
  const error = await errorOfIsolated(cluster, GROUP_NODE, (to) => commitOffset(to, producer));
  assertEquals(error, "NOT_COORDINATOR");
});

scenario("an isolated group coordinator that cannot verify a transaction redirects", async (
  cluster,
  producer,
) => {
  const error = await errorOfIsolated(
    cluster,
    GROUP_NODE,
    (to) =>
      retryOn(cluster, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, () => commitOffset(to, producer)),
  );
  assertEquals(error, "NOT_COORDINATOR");
});

scenario(
  "an isolated group coordinator fails a JoinGroup that awaits a member",
  async (cluster) => {
    const join = async (client: WireClient) => {
      const { errorCode } = await client.request(JoinGroup, 3, {
        groupId: "g",
        sessionTimeoutMs: 45_000,
        rebalanceTimeoutMs: 300_000,
        memberId: "",
        protocolType: "test",
        protocols: [{ name: "test", metadata: new Uint8Array(0) }],
      });
      return errorCode;
    };
    using first = await cluster.connect(GROUP_NODE);
    assertEquals(errorName(await join(first)), "NONE");
    await cluster.sim.sleep(100); // The group's records are committed.
    assertEquals(await errorOfIsolated(cluster, GROUP_NODE, join), "NOT_COORDINATOR");
  },
);

scenario("an isolated leader that cannot verify a transaction redirects the producer", async (
  cluster,
  producer,
) => {
  const error = await errorOfIsolated(
    cluster,
    LEADER_NODE,
    (to) => retryOn(cluster, ErrorCode.NOT_ENOUGH_REPLICAS, () => produce(to, producer)),
  );
  assertEquals(error, "NOT_LEADER_OR_FOLLOWER");
});

for (const [keyType, id] of [[GROUP_KEY, GROUP_NODE], [TRANSACTION_KEY, TRANSACTION_NODE]]) {
  scenario(`an isolated node stops naming itself the coordinator of key type ${keyType}`, async (
    cluster,
  ) => {
    const error = await errorOfIsolated(
      cluster,
      id,
      (to) => retryOn(cluster, 0, async () => (await findCoordinator(to, keyType)).errorCode),
    );
    assertEquals(error, "COORDINATOR_NOT_AVAILABLE");
  });
}

scenario("an isolated node without producer IDs returns a retriable error", async (cluster) => {
  const init = async (client: WireClient) => (await initProducer(client, null)).errorCode;
  assertEquals(await errorOfIsolated(cluster, LEADER_NODE, init), "COORDINATOR_LOAD_IN_PROGRESS");
});

scenario("markers that were sent to an isolated leader reach its successor", async (
  cluster,
  producer,
) => {
  await beginTransaction(cluster, producer);
  using coordinator = await cluster.connect(TRANSACTION_NODE);
  cluster.isolateFromPeers(LEADER_NODE);
  const startMs = cluster.sim.nowMs;
  assertEquals(errorName(await commit(coordinator, producer)), "NONE");
  await cluster.until("the transaction is complete", async () => {
    return await commit(coordinator, producer) === ErrorCode.NONE;
  });
  const tookMs = cluster.sim.nowMs - startMs;
  assert(tookMs <= RESPONSE_MS_MAX, `${tookMs} virtual ms`);
});

scenario("a coordinator that was isolated serves again once it leads again", async (
  cluster,
  producer,
) => {
  await beginTransaction(cluster, producer);
  // No election is possible without the other nodes, so the coordinator keeps its leader epoch.
  for (const id of [2, 3]) cluster.node(id).hang();
  using client = await cluster.connect(TRANSACTION_NODE);
  assertEquals(errorName(await commit(client, producer)), "NOT_COORDINATOR");
  for (const id of [2, 3]) cluster.node(id).resume();
  const replica = cluster.replicaOn(TRANSACTION_NODE, "__transaction_state")!;
  await cluster.until("it accepts lookups", () => !replica.isIsolated);
  await cluster.until("it commits", async () => {
    const { nodeId } = await findCoordinator(client, TRANSACTION_KEY);
    if (nodeId < 0) return false;
    using coordinator = await cluster.connect(nodeId);
    return await commit(coordinator, producer) === ErrorCode.NONE;
  });
});
