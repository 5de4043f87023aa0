/** The processes of a cluster in which each node runs either product on the same files. */
import { readClientConfig } from "../../../cli/connection/client_config.ts";
import { createSecureConnect } from "../../../cli/connection/client_security.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { basic } from "../../support/credentials.ts";
import { HOST } from "../../support/processes/ports.ts";
import { type ProgramResult, runText } from "../../support/processes/run.ts";
import {
  RunningNode,
  startKafka,
  startKafkaRelease,
  startTakhin,
} from "../../support/processes/running_node.ts";
import {
  sourceCommand,
  TAKHIN_ENV,
  TAKHIN_READY,
  takhinInvocation,
} from "../../support/processes/takhin.ts";
import { removeDirectory } from "../paths.ts";
import { requireTrue } from "../report.ts";
import {
  ADMIN,
  adminProperties,
  INITIAL_USERS,
  type Layout,
  type PlannedNode,
  writeNodeConfigs,
} from "./layout.ts";

export type Software = "Kafka" | "Takhin" | "the previous release";

export const WAIT_TIMEOUT_MS = 180_000;

/** The nodes share a machine, so they cannot use the default HTTP ports. */
const httpEnvironment = ({ httpPort }: PlannedNode): Record<string, string> => ({
  TAKHIN_HTTP_ADDRESS: `${HOST}:${httpPort}`,
  TAKHIN_REGISTRY_ADDRESS: "",
  TAKHIN_PROXY_ADDRESS: "",
  TAKHIN_CONNECT_ADDRESS: "",
});

export class MixedCluster implements AsyncDisposable {
  /** In the order of their replacement. */
  readonly nodes: readonly PlannedNode[];
  private readonly adminConfig: string;
  private readonly processes = new Map<PlannedNode, RunningNode>();
  private readonly installed = new Map<PlannedNode, Software>();

  constructor(readonly layout: Layout, readonly directory: string) {
    this.nodes = writeNodeConfigs(layout, directory);
    this.adminConfig = joinPath(directory, "admin.properties");
    const servers = this.brokers.map(({ adminPort }) => `${HOST}:${adminPort}`);
    const properties = `bootstrap.servers=${servers}\n${adminProperties(layout)}\n`;
    Deno.writeTextFileSync(this.adminConfig, properties);
  }

  get brokers(): PlannedNode[] {
    return this.nodes.filter(({ isBroker }) => isBroker);
  }

  /** The addresses for the load. */
  get bootstrap(): string {
    return this.brokers.map(({ port }) => `${HOST}:${port}`).join();
  }

  /** The directory to which the caller must extract the previous release before starting it. */
  get previousSource(): string {
    return joinPath(this.directory, "previous");
  }

  /** The product that last ran on the node. */
  software(node: PlannedNode): Software {
    return this.installed.get(node) ?? "Kafka";
  }

  get isMixed(): boolean {
    return new Set(this.nodes.map((node) => this.software(node))).size > 1;
  }

  process(node: PlannedNode): RunningNode {
    return this.processes.get(node)!;
  }

  async start(node: PlannedNode, software: Software = this.software(node)): Promise<void> {
    this.installed.set(node, software);
    this.processes.set(node, await this.launch(node, software));
  }

  /** The node must be stopped. It is formatted without voters, because the quorum exists already. */
  async startKafkaOnNewDisk(node: PlannedNode): Promise<void> {
    await removeDirectory(node.data);
    const formatOptions = this.layout.hasDynamicQuorum ? ["--no-initial-controllers"] : [];
    this.processes.set(node, await this.launch({ ...node, formatOptions }, "Kafka"));
  }

  /** Starts nodes that need each other to become ready. */
  async startTogether(nodes: readonly PlannedNode[], software?: Software): Promise<void> {
    const starts = nodes.map((node) => this.start(node, software));
    // After a failure, the other nodes must still be recorded, so that they are killed.
    await Promise.allSettled(starts);
    await Promise.all(starts);
  }

  private launch(node: PlannedNode, software: Software): Promise<RunningNode> {
    const environment = { ...this.layout.environment, ...httpEnvironment(node) };
    if (software === "Takhin") return startTakhin(node, environment);
    if (software === "the previous release") {
      const args = ["start", "--config", node.config, "--set", `cluster.id=${node.clusterId}`];
      const env = { ...TAKHIN_ENV, ...environment, TAKHIN_INITIAL_USERS: INITIAL_USERS };
      const command = [...sourceCommand(this.previousSource), ...args];
      return new RunningNode(software, node, command, { env }).ready(new RegExp(TAKHIN_READY));
    }
    const { release } = this.layout;
    return release === null
      ? startKafka(node, node.formatOptions)
      : startKafkaRelease(release, node, node.formatOptions);
  }

  /** Calls `run` with a new client of the operator, which has no metadata from before a restart. */
  async withAdmin<T>(run: (client: ClusterClient) => Promise<T>): Promise<T> {
    const { bootstrapServers, security } = readClientConfig(this.adminConfig, console.error);
    using client = new ClusterClient({
      bootstrapServers: bootstrapServers!,
      connect: security && await createSecureConnect(security),
      retryTimeoutMs: WAIT_TIMEOUT_MS,
    });
    return await run(client);
  }

  /** The operator's client of the Connect REST API of a node that runs Takhin. */
  connectApi({ httpPort }: PlannedNode): ConnectApi {
    return new ConnectApi(`http://${HOST}:${httpPort}/connect`, basic(ADMIN.user, ADMIN.password));
  }

  /** Runs a `takhin` command as the operator, and appends its output to `operator.log`. */
  async tryCommand(...args: string[]): Promise<ProgramResult> {
    const result = await runText(
      ...takhinInvocation([...args, "--command-config", this.adminConfig]),
    );
    const { code, stdout, stderr } = result;
    const heading = `${new Date().toISOString()} takhin ${args.join(" ")}: exit code ${code}`;
    const path = joinPath(this.directory, "operator.log");
    await Deno.writeTextFile(path, `${heading}\n${stdout}${stderr}\n`, { append: true });
    return result;
  }

  /** Like `tryCommand`, but returns the output. Throws `CheckError` if the command fails. */
  async command(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.tryCommand(...args);
    requireTrue(code === 0, `takhin ${args.join(" ")} exited with ${code}: ${stdout}${stderr}`);
    return stdout;
  }

  async waitUntilInSync(): Promise<void> {
    await this.command("cluster", "wait", "--timeout", String(WAIT_TIMEOUT_MS / 1000));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.processes.values().map((process) => process.kill()));
  }
}
