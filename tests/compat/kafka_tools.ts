/**
 * Runs Apache Kafka's command-line tools in a pool of long-lived JVMs. Each JVM runs one command at
 * a time; if all are busy, the caller waits for the next free one.
 */
import { javaCommand } from "../support/processes/kafka.ts";
import { RunningProgram } from "../support/processes/running_program.ts";
import { ProgramError } from "../support/processes/spawn.ts";
import { LANES } from "./lanes.ts";

/** The main class of each tool, by script name. */
const CLASSES = {
  "kafka-acls": "org.apache.kafka.tools.AclCommand",
  "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
  "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
  "kafka-configs": "org.apache.kafka.tools.ConfigCommand",
  "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
  "kafka-console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
  "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
  "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
  "kafka-consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
  "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
  "kafka-dump-log": "org.apache.kafka.tools.DumpLogSegments",
  "kafka-features": "org.apache.kafka.tools.FeatureCommand",
  "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
  "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
  "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
  "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
  "kafka-metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
  "kafka-producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
  "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
  "kafka-share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
  "kafka-streams-groups": "org.apache.kafka.tools.streams.StreamsGroupCommand",
  "kafka-topics": "org.apache.kafka.tools.TopicCommand",
  "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
} as const;

export type KafkaTool = keyof typeof CLASSES;

const COMMAND_TIMEOUT_MS = 300_000;

const HEAP_MIB = 1024;

/** The pool size. One of the concurrent parts may query two brokers at the same time. */
const JVMS_MAX = LANES + 1;

/** This tool exits without closing its client, which reconnects forever after its broker stops. */
const LEAKING_TOOL: KafkaTool = "kafka-transactions";
/** The JVM is restarted after this many leaked clients, because each uses 4% of a core. */
const LEAKED_CLIENTS_MAX = 5;

export interface ToolResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Encodes an argument as base64 with a prefix character, so that an empty argument is not lost. */
const encodeWord = (text: string) => `=${new TextEncoder().encode(text).toBase64()}`;
const decodeWord = (word: string) => new TextDecoder().decode(Uint8Array.fromBase64(word.slice(1)));

export class KafkaTools {
  private readonly idle: ToolJvm[] = [];
  private readonly waiting: ((jvm: ToolJvm) => void)[] = [];
  private started = 0;

  /** Runs a tool. Throws `ProgramError` if it times out or terminates the JVM. */
  async run(tool: KafkaTool, args: readonly string[], input = ""): Promise<ToolResult> {
    const words = [input, CLASSES[tool], ...args].map(encodeWord);
    const jvm = await this.acquire();
    try {
      const response = await jvm.request(words.join(" "), COMMAND_TIMEOUT_MS);
      const [code, stdout, stderr] = response.split(" ");
      return { code: Number(code), stdout: decodeWord(stdout), stderr: decodeWord(stderr) };
    } catch (cause) {
      throw new ProgramError(`${tool} failed: ${cause}`, { cause });
    } finally {
      if (tool === LEAKING_TOOL) jvm.leakedClients++;
      if (jvm.leakedClients === LEAKED_CLIENTS_MAX) await jvm.closeInput();
      this.release(jvm.hasExited ? new ToolJvm() : jvm);
    }
  }

  /** Runs a tool that must succeed, and returns its standard output. */
  async mustRun(tool: KafkaTool, args: readonly string[], input = ""): Promise<string> {
    const { code, stdout, stderr } = await this.run(tool, args, input);
    if (code === 0) return stdout;
    throw new ProgramError(`${tool} exited with ${code}: ${stderr}${stdout}`);
  }

  private acquire(): Promise<ToolJvm> | ToolJvm {
    const jvm = this.idle.pop();
    if (jvm !== undefined) return jvm;
    if (this.started === JVMS_MAX) return new Promise((resolve) => this.waiting.push(resolve));
    this.started++;
    return new ToolJvm();
  }

  private release(jvm: ToolJvm): void {
    const next = this.waiting.shift();
    if (next === undefined) this.idle.push(jvm);
    else next(jvm);
  }

  /** Stops the JVMs. No command may be in progress. */
  async close(): Promise<void> {
    for (const jvm of this.idle) await jvm.closeInput();
  }
}

/** A JVM that runs ToolServer, which responds to each request line with one line. */
class ToolJvm extends RunningProgram {
  leakedClients = 0;

  constructor() {
    const command = [...javaCommand(HEAP_MIB, "warn"), "ToolServer"];
    super("ToolServer", command, { stdin: "piped", stderr: "inherit" });
  }
}
