/** Three combined nodes of Takhin or Kafka with the same configs, in a network of their own. */
import { ClusterClient } from "../../client/cluster.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { type Host, NamespaceNetwork } from "../../tests/support/network/namespace_network.ts";
import { HOST } from "../../tests/support/processes/ports.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { BrokerKind, Configs } from "../brokers/broker.ts";
import { KAFKA } from "../results.ts";
import { CONTROLLER_PORT, FaultyNode, logDirectoryIn } from "./faulty_node.ts";
import { createLog, type Log } from "./progress.ts";
import { NODE_IDS } from "./topics.ts";

const SUBNET_PREFIX = "10.79";
const SUBNET_NUMBER_MAX = 254;
const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_TIMEOUT_MS = 60_000;
const STARTUP_MS_MAX = 180_000;
export const POLL_INTERVAL_MS = 250;

export interface ClusterSetup {
  readonly kind: BrokerKind;
  /** Receives a subdirectory with the logs of each node. */
  readonly directory: string;
  /** Receives the disk images. */
  readonly imageDirectory: string;
  readonly diskBytes: number;
  readonly interposer: string;
  /** Additional configs of every node. */
  readonly configs: Configs;
}

/** Connects this process to a new network, in the first subnet that no other cluster uses. */
async function createNetwork(): Promise<NamespaceNetwork> {
  for (let number = 1; number <= SUBNET_NUMBER_MAX; number++) {
    const network = await NamespaceNetwork.create(`${SUBNET_PREFIX}.${number}`);
    try {
      await network.connectCaller();
      return network;
    } catch (error) {
      await network[Symbol.asyncDispose]();
      // The interface is named after the subnet, so creating it reserves the subnet atomically.
      if (!(error instanceof ProgramError && error.message.includes("File exists"))) throw error;
    }
  }
  throw new ProgramError(`all subnets of ${SUBNET_PREFIX}.0.0/16 are in use`);
}

function clusterConfigs({ kind, configs }: ClusterSetup, hosts: readonly Host[]): Configs {
  const voters = hosts.map(({ address }, i) => `${NODE_IDS[i]}@${address}:${CONTROLLER_PORT}`);
  const takhinConfigs = {
    "takhin.http.address": `${HOST}:0`,
    "takhin.registry.address": "",
    "takhin.proxy.address": "",
    "takhin.connect.address": "",
  };
  return {
    "cluster.id": randomUuid(systemRandom),
    "process.roles": "broker,controller",
    "controller.quorum.voters": voters.join(),
    "controller.listener.names": "CONTROLLER",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    ...configs,
    ...kind.name === KAFKA ? {} : takhinConfigs,
  };
}

export class FaultyCluster implements AsyncDisposable {
  private constructor(
    readonly network: NamespaceNetwork,
    readonly nodes: readonly FaultyNode[],
    readonly log: Log,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** Creates the network and the disks. It does not start the nodes. */
  static async create(setup: ClusterSetup): Promise<FaultyCluster> {
    await using resources = new AsyncDisposableStack();
    const network = resources.use(await createNetwork());
    const hosts = await Array.fromAsync(NODE_IDS, () => network.addHost());
    const common = clusterConfigs(setup, hosts);
    const nodes: FaultyNode[] = [];
    for (const [i, id] of NODE_IDS.entries()) {
      const host = hosts[i];
      const kind = setup.kind.with((directory) => ({
        ...common,
        "node.id": `${id}`,
        "listeners": `CONTROLLER://${host.address}:${CONTROLLER_PORT}`,
        "log.dirs": logDirectoryIn(directory),
      }));
      const node = await FaultyNode.create({
        id,
        kind,
        host,
        directory: joinPath(setup.directory, `node-${id}`),
        image: joinPath(setup.imageDirectory, `${kind.name}-${id}.img`),
        diskBytes: setup.diskBytes,
        interposer: setup.interposer,
      });
      nodes.push(resources.use(node));
    }
    return new FaultyCluster(network, nodes, createLog(setup.kind.name), resources.move());
  }

  get bootstrapServers(): string {
    return this.nodes.map(({ address }) => address).join();
  }

  /** The caller must close the client. */
  createClient(requestTimeoutMs: number = REQUEST_TIMEOUT_MS): ClusterClient {
    return new ClusterClient({
      bootstrapServers: this.bootstrapServers,
      requestTimeoutMs,
      retryTimeoutMs: RETRY_TIMEOUT_MS,
    });
  }

  /** Starts the nodes that are not running, as a service manager would. */
  restartNodes(): void {
    for (const node of this.nodes) {
      if (node.hasExited) this.log(`  node ${node.id} has exited unexpectedly; restarting it`);
      node.start();
    }
  }

  /**
   * Keeps the nodes running, and polls until `check` finds no problem. Returns the last problem
   * after a timeout, or else null.
   */
  async untilResolved(
    check: () => Promise<string | null>,
    timeoutMs: number,
  ): Promise<string | null> {
    const deadlineMs = Date.now() + timeoutMs;
    for (;;) {
      this.restartNodes();
      const problem = await check();
      if (problem === null || Date.now() >= deadlineMs) return problem;
      await sleep(POLL_INTERVAL_MS);
    }
  }

  /** Like `untilResolved()`, but throws `ProgramError` after a timeout. */
  async requireStartup(check: () => Promise<string | null>): Promise<void> {
    const problem = await this.untilResolved(check, STARTUP_MS_MAX);
    if (problem === null) return;
    throw new ProgramError(`the cluster did not start within ${STARTUP_MS_MAX} ms: ${problem}`);
  }

  /** Undoes every fault except damage. It does not start nodes. */
  async heal(): Promise<void> {
    await this.network.heal();
    for (const node of this.nodes) await node.heal();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
