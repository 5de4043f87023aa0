/** A cluster of three brokers under test. Each is a separate process on loopback. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { systemRandom } from "../../lib/random.ts";
import { planCluster } from "../../server/local_cluster/cluster_plan.ts";
import { portOf } from "../../server/local_cluster/node_configs.ts";
import { addTopic, produceRecords } from "../../tests/support/topics.ts";
import { Broker, type BrokerKind, type Configs } from "./broker.ts";

export const NODES = 3;

/** The log files of Takhin and Kafka, and the controllers' messages for a fenced or bypassed broker. */
const LOG_FILES = ["output.log", "server.log"];
const FENCED = /"fenced broker"|"bypassed an unresponsive broker"|Fencing broker \d+/g;

export interface PlannedNode {
  readonly id: number;
  readonly kind: BrokerKind;
  readonly directory: string;
  readonly port: number;
}

/** Prepares the directories of a new cluster and reserves its ports. An override of `listeners` adds to them. */
export async function planNodes(
  kind: BrokerKind,
  directory: string,
  overridesOf: (id: number) => Configs = () => ({}),
): Promise<{ readonly nodes: readonly PlannedNode[]; readonly reserved: Disposable }> {
  const common = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": directory };
  const planned = planCluster(common, NODES, { files: systemFiles, random: systemRandom });
  const nodes = await Promise.all(planned.nodes.map(async ({ configs }) => {
    const { "log.dirs": nodeDirectory, listeners, ...otherConfigs } = configs;
    // Older checkouts reject this key.
    const { "takhin.shutdown.redirect.ms": _, ...portable } = otherConfigs;
    const [clients, controllers] = listeners.split(",");
    const id = Number(configs["node.id"]);
    const { listeners: added, ...overrides } = overridesOf(id);
    const settings = {
      ...portable,
      ...overrides,
      "listeners": added ? `${added},${controllers}` : controllers,
    };
    const node = {
      id,
      kind: kind.with(() => settings),
      directory: nodeDirectory,
      port: portOf(clients),
    };
    await Deno.mkdir(nodeDirectory, { recursive: true });
    await node.kind.prepare(nodeDirectory);
    return node;
  }));
  return { nodes, reserved: planned.reserved };
}

export class BrokerCluster implements AsyncDisposable {
  private constructor(
    readonly name: string,
    /** In the order of `nodes`. */
    readonly brokers: readonly Broker[],
    private readonly nodes: readonly PlannedNode[],
    /** The time from launch to the first fully replicated write. */
    readonly firstWriteMs: number,
    private readonly reserved: Disposable,
  ) {}

  /** Starts a new cluster in an empty directory. Throws `ProgramError`. */
  static async start(
    kind: BrokerKind,
    directory: string,
    overridesOf?: (id: number) => Configs,
    connect?: Connect,
  ): Promise<BrokerCluster> {
    const { nodes, reserved } = await planNodes(kind, directory, overridesOf);
    const launched = performance.now();
    const started = await Promise.allSettled(
      nodes.map(({ kind, directory, port }) => Broker.start(kind, directory, port, { connect })),
    );
    const brokers = started.flatMap((each) => each.status === "fulfilled" ? [each.value] : []);
    try {
      for (const each of started) if (each.status === "rejected") throw each.reason;
      await createTopic(brokers[0], "first", 1);
      await produceOneRecord(brokers[0], "first");
      return new BrokerCluster(kind.name, brokers, nodes, performance.now() - launched, reserved);
    } catch (error) {
      for (const broker of brokers) await broker.kill();
      throw error;
    }
  }

  /** The value for `bootstrap.servers`. */
  get address(): string {
    return this.brokers.map(({ address }) => address).join(",");
  }

  createTopic(name: string, partitions: number): Promise<void> {
    return createTopic(this.brokers[0], name, partitions);
  }

  /** Creates a topic whose only replica is on `broker`, and waits until it is online. */
  async createTopicOn(broker: Broker, name: string, configs: Configs): Promise<void> {
    const { id } = this.nodes[this.brokers.indexOf(broker)];
    const options = { replicas: [[id]], configs: { "min.insync.replicas": "1", ...configs } };
    await broker.withClient((client) => addTopic(client, name, options));
    await produceOneRecord(broker, name);
  }

  /** Returns how often a controller has fenced a broker so far. */
  fencings(): Promise<number> {
    return this.countInLogs(FENCED);
  }

  /** `pattern` must have the `g` flag. */
  async countInLogs(pattern: RegExp): Promise<number> {
    let count = 0;
    for (const { directory } of this.nodes) {
      for await (const { name } of Deno.readDir(directory)) {
        if (!LOG_FILES.includes(name)) continue;
        count += (await Deno.readTextFile(joinPath(directory, name))).match(pattern)?.length ?? 0;
      }
    }
    return count;
  }

  /** Returns the leader of the topic's partition 0. */
  leaderOf(topic: string): Promise<Broker> {
    return this.brokers[0].withClient(async (client) => {
      // This broker's metadata may not include a new topic yet.
      const [leader] = (await client.withRetries(() => client.leaders(topic, [0]))).keys();
      const node = (await client.nodes()).find(({ id }) => id === leader)!;
      return this.brokers.find(({ port }) => port === node.port)!;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.kill()));
    this.reserved[Symbol.dispose]();
  }
}

/** Creates a topic with a replica on every node. Retries until all brokers have registered. */
function createTopic(broker: Broker, name: string, partitions: number): Promise<void> {
  return broker.withClient((client) =>
    client.withRetries(() => addTopic(client, name, { partitions, replicationFactor: NODES }))
  );
}

function produceOneRecord(broker: Broker, topic: string): Promise<void> {
  const record = { value: new Uint8Array(1), timestamp: Date.now() };
  return broker.withClient((client) => produceRecords(client, topic, [record]));
}
