/** The clients that move records, and in which way. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../nodes.ts";
import { ownFile, PYTHON } from "../paths.ts";

export interface MoverKind {
  readonly name: string;
  /** How many movers share the partitions. */
  readonly count: number;
  /** The protocol by which they form a group (KIP-848). */
  readonly protocol: "classic" | "consumer";
  /** Whether the first of them has an instance id (KIP-345). */
  readonly hasStatic: boolean;
  readonly command: readonly string[];
}

const JAVA_HEAP_MIB = 64;

const program = (name: string) => ownFile(joinPath("transactions", name));

const java = [...javaCommand(JAVA_HEAP_MIB, "error"), "TransactionMover"];
const confluent = [PYTHON, program("confluent_mover.py")];
const kafkajs = [
  Deno.execPath(),
  "run",
  "--no-check",
  "--allow-net",
  "--allow-env",
  "--allow-sys",
  program("kafkajs_mover.ts"),
];

/** Those that work at the same time, by transaction version. */
export const MOVER_KINDS: Readonly<Record<number, readonly MoverKind[]>> = {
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
