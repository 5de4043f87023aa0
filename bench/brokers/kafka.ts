/**
 * Runs Apache Kafka and its tools from a directory of jars. The broker runs in combined mode, with
 * the heap size and JVM options of Kafka's start scripts.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { formatStorage, KAFKA_MAIN } from "../../tests/support/processes/kafka.ts";
import { singleNodeConfigs, writeProperties } from "../../tests/support/processes/node_site.ts";
import { freePort } from "../../tests/support/processes/ports.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { type BrokerKind, type Configs, defaultListener, type Settings } from "./broker.ts";

/** The default `KAFKA_JVM_PERFORMANCE_OPTS` of `kafka-run-class.sh`. */
const JVM_OPTIONS = [
  "-server",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-XX:InitiatingHeapOccupancyPercent=35",
  "-XX:+ExplicitGCInvokesConcurrent",
  "-XX:MaxInlineLevel=15",
  "-Djava.awt.headless=true",
];

/** The heap options of `kafka-server-start.sh` and `kafka-producer-perf-test.sh`. */
const BROKER_HEAP = ["-Xmx1G", "-Xms1G"];
const TOOL_HEAP = ["-Xmx512M"];
/** The heap options of `connect-distributed.sh`. */
const CONNECT_HEAP = ["-Xms256M", "-Xmx2G"];

const LOG_CONFIG = `status = error
appender.file.type = File
appender.file.name = FILE
appender.file.fileName = \${sys:kafka.logs.dir}/server.log
appender.file.layout.type = PatternLayout
appender.file.layout.pattern = [%d] %p %m (%c)%n
rootLogger.level = info
rootLogger.appenderRef.file.ref = FILE
`;

/**
 * Returns the settings from `config/server.properties` that a single node needs. All others keep
 * Kafka's defaults.
 */
function properties(
  directory: string,
  port: number,
  { listeners = "", "cluster.id": _, ...settings }: Configs,
  host?: string,
): Configs {
  const defaults = singleNodeConfigs(port, freePort(), joinPath(directory, "data"));
  // For a node in a multi-node cluster, the settings already include the controller listener.
  const isMultiNode = "controller.quorum.voters" in settings;
  const first = isMultiNode ? defaultListener(settings, port, host) : defaults.listeners;
  return { ...defaults, "listeners": `${first},${listeners}`.replace(/,$/, ""), ...settings };
}

export class Kafka implements BrokerKind {
  readonly name = "kafka";

  /** `jars` is a directory with the jars of one Kafka version. */
  constructor(
    private readonly jars: string,
    private readonly settings: Settings = () => ({}),
    private readonly brokerHeap: readonly string[] = BROKER_HEAP,
  ) {}

  with(settings: Settings): BrokerKind {
    return new Kafka(this.jars, settings, this.brokerHeap);
  }

  /** Returns a copy whose broker has another heap size. */
  withHeap(gibibytes: number): BrokerKind {
    return new Kafka(this.jars, this.settings, [`-Xmx${gibibytes}G`, `-Xms${gibibytes}G`]);
  }

  get classPath(): string {
    return joinPath(this.jars, "*");
  }

  private java(heap: readonly string[], rest: readonly string[]): string[] {
    return ["java", ...heap, ...JVM_OPTIONS, "-cp", this.classPath, ...rest];
  }

  /** The version in the file name of the server jar. */
  get version(): string {
    for (const { name } of Deno.readDirSync(this.jars)) {
      const match = /^kafka-server-(\d.*)\.jar$/.exec(name);
      if (match !== null) return match[1];
    }
    throw new ProgramError(`no kafka-server jar found in ${this.jars}`);
  }

  private writeConfig(directory: string, port: number, host?: string): string {
    const path = joinPath(directory, "server.properties");
    return writeProperties(path, properties(directory, port, this.settings(directory), host));
  }

  async prepare(directory: string): Promise<void> {
    const config = this.writeConfig(directory, freePort());
    const clusterId = this.settings(directory)["cluster.id"] ?? randomUuid(systemRandom);
    await formatStorage(config, clusterId, [], this.java(TOOL_HEAP, []));
  }

  command(directory: string, port: number, host?: string): string[] {
    const config = this.writeConfig(directory, port, host);
    return this.server(directory, this.brokerHeap, KAFKA_MAIN, config);
  }

  /** Returns the command that runs a distributed Kafka Connect worker. */
  connectWorker(directory: string, configs: Configs): string[] {
    const config = writeProperties(joinPath(directory, "worker.properties"), configs);
    const main = "org.apache.kafka.connect.cli.ConnectDistributed";
    return this.server(directory, CONNECT_HEAP, main, config);
  }

  private server(directory: string, heap: readonly string[], main: string, config: string) {
    const logConfig = joinPath(directory, "log4j2.properties");
    Deno.writeTextFileSync(logConfig, LOG_CONFIG);
    const logging = [`-Dkafka.logs.dir=${directory}`, `-Dlog4j2.configurationFile=${logConfig}`];
    return this.java(heap, [...logging, main, config]);
  }

  /** Runs a single-file Java program with Kafka's clients on the class path. Returns its output. */
  program(source: string, args: readonly string[]): Promise<string> {
    return outputOf(this.java(TOOL_HEAP, [source, ...args]));
  }

  /** Runs one of Kafka's tools and returns its output. */
  tool(className: string, args: readonly string[]): Promise<string> {
    return outputOf(this.java(TOOL_HEAP, [`org.apache.kafka.tools.${className}`, ...args]));
  }
}
