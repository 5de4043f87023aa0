/** The clients that move records, and their settings. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import type { PasswordSecurity } from "../clients/security.ts";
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
  /** The default is plaintext. The KafkaJS processor does not support this. */
  readonly security?: PasswordSecurity;
}

const JAVA_HEAP_MIB = 64;

const program = (name: string) => compatFile(joinPath("transactions", name));

const java = [...javaCommand(JAVA_HEAP_MIB, "error"), "TransactionProcessor"];
const confluent = [PYTHON, program("confluent_processor.py")];
const kafkajs = [
  Deno.execPath(),
  "run",
  "--no-check",
  "--allow-net",
  "--allow-env",
  "--allow-sys",
  program("kafkajs_processor.ts"),
];

/** The clients that run concurrently, by transaction version. */
export const PROCESSOR_KINDS: Readonly<Record<number, readonly ProcessorKind[]>> = {
  2: [
    { name: "java", count: 2, protocol: "consumer", hasStatic: true, command: java },
    { name: "confluent-kafka", count: 2, protocol: "classic", hasStatic: true, command: confluent },
    { name: "kafkajs", count: 1, protocol: "classic", hasStatic: false, command: kafkajs },
  ],
  1: [
    { name: "java", count: 2, protocol: "classic", hasStatic: true, command: java },
    {
      name: "confluent-kafka",
      count: 2,
      protocol: "classic",
      hasStatic: false,
      command: confluent,
    },
    { name: "kafkajs", count: 1, protocol: "classic", hasStatic: false, command: kafkajs },
  ],
};
