/** A common interface for the third-party clients. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { mustRun } from "../../support/processes/run.ts";
import { cached, compatFile, PYTHON } from "../paths.ts";
import { linesOf } from "../records/lines.ts";
import type { CompatRecord } from "../records/lines.ts";
import {
  asEnvironment,
  type ClientSecurity,
  franzGoSettings,
  javaEnvironment,
  kafkajsSettings,
  kafkaPythonSettings,
  librdkafkaEnvironment,
} from "./security.ts";
import { adaptForKcat, kcatRead, kcatWrite } from "./kcat.ts";

export type Codec = "none" | "gzip" | "snappy" | "lz4" | "zstd";

export const CODECS: readonly Codec[] = ["none", "gzip", "snappy", "lz4", "zstd"];

const JAVA_HEAP_MIB = 512;

/** Timeout for one client run across all of its topics. */
const TIMEOUT_MS = 600_000;

export interface Writer {
  readonly name: string;
  /** Describes which records the client cannot produce, and adapts its input accordingly. */
  readonly limits?: {
    readonly reason: string;
    readonly adapt: (record: CompatRecord) => CompatRecord;
    /** False if the client library assigns the timestamps. */
    readonly timestamps?: false;
  };
  /** Produces the lines of a file to each topic, using that topic's codec. */
  write(
    bootstrap: string,
    input: string,
    topics: ReadonlyMap<string, Codec>,
    security?: ClientSecurity,
  ): Promise<void>;
}

export interface Reader {
  readonly name: string;
  /** Consumes each topic from start to end and yields its lines in the order received. */
  read(
    bootstrap: string,
    topics: readonly string[],
    directory: string,
    security?: ClientSecurity,
  ): AsyncIterable<[topic: string, lines: string[]]>;
}

const assignments = (topics: ReadonlyMap<string, Codec>) =>
  [...topics].map(([topic, codec]) => `${topic}=${codec}`);

/**
 * Wraps a client program that takes the common arguments (lines.py) and line format
 * (records/lines.ts).
 */
function program(
  name: string,
  command: readonly string[],
  environmentOf: (security: ClientSecurity) => Record<string, string>,
  defaultEnvironment: Record<string, string> = {},
): Writer & Reader {
  const options = (security?: ClientSecurity) => ({
    timeoutMs: TIMEOUT_MS,
    env: security === undefined
      ? defaultEnvironment
      : { ...environmentOf(security), ...security.environment },
  });
  return {
    name,
    async write(bootstrap, input, topics, security) {
      const args = ["write", bootstrap, input, ...assignments(topics)];
      await mustRun([...command, ...args], options(security));
    },
    async *read(bootstrap, topics, directory, security) {
      await mustRun([...command, "read", bootstrap, directory, ...topics], options(security));
      for (const topic of topics) {
        const path = joinPath(directory, topic);
        const text = await Deno.readTextFile(path);
        await Deno.remove(path);
        yield [topic, linesOf(text)];
      }
    },
  };
}

const withoutNullHeaders: Writer["limits"] = {
  reason: "it rejects null header values, so it gets empty ones",
  adapt: (record) => ({
    ...record,
    headers: record.headers.map(([name, value]) => [name, value ?? new Uint8Array()] as const),
  }),
};

const JAVA_COMMAND = [...javaCommand(JAVA_HEAP_MIB, "warn"), "MatrixClient"];
const FRANZ_GO_COMMAND = [cached("franz-go/client")];

const java = program(
  "java",
  JAVA_COMMAND,
  javaEnvironment,
);
const confluent = program(
  "confluent-kafka",
  [PYTHON, compatFile("clients/confluent_client.py")],
  librdkafkaEnvironment,
);
const kafkaPython: Writer & Reader = {
  ...program(
    "kafka-python",
    [PYTHON, compatFile("clients/kafka_python_client.py")],
    (security) => asEnvironment(kafkaPythonSettings(security)),
  ),
  limits: withoutNullHeaders,
};

const kafkajs: Writer = {
  ...program("kafkajs", [
    Deno.execPath(),
    "run",
    "--allow-net",
    "--allow-read",
    "--allow-env",
    "--allow-sys",
    "--allow-ffi",
    compatFile("clients/kafkajs_client.ts"),
  ], (security) => asEnvironment(kafkajsSettings(security))),
  limits: withoutNullHeaders,
};

const kcat: Writer & Reader = {
  name: "kcat",
  limits: {
    reason: "it cannot set timestamps, uses the same headers for all records of a run, and sends " +
      "empty keys and values as null",
    adapt: adaptForKcat,
    timestamps: false,
  },
  write: kcatWrite,
  read: kcatRead,
};

/** Built only if a Go compiler is installed. */
export const FRANZ_GO: Writer & Reader = program(
  "franz-go",
  FRANZ_GO_COMMAND,
  (security) => asEnvironment(franzGoSettings(security)),
);

export const WRITERS: readonly Writer[] = [kcat, kafkajs, java, confluent, kafkaPython];
export const READERS: readonly Reader[] = [kcat, java, confluent, kafkaPython];

const READ_COMMITTED = { COMPAT_ISOLATION_LEVEL: "read_committed" };

/** Readers with `isolation.level=read_committed`, which is librdkafka's default. */
export const COMMITTED_READERS: readonly Reader[] = [
  program(java.name, JAVA_COMMAND, () => ({}), READ_COMMITTED),
  confluent,
  program(FRANZ_GO.name, FRANZ_GO_COMMAND, () => ({}), READ_COMMITTED),
];
