/** The clients that move records, and their settings. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import {
  javaEnvironment,
  librdkafkaEnvironment,
  type PasswordSecurity,
} from "../clients/security.ts";
import { compatFile, PYTHON } from "../paths.ts";

export interface ProcessorKind {
  readonly name: string;
  /** The number of processors in the group. */
  readonly count: number;
  /** The group protocol (KIP-848). */
  readonly protocol: "classic" | "consumer";
  /** Whether the first processor is a static member (KIP-345). */
  readonly hasStatic: boolean;
  readonly command: readonly string[];
  /** The default is short enough for `Pipeline.stall` to exceed it. */
  readonly transactionTimeoutMs?: number;
  /** The default is plaintext. */
  readonly security?: PasswordSecurity;
  /** Passes `security` to the program. It is absent if the program supports only plaintext. */
  readonly environmentOf?: (security: PasswordSecurity) => Readonly<Record<string, string>>;
}

const JAVA_HEAP_MIB = 64;

const program = (name: string) => compatFile(joinPath("transactions", name));

const java = {
  name: "java",
  command: [...javaCommand(JAVA_HEAP_MIB, "error"), "TransactionProcessor"],
  environmentOf: javaEnvironment,
};
const confluent = {
  name: "confluent-kafka",
  command: [PYTHON, program("confluent_processor.py")],
  environmentOf: librdkafkaEnvironment,
};
const kafkajs = {
  name: "kafkajs",
  command: [
    Deno.execPath(),
    "run",
    "--no-check",
    "--allow-net",
    "--allow-env",
    "--allow-sys",
    program("kafkajs_processor.ts"),
  ],
};

/** The clients that run concurrently, by transaction version. */
export const PROCESSOR_KINDS: Readonly<Record<number, readonly ProcessorKind[]>> = {
  2: [
    { ...java, count: 2, protocol: "consumer", hasStatic: true },
    { ...confluent, count: 2, protocol: "classic", hasStatic: true },
    { ...kafkajs, count: 1, protocol: "classic", hasStatic: false },
  ],
  1: [
    { ...java, count: 2, protocol: "classic", hasStatic: true },
    { ...confluent, count: 2, protocol: "classic", hasStatic: false },
    { ...kafkajs, count: 1, protocol: "classic", hasStatic: false },
  ],
};
