/** The clients that move between the clusters, and the records that they have seen on all of them. */
import { eventually } from "../../../lib/testing/wait.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { compatFile, PYTHON, removeDirectory } from "../paths.ts";
import { requireSame } from "../report.ts";
import { SCRAM_MODULE, type SecuredNodes } from "./secured_nodes.ts";

export const INPUT = "billing-words";
export const OUTPUT = "billing-counts";
export const USER = { name: "billing", password: "billing-secret" };

const HEAP_MIB = 256;
const BACKLOG_RECORDS = 50;
const PROGRESS_TIMEOUT_MS = 240_000;

const commonSettings = ({ bootstrap }: SecuredNodes): Record<string, string> => ({
  "bootstrap.servers": bootstrap,
  "security.protocol": "SASL_SSL",
  "sasl.mechanism": "SCRAM-SHA-512",
});

function librdkafka(cluster: SecuredNodes, user: string, ...args: string[]): string[] {
  const config = {
    ...commonSettings(cluster),
    "broker.address.family": "v4",
    "ssl.ca.location": cluster.path("ca.crt"),
    "sasl.username": user,
    "sasl.password": `${user}-secret`,
  };
  return [PYTHON, compatFile("mirror/librdkafka_client.py"), JSON.stringify(config), ...args];
}

function javaSettings(cluster: SecuredNodes): string[] {
  return Object.entries({
    ...commonSettings(cluster),
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": cluster.path("ca.crt"),
    "sasl.jaas.config":
      `${SCRAM_MODULE} required username="${USER.name}" password="${USER.password}";`,
  }).map(([key, value]) => `${key}=${value}`);
}

function javaConsumer(cluster: SecuredNodes, protocol: string): string[] {
  const settings = [...javaSettings(cluster), `group.protocol=${protocol}`];
  return [
    ...javaCommand(HEAP_MIB, "warn"),
    "org.apache.kafka.tools.consumer.ConsoleConsumer",
    ...["--bootstrap-server", cluster.bootstrap, "--topic", INPUT, "--from-beginning"],
    ...["--group", `billing-${protocol}`, "--isolation-level", "read_committed"],
    ...["--formatter-property", "print.key=true"],
    ...settings.flatMap((setting) => ["--command-property", setting]),
  ];
}

/** The commands of the consumers. `counts` reads the output of Kafka Streams, one record per input record. */
const CONSUMERS: Readonly<Record<string, (cluster: SecuredNodes) => string[]>> = {
  "java-classic": (cluster) => javaConsumer(cluster, "classic"),
  "java-kip-848": (cluster) => javaConsumer(cluster, "consumer"),
  "librdkafka": (cluster) => librdkafka(cluster, USER.name, "consume", INPUT, "billing"),
  "counts": (cluster) => librdkafka(cluster, USER.name, "consume", OUTPUT, "billing-counts"),
};

interface Team {
  /** Also the group ID, and the prefix of the transactional IDs. */
  readonly user: string;
  readonly topic: string;
}

export class Applications implements AsyncDisposable {
  private readonly running = new Map<string, RunningProgram>();
  private readonly printed = new Map<string, string[]>();
  private readonly consumers: typeof CONSUMERS;
  private readonly team: Team;

  /** A team has only a librdkafka producer and consumer. The default also has Java consumers and Kafka Streams. */
  constructor(private readonly directory: string, team?: Team) {
    const { user, topic } = this.team = team ?? { user: USER.name, topic: INPUT };
    this.consumers = team === undefined
      ? CONSUMERS
      : { librdkafka: (cluster) => librdkafka(cluster, user, "consume", topic, user) };
  }

  private lines(name: string): string[] {
    if (!this.printed.has(name)) this.printed.set(name, []);
    return this.printed.get(name)!;
  }

  private get committed(): string[] {
    return this.lines("producer");
  }

  /** Returns once every consumer has received records that were produced to this cluster. */
  async start(cluster: SecuredNodes): Promise<void> {
    const { team: { user, topic }, committed: { length: first } } = this;
    this.launch("producer", librdkafka(cluster, user, "produce", topic, String(first)));
    for (const [name, command] of Object.entries(this.consumers)) {
      this.launch(name, command(cluster));
    }
    if ("counts" in this.consumers) this.launchStreams(cluster);
    await this.waitForProgress();
  }

  /** Returns once every consumer has received this many records that are not produced yet. */
  waitForProgress(count = BACKLOG_RECORDS): Promise<void> {
    return this.waitForLines(Object.keys(this.consumers), this.committed.length + count);
  }

  private launchStreams(cluster: SecuredNodes): void {
    this.launch("streams", [
      ...javaCommand(HEAP_MIB, "warn"),
      ...["WordCount", INPUT, OUTPUT, "leave", ...javaSettings(cluster)],
      "application.id=billing-streams",
      "processing.guarantee=exactly_once_v2",
      "statestore.cache.max.bytes=0",
      "commit.interval.ms=500",
      "transaction.timeout.ms=60000",
      // Even a short run then moves the log start offset of the repartition topic.
      "repartition.purge.interval.ms=500",
      `state.dir=${this.directory}/state`,
    ]);
  }

  /** Leaves a backlog, so that a group that resumes at the log end would miss records. */
  async stop(): Promise<void> {
    await this.stopPrograms([...this.running.keys()].filter((name) => name !== "producer"));
    await this.waitForLines(["producer"], this.committed.length + BACKLOG_RECORDS);
    await this.stopPrograms(["producer"]);
  }

  deleteStreamsState(): Promise<void> {
    return removeDirectory(`${this.directory}/state`);
  }

  /** Stops the producer, and requires that every committed record was consumed and counted once. */
  async finish(): Promise<string> {
    const { committed } = this;
    await this.stopPrograms(["producer"]);
    await this.waitForLines(Object.keys(this.consumers), committed.length);
    await this.stopPrograms([...this.running.keys()]);
    const counts = [...Map.groupBy(committed, (line) => line.split("\t")[1])]
      .flatMap(([word, lines]) => lines.map((_, i) => `${word}\t${i + 1}`));
    for (const name of Object.keys(this.consumers)) {
      const expected = name === "counts" ? counts : committed;
      requireSame(this.lines(name).toSorted().join("\n"), expected.toSorted().join("\n"), name);
    }
    return `${committed.length} records`;
  }

  private launch(name: string, command: string[]): void {
    this.running.set(
      name,
      new RunningProgram(name, command, {
        logPath: `${this.directory}/${this.team.user}-${name}.log`,
        onLines: (lines) => this.lines(name).push(...lines.filter((line) => line.includes("\t"))),
      }),
    );
  }

  private async stopPrograms(names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.running.get(name)!.stop()));
    for (const name of names) this.running.delete(name);
  }

  private async waitForLines(names: readonly string[], count: number): Promise<void> {
    await eventually(`${count} records`, (observe) => {
      for (const program of this.running.values()) {
        if (program.hasExited) throw program.error("exited");
      }
      observe(names.map((name) => `${name}: ${this.lines(name).length}`).join(", "));
      return Promise.resolve(names.every((name) => this.lines(name).length >= count) || undefined);
    }, PROGRESS_TIMEOUT_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.values().map((program) => program.kill()));
  }
}
