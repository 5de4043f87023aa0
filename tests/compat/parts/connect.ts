/**
 * `connect`: a distributed Kafka Connect worker copies the lines of a file through a topic into
 * another file, while the worker and the broker are gracefully restarted. The sink file must have
 * all lines in order. Only lines that were in flight when the broker stopped may be duplicated: a
 * worker that loses its coordinator stops its tasks, and they restart from their committed offsets.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { ProgramError } from "../../support/processes/spawn.ts";
import { INTERNAL_TOPICS, JavaConnect } from "../connect/java_connect.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Check, type Report, requireSame, requireTrue } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";

/** Lines per append to the source file. */
const CHUNK_LINES = 20_000;

const TOPIC = "lines";

export async function connect(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("connect"));
  await using broker = await BrokerUnderTest.start(directory);
  const describe = (topic: string) => {
    const args = ["--bootstrap-server", broker.bootstrap, "--describe", "--topic", topic];
    return tools.mustRun("kafka-topics", args);
  };
  await tools.mustRun("kafka-topics", [
    "--bootstrap-server",
    broker.bootstrap,
    ...["--create", "--topic", TOPIC, "--partitions", "1"],
  ]);
  const files = new Files(directory);
  await using worker = new Worker({ directory, bootstrap: broker.bootstrap });
  const topicIds = new Map<string, string>();

  await report.checkInOrder({
    "the worker creates its three compacted topics": async () => {
      await worker.start();
      for (const [topic, partitions] of Object.entries(INTERNAL_TOPICS)) {
        const output = await describe(topic);
        const isValid = output.includes(`PartitionCount: ${partitions}\t`) &&
          /Configs: .*\bcleanup\.policy=compact(,|\n)/.test(output);
        requireTrue(isValid, output);
        topicIds.set(topic, topicIdOf(output));
      }
      return Object.keys(INTERNAL_TOPICS).join(", ");
    },
    "a file is copied through a topic to another file": async () => {
      await files.write();
      await worker.create("source", {
        "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
        file: files.source,
        topic: TOPIC,
      });
      await worker.create("sink", {
        "connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
        file: files.sink,
        topics: TOPIC,
      });
      await worker.waitUntilRunning();
      return await files.requireDelivered();
    },
    ...restartChecks(broker, worker, files),
    "Connect's offsets match the files": async () => {
      await worker.requireOffset("source", "position", (await Deno.stat(files.source)).size);
      const args = ["--bootstrap-server", broker.bootstrap, "--topic", TOPIC];
      const end = Number((await tools.mustRun("kafka-get-offsets", args)).trim().split(":")[2]);
      await worker.requireOffset("sink", "kafka_offset", end);
    },
    "the worker did not recreate its topics": async () => {
      for (const [topic, id] of topicIds) {
        requireSame(topicIdOf(await describe(topic)), id, `topic ID of ${topic}`);
      }
    },
    "the worker shuts down gracefully": () => worker.stop(),
    "the broker shuts down gracefully": () => broker.stop(),
  });
}

function restartChecks(
  broker: BrokerUnderTest,
  worker: Worker,
  files: Files,
): Record<string, Check> {
  return {
    "a worker restart loses and duplicates no lines": async () => {
      const detail = await files.writeAndAwaitProgress();
      await worker.stop();
      await files.write();
      await worker.start();
      await worker.waitUntilRunning();
      return `${await files.requireDelivered()}, stopped ${detail}`;
    },
    "a broker restart loses no lines": async () => {
      const detail = await files.writeAndAwaitProgress();
      await broker.restart(() => files.write());
      const arrived = await files.requireDelivered(true);
      await worker.waitUntilRunning();
      return `${arrived}, stopped ${detail}`;
    },
    "restarting the idle broker and worker loses and duplicates no lines": async () => {
      await worker.stop();
      await broker.restart();
      await files.write();
      await worker.start();
      await worker.waitUntilRunning();
      return await files.requireDelivered();
    },
  };
}

function topicIdOf(description: string): string {
  return /TopicId: (\S+)/.exec(description)?.[1] ?? `no topic ID in ${description}`;
}

