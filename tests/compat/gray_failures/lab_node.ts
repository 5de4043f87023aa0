/** A node of either system, with a host name, TLS on every listener and default timeouts. */
import { altNames, certificate, type TestCertificate } from "../../../lib/testing/certificates.ts";
import type { Host } from "../../support/network/namespace_network.ts";
import {
  formatStorage,
  javaCommand,
  KAFKA_MAIN,
  KAFKA_READY,
} from "../../support/processes/kafka.ts";
import { writeProperties } from "../../support/processes/node_site.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { TAKHIN_READY, takhinInvocation } from "../../support/processes/takhin.ts";

export type System = "Takhin" | "Kafka";

export const NODE_IDS: readonly number[] = [1, 2, 3];
export const PORTS = { CLIENT: 9092, CONTROLLER: 9093, REPLICATION: 9094 } as const;
export const HEALTH_URL = "http://127.0.0.1:8080/health";

const CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ";
const KAFKA_HEAP_MIB = 512;

const hostNameOf = (id: number) => `node-${id}.takhin.test`;

export class LabNode implements AsyncDisposable {
  readonly name: string;
  readonly bootstrap: string;
  /** The mount point of the file system with its log directory. */
  readonly disk: string;
  /** Whether the test has frozen the disk, which `/health` still reports after the repair. */
  wasDiskFrozen = false;
  private readonly config: string;
  private running: RunningProgram | null = null;

  /** `resolver` is the command prefix that selects the name servers. */
  constructor(
    readonly id: number,
    public host: Host,
    private readonly system: System,
    private readonly directory: string,
    private readonly resolver: readonly string[],
  ) {
    this.name = hostNameOf(id);
    this.bootstrap = `${this.name}:${PORTS.CLIENT}`;
    this.disk = `${directory}/disk`;
    this.config = `${directory}/server.properties`;
  }

  /** The command prefix that gives a program the node's network and name servers. */
  get wrapper(): string[] {
    return [...this.host.wrapper, ...this.resolver];
  }

  get process(): RunningProgram {
    return this.running!;
  }

  async configure(issuer: TestCertificate, caFile: string): Promise<void> {
    const { name } = this;
    const { key, pem } = certificate({ name, issuer, extensions: [altNames(name)] });
    const keystore = `${this.directory}/keystore.pem`;
    await Deno.writeTextFile(keystore, key + pem);
    const listenersOn = (host: string) =>
      Object.entries(PORTS).map(([listener, port]) => `${listener}://${host}:${port}`).join(",");
    const voters = NODE_IDS.map((id) => `${id}@${hostNameOf(id)}:${PORTS.CONTROLLER}`);
    writeProperties(this.config, {
      "node.id": String(this.id),
      "cluster.id": CLUSTER_ID,
      "process.roles": "broker,controller",
      "controller.quorum.voters": voters.join(","),
      "listeners": listenersOn("0.0.0.0"),
      "advertised.listeners": listenersOn(name),
      "listener.security.protocol.map": "CLIENT:SSL,CONTROLLER:SSL,REPLICATION:SSL",
      "controller.listener.names": "CONTROLLER",
      "inter.broker.listener.name": "REPLICATION",
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": keystore,
      "ssl.truststore.type": "PEM",
      "ssl.truststore.location": caFile,
      "log.dirs": `${this.disk}/logs`,
      "default.replication.factor": "3",
      "min.insync.replicas": "2",
    });
    if (this.system === "Kafka") await formatStorage(this.config, CLUSTER_ID);
  }

  async start(): Promise<void> {
    const { config } = this;
    // The test's clients and commands must not slow a node, which would be a second fault.
    const wrapper = ["nice", "-n", "-5", ...this.wrapper];
    const isKafka = this.system === "Kafka";
    const [command, options] = isKafka
      ? [[...wrapper, ...javaCommand(KAFKA_HEAP_MIB, "info"), KAFKA_MAIN, config], {}]
      : takhinInvocation(["start", "--config", config], { wrapper });
    const logPath = `${this.directory}/node.log`;
    this.running = new RunningProgram(`node ${this.id}`, command, { ...options, logPath });
    await this.running.ready(isKafka ? KAFKA_READY : new RegExp(TAKHIN_READY));
  }

  /** Returns the active controller that the node has stored, or -1. It needs no working network. */
  async storedController(): Promise<number> {
    const path = `${this.disk}/logs/__cluster_metadata-0/quorum-state`;
    return JSON.parse(await Deno.readTextFile(path)).leaderId;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.running?.kill();
  }
}
