/** Three brokers under test that are one cluster, each a process of its own on loopback. */
import { Producer } from "../../client/producer/producer.ts";
import { requireNoError } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { planCluster } from "../../server/local_cluster/cluster_plan.ts";
import { portOf } from "../../server/local_cluster/node_configs.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { Broker, type BrokerKind, type Configs } from "./broker.ts";

const NODES = 3;
const TOPIC_TIMEOUT_MS = 60_000;

export interface PlannedNode {
  readonly id: number;
  readonly kind: BrokerKind;
  readonly folder: string;
  readonly port: number;
}

/** The nodes of a new cluster, with their folders prepared, and the ports that are theirs. */
export async function planNodes(
  kind: BrokerKind,
  folder: string,
  overrides: Configs = {},
): Promise<{ readonly nodes: readonly PlannedNode[]; readonly reserved: Disposable }> {
  const common = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": folder };
  const planned = planCluster(common, NODES, { files: systemFiles, random: systemRandom });
  const nodes = await Promise.all(planned.nodes.map(async ({ configs }) => {
    const { "log.dirs": ownFolder, listeners, ...others } = configs;
    const [clients, controllers] = listeners.split(",");
    const settings = { ...others, ...overrides, "listeners": controllers };
    const id = Number(configs["node.id"]);
    const node = { id, kind: kind.with(() => settings), folder: ownFolder, port: portOf(clients) };
    await Deno.mkdir(ownFolder, { recursive: true });
    await node.kind.prepare(ownFolder);
    return node;
  }));
  return { nodes, reserved: planned.reserved };
}

export class BrokerCluster implements AsyncDisposable {
  private constructor(
    readonly name: string,
    readonly brokers: readonly Broker[],
    /** From the launch to the first write that all nodes have, in milliseconds. */
    readonly firstWriteMs: number,
    private readonly reserved: Disposable,
  ) {}

  /** Starts a new cluster in an empty folder. Throws `ProgramError`. */
  static async start(kind: BrokerKind, folder: string): Promise<BrokerCluster> {
    const { nodes, reserved } = await planNodes(kind, folder);
    const launched = performance.now();
    const started = await Promise.allSettled(
      nodes.map(({ kind, folder, port }) => Broker.start(kind, folder, port)),
    );
    const brokers = started.flatMap((each) => each.status === "fulfilled" ? [each.value] : []);
    try {
      for (const each of started) if (each.status === "rejected") throw each.reason;
      await createTopic(brokers[0], "first", 1);
      await writeOne(brokers[0], "first");
      return new BrokerCluster(kind.name, brokers, performance.now() - launched, reserved);
    } catch (error) {
      for (const broker of brokers) await broker.kill();
      throw error;
    }
  }

  /** As clients take it. */
  get address(): string {
    return this.brokers.map(({ address }) => address).join(",");
  }

  createTopic(name: string, partitions: number): Promise<void> {
    return createTopic(this.brokers[0], name, partitions);
  }

  /** The node that leads the first partition of a topic. */
  leaderOf(topic: string): Promise<Broker> {
    return this.brokers[0].withClient(async (client) => {
      // This node may not have heard of a new topic yet.
      const [leader] = (await client.retrying(() => client.leaders(topic, [0]))).keys();
      const node = (await client.nodes()).find(({ id }) => id === leader)!;
      return this.brokers.find(({ port }) => port === node.port)!;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.kill()));
    this.reserved[Symbol.dispose]();
  }
}

/** Makes a topic that every node has, once all of them are there. */
function createTopic(broker: Broker, name: string, numPartitions: number): Promise<void> {
  return broker.withClient((client) =>
    client.retrying(async () => {
      const { topics: [{ errorCode, errorMessage }] } = await client.ask(CreateTopics, {
        topics: [{ name, numPartitions, replicationFactor: NODES }],
        timeoutMs: TOPIC_TIMEOUT_MS,
      });
      requireNoError(errorCode, errorMessage);
    })
  );
}

function writeOne(broker: Broker, topic: string): Promise<void> {
  return broker.withClient(async (client) => {
    const producer = new Producer(client, { topic });
    await producer.start();
    await producer.send({ value: new Uint8Array(1), timestamp: Date.now() });
    await producer.flush();
  });
}