/** The contents of the sink file. */
interface SinkSummary {
  /** The number of distinct source lines. */
  readonly lines: number;
  /** The number of duplicates. */
  readonly repeated: number;
}

/** The source and sink files. */
class Files {
  readonly source: string;
  readonly sink: string;
  private lines = 0;
  /** The number of duplicates accepted so far. */
  private repeated = 0;

  constructor(directory: string) {
    this.source = joinPath(directory, "source.txt");
    this.sink = joinPath(directory, "sink.txt");
  }

  /** Appends lines to the source file. */
  async write(): Promise<void> {
    const lines = Array.from({ length: CHUNK_LINES }, () => `line ${++this.lines}\n`);
    await Deno.writeTextFile(this.source, lines.join(""), { append: true });
  }

  /** Appends lines to the source file and returns as soon as some of them reach the sink. */
  async writeAndAwaitProgress(): Promise<string> {
    const before = this.lines;
    await this.write();
    const { lines } = await this.waitForLines(before + 1);
    return `when ${lines - before} of ${this.lines - before} lines had arrived`;
  }

  /** Waits for all source lines. New duplicates are an error unless `mayRepeat` is set. */
  async requireDelivered(mayRepeat = false): Promise<string> {
    const { repeated } = await this.waitForLines(this.lines);
    const more = repeated - this.repeated;
    requireTrue(mayRepeat || more === 0, `${more} lines arrived twice`);
    this.repeated = repeated;
    return `${this.lines} lines${more > 0 ? `, ${more} of them twice` : ""}`;
  }

  private waitForLines(count: number): Promise<SinkSummary> {
    return eventually(`${count} lines arrive`, async (observe) => {
      // Connect may not have created it yet.
      const text = await Deno.readTextFile(this.sink).catch(() => "");
      const arrived = summarizeSink(text.split("\n").slice(0, -1));
      observe(`${arrived.lines}`);
      return arrived.lines >= count ? arrived : undefined;
    });
  }
}

/** Checks that each sink line is either the next source line or a duplicate of an earlier one. */
function summarizeSink(sink: readonly string[]): SinkSummary {
  let lines = 0;
  for (const line of sink) {
    const number = Number(/^line (\d+)$/.exec(line)?.[1]);
    requireTrue(number <= lines + 1, `${line} arrives after line ${lines}`);
    lines = Math.max(lines, number);
  }
  return { lines, repeated: sink.length - lines };
}

/** A worker that runs the two file connectors. */
class Worker extends JavaConnect {
  /** Creates a connector with one task. */
  create(name: string, config: Readonly<Record<string, string>>): Promise<true> {
    return eventually(`${name} is created`, async (observe) => {
      const fullConfig = { "tasks.max": "1", ...config };
      const { status, text } = await this.call("POST", "/connectors", {
        name,
        config: fullConfig,
      });
      if (status === 201) return true;
      // 409 means that a rebalance is in progress and the request should be retried.
      if (status !== 409) throw new ProgramError(`Kafka Connect returned ${status}: ${text}`);
      observe(text);
    });
  }

  /** Waits until both connectors and their tasks are running. */
  waitUntilRunning(): Promise<string> {
    return eventually("the source and sink connectors are running", async (observe) => {
      const { text } = await this.call("GET", "/connectors?expand=status");
      observe(text);
      const states = [...text.matchAll(/"state":"(\w+)"/g)].map(([, state]) => state);
      if (states.includes("FAILED")) throw new ProgramError(`a task failed: ${text}`);
      return states.length === 4 && states.every((state) => state === "RUNNING") ? text : undefined;
    });
  }

  /** Waits until a connector has committed the given offset. */
  async requireOffset(name: string, field: string, value: number): Promise<void> {
    await eventually(`the offset of ${name} is ${value}`, async (observe) => {
      const { text } = await this.call("GET", `/connectors/${name}/offsets`);
      observe(text);
      return text.includes(`"offset":{"${field}":${value}}`) ? true : undefined;
    });
  }
}
