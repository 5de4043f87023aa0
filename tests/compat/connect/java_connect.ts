/** Runs a distributed Kafka Connect worker. */
import { joinPath } from "../../../lib/fs/files.ts";
import { formatProperties } from "../../../lib/text/properties.ts";
import { PREVIOUS_KAFKA_VERSION, releaseJavaCommand } from "../../support/processes/kafka.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { RestClient } from "./rest_client.ts";

const HEAP_MIB = 256;

/** The worker's internal topics and their partition counts. */
export const INTERNAL_TOPICS = { "connect-configs": 1, "connect-offsets": 5, "connect-status": 2 };

const WORKER_SETTINGS = {
  "group.id": "connect",
  "config.storage.topic": "connect-configs",
  "offset.storage.topic": "connect-offsets",
  "status.storage.topic": "connect-status",
  "config.storage.replication.factor": "1",
  "offset.storage.replication.factor": "1",
  "status.storage.replication.factor": "1",
  "offset.storage.partitions": String(INTERNAL_TOPICS["connect-offsets"]),
  "status.storage.partitions": String(INTERNAL_TOPICS["connect-status"]),
  "key.converter": "org.apache.kafka.connect.json.JsonConverter",
  "value.converter": "org.apache.kafka.connect.json.JsonConverter",
  "offset.flush.interval.ms": "500",
  "plugin.discovery": "service_load",
  // Otherwise the retry of a request whose response was lost in a broker shutdown duplicates its records.
  "producer.enable.idempotence": "true",
};

export interface JavaConnectOptions {
  /** Receives the worker's config file and log. */
  readonly directory: string;
  readonly bootstrap: string;
  /** Directories with one subdirectory of JARs per plugin. Kafka's own plugins are on the class path. */
  readonly pluginPath?: readonly string[];
  readonly settings?: Readonly<Record<string, string>>;
  readonly heapMiB?: number;
}

/** Disposing of it kills the process. */
export class JavaConnect extends RestClient implements AsyncDisposable {
  private program: RunningProgram | undefined;

  constructor(private readonly options: JavaConnectOptions) {
    super(`http://${HOST}:${freePort()}`);
  }

  /** Starts the worker, and waits until it has created its topics and joined its group (KIP-1017). */
  async start(): Promise<void> {
    const { directory, bootstrap, pluginPath, settings, heapMiB = HEAP_MIB } = this.options;
    const config = joinPath(directory, "worker.properties");
    const properties = {
      "bootstrap.servers": bootstrap,
      "listeners": this.url,
      ...WORKER_SETTINGS,
      ...pluginPath && { "plugin.path": pluginPath.join(",") },
      ...settings,
    };
    await Deno.writeTextFile(config, formatProperties(Object.entries(properties)));
    this.program = await new RunningProgram("Kafka Connect", [
      ...releaseJavaCommand(PREVIOUS_KAFKA_VERSION, heapMiB, "info"),
      "ConnectWorker",
      config,
    ], { logPath: `${config}.log` }).ready(/^the worker has started$/);
    await this.waitFor("/health", /"status":"healthy"/);
  }

  /** Throws `ProgramError` if the shutdown is not graceful. */
  async stop(): Promise<void> {
    await this.program!.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program?.kill();
  }
}
