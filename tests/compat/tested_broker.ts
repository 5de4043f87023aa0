/**
 * The broker under test: Takhin, or Apache Kafka if `COMPAT_AGAINST=kafka` is set. Kafka must pass
 * too; if it fails a check, the check is incorrect.
 */
import { ClusterClient, type TopicMetadata } from "../../client/cluster.ts";
import { eventually } from "../../lib/testing/wait.ts";
import { createSite, createSites, type NodeSite } from "../support/processes/node_site.ts";
import { type RunningNode, startKafka, startTakhin } from "../support/processes/running_node.ts";

/** Whether Apache Kafka replaces Takhin. */
export const isKafka = Deno.env.get("COMPAT_AGAINST") === "kafka";

export const brokerName = isKafka ? "Apache Kafka" : "Takhin";

/** Starts the broker under test. */
export function startBrokerUnderTest(site: NodeSite): Promise<RunningNode> {
  return isKafka ? startKafka(site) : startTakhin(site);
}

/** The broker or cluster under test. Its directories and ports stay the same across restarts. */
export class BrokerUnderTest implements AsyncDisposable {
  /** The number of kills so far, which selects the next node to kill. */
  private killCount = 0;

  private constructor(private readonly nodes: RunningNode[]) {}

  static async start(
    directory: string,
    configs: Readonly<Record<string, string>> = {},
    count = 1,
  ): Promise<BrokerUnderTest> {
    const sites = count === 1
      ? [await createSite(directory, configs)]
      : await createSites(directory, count, configs);
    return new BrokerUnderTest(await Promise.all(sites.map(startBrokerUnderTest)));
  }

  get bootstrap(): string {
    return this.nodes.map(({ bootstrap }) => bootstrap).join(",");
  }

  /** Performs a graceful rolling restart. `whileDown` runs while each node is stopped. */
  async restart(whileDown: () => Promise<void> = () => Promise.resolve()): Promise<void> {
    for (const i of this.nodes.keys()) {
      if (this.nodes.length > 1) await waitForFullIsr(this.bootstrap);
      await this.nodes[i].stop();
      await whileDown();
      this.nodes[i] = await startBrokerUnderTest(this.nodes[i].site);
    }
  }

  /**
   * Kills a node with SIGKILL and restarts it. In a cluster, each call kills the next node and
   * waits for its partitions to fail over before the restart.
   */
  async killAndStart(): Promise<void> {
    const i = this.killCount++ % this.nodes.length;
    if (this.nodes.length > 1) await waitForFullIsr(this.bootstrap);
    await this.nodes[i].kill();
    if (this.nodes.length > 1) await waitForFailover(this.bootstrap, i + 1);
    this.nodes[i] = await startBrokerUnderTest(this.nodes[i].site);
  }

  async stop(): Promise<void> {
    for (const node of this.nodes) await node.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }
}

/**
 * Waits until a condition is true for all partitions, according to the metadata of any reachable
 * node.
 */
async function waitForAllPartitions(
  bootstrapServers: string,
  what: string,
  condition: (partition: TopicMetadata["partitions"][number]) => boolean,
): Promise<void> {
  await eventually(what, async (observe) => {
    using client = new ClusterClient({ bootstrapServers, clientId: "subject" });
    const { topics } = await client.withRetries(() => client.metadata(null));
    const failing = topics.flatMap(({ name, partitions }) =>
      partitions.filter((each) => !condition(each)).map((each) => ({ name, ...each }))
    );
    observe(`${failing.length} partitions do not match, such as ${JSON.stringify(failing[0])}`);
    return failing.length === 0 ? true : undefined;
  });
}

const waitForFullIsr = (bootstrap: string) =>
  waitForAllPartitions(
    bootstrap,
    "all replicas are in the ISR",
    ({ replicaNodes, isrNodes }) => replicaNodes.length === isrNodes.length,
  );

const waitForFailover = (bootstrap: string, id: number) =>
  waitForAllPartitions(
    bootstrap,
    `the partitions of node ${id} have failed over`,
    ({ leaderId }) => leaderId >= 0 && leaderId !== id,
  );
