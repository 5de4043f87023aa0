/** The clients that the group scenario runs, and their capabilities. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { compatFile, PYTHON } from "../paths.ts";

export interface ClientKind {
  readonly name: string;
  /** The group protocol (KIP-848). */
  readonly protocol: "classic" | "consumer";
  /** Whether members retain unmoved partitions during a rebalance (KIP-429, KIP-848). */
  readonly isIncremental: boolean;
  /**
   * Whether the client auto-commits. Such a member does not report commits, and when it leaves it
   * may commit a record that it has received but not printed.
   */
  readonly autoCommits: boolean;
  /** Returns the command line of a member. */
  command(bootstrap: string, group: string, topic: string): string[];
}

const JAVA_HEAP_MIB = 64;

const program = (name: string) => compatFile(joinPath("groups", name));

function kind(
  name: string,
  command: readonly string[],
  mode: string,
  autoCommits = false,
): ClientKind {
  return {
    name: `${name} ${mode}`,
    protocol: mode === "consumer" ? "consumer" : "classic",
    isIncremental: mode === "consumer" || mode === "cooperative-sticky",
    autoCommits,
    command: (...target) => [...command, ...target, mode],
  };
}

const java = [...javaCommand(JAVA_HEAP_MIB, "warn"), "GroupMember"];
const confluent = [PYTHON, program("confluent_member.py")];
const kafkajs = [
  Deno.execPath(),
  "run",
  "--no-check",
  "--allow-net",
  "--allow-env",
  "--allow-sys",
  program("kafkajs_member.ts"),
];

/** In start order, slowest first. */
export const CLIENT_KINDS: readonly ClientKind[] = [
  kind("java", java, "range"),
  kind("confluent-kafka", confluent, "range"),
  kind("java", java, "sticky"),
  kind("kafkajs", kafkajs, "round-robin"),
  kind("java", java, "cooperative-sticky"),
  kind("confluent-kafka", confluent, "cooperative-sticky"),
  kind("java", java, "consumer"),
  kind("confluent-kafka", confluent, "consumer"),
  kind("kafka-python", [PYTHON, program("kafka_python_member.py")], "range"),
  kind("kcat", [PYTHON, program("kcat_member.py")], "range", true),
];

const takhin = [Deno.execPath(), "run", "--no-check", "--allow-all", program("takhin_member.ts")];

/** For each protocol, `takhin/client` and the clients that share its group. */
export const MIXED_KINDS: readonly (readonly ClientKind[])[] = [["classic", "range"], [
  "consumer",
  "consumer",
]].map(([protocol, mode]) => [
  kind("takhin", takhin, protocol, true),
  kind("java", java, mode),
  kind("confluent-kafka", confluent, mode),
]);
