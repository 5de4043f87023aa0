/** Three node processes with unreplicated data, so that the loss of a node makes partitions unavailable. */
import { launchThreeNodes } from "../../support/processes/node_cluster.ts";
import type { NodeProcess } from "../../support/processes/node_process.ts";
import { addTopics, produceToLeader } from "../../support/topics.ts";
import { batchOf } from "../../support/wire_records.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { until } from "../../../lib/testing/wait.ts";

export const RECORDS_PER_PARTITION = 10;
export const COMMITTED = 4;

/** The leader of each partition. */
const TOPICS = { orders: [1, 2, 3], lost: [3], healthy: [1] };

const SETTINGS = {
  "listeners": "PLAINTEXT://127.0.0.1:0",
  "takhin.http.address": "127.0.0.1:0",
  "offsets.topic.num.partitions": "3",
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.num.partitions": "3",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
  // The test records have old timestamps.
  "log.retention.ms": "-1",
  // Only a graceful stop fences a broker, so the test decides which state it sees.
  "broker.session.timeout.ms": "600000",
};

const TRANSACTION_KEY = 1;

export class OutageCluster implements AsyncDisposable {
  readonly nodes = new Map<number, NodeProcess>();
  /** The HTTP address of node 1, which stays up. */
  url = "";
  clusterId = "";
  /** `billing` reads `orders`, and `stranded` reads `lost`. Both are coordinated by node 1, `remote` by node 3. */
  readonly groups = { billing: "", stranded: "", remote: "" };
  /** A transactional id that is coordinated by node 3. */
  transactionalId = "";

  static async start(directory: string, settings = {}): Promise<OutageCluster> {
    const cluster = new OutageCluster();
    try {
      await cluster.launch({ ...SETTINGS, ...settings, "log.dirs": directory });
      await cluster.fill();
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get address(): string {
    return this.nodes.get(1)!.address;
  }

  private async launch(common: Record<string, string>): Promise<void> {
    await launchThreeNodes(common, this.nodes);
    this.url = String((await this.nodes.get(1)!.logged("listening for HTTP")).address);
  }

  private async fill(): Promise<void> {
    using client = this.nodes.get(1)!.client();
    await until(async () => (await client.nodes()).length === 3);
    this.clusterId = (await client.metadata([])).clusterId!;
    const topics = Object.entries(TOPICS).map(([name, leaders]) => ({
      name,
      replicas: leaders.map((id) => [id]),
    }));
    await addTopics(client, topics);
    for (const [name, leaders] of Object.entries(TOPICS)) {
      for (const index of leaders.keys()) await produce(client, name, index, RECORDS_PER_PARTITION);
    }
    const consumers = [["billing", 1, "orders"], ["stranded", 1, "lost"], [
      "remote",
      3,
      "healthy",
    ]] as const;
    for (const [name, nodeId, topic] of consumers) {
      const groupId = this.groups[name] = await keyCoordinatedBy(client, name, 0, nodeId);
      const offsets = TOPICS[topic].map((_, partition) => ({
        topic,
        partition,
        offset: COMMITTED,
      }));
      assertEquals(await commitOffsets(client, groupId, offsets), []);
    }
    this.transactionalId = await keyCoordinatedBy(client, "payments", TRANSACTION_KEY, 3);
    await client.withRetries(() => client.topic(TRANSACTION_STATE_TOPIC));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.values().map((node) => node.kill()));
  }
}

export function produce(
  client: ClusterClient,
  name: string,
  index: number,
  count: number,
): Promise<void> {
  const records = batchOf(Array.from({ length: count }, (_, i) => `record ${i}`));
  return produceToLeader(client, name, index, records);
}

/** Consecutive suffixes hash to consecutive partitions, so one of three is on the wanted node. */
function keyCoordinatedBy(
  client: ClusterClient,
  prefix: string,
  keyType: number,
  nodeId: number,
): Promise<string> {
  const coordinatorKeys = [0, 1, 2].map((suffix) => `${prefix}-${suffix}`);
  return client.withRetries(async () => {
    const { coordinators } = await client.request(FindCoordinator, { keyType, coordinatorKeys });
    for (const { errorCode } of coordinators) requireNoError(errorCode);
    return coordinators.find((each) => each.nodeId === nodeId)!.key;
  });
}
