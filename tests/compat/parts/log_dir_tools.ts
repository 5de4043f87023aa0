/**
 * Runs the tools that move replicas between log directories against both brokers, each with three
 * directories.
 */
import { eventually } from "../../../lib/testing/wait.ts";
import type { NodeSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startKafka } from "../../support/processes/running_node.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { withPair } from "../pair.ts";
import { type Report, requireTrue } from "../report.ts";
import { startBrokerUnderTest } from "../tested_broker.ts";
import { brokerCommandFile, type ToolCommand, ToolPair } from "./tool_pair.ts";

const TOPIC = "moved";
const DIRECTORIES = 3;

/** More data than a broker copies before it checks the throttle. */
const LINES = Array.from({ length: 6 }, (_, i) => String(i).repeat(900_000)).join("\n") + "\n";

const reassign = "kafka-reassign-partitions --reassignment-json-file";
const logDirs = `kafka-log-dirs --describe --topic-list ${TOPIC}`;
const brokerConfigs = "kafka-configs --entity-type brokers --entity-name 1 --describe";

/** Each broker chooses the initial log directory. */
const withoutCurrent = (output: string) => output.replace(/^\{"version":1.*$/m, "(current)");

interface DescribedLogDir {
  readonly logDir: string;
  readonly error: string | null;
  readonly partitions: { partition: string; size: number; offsetLag: number; isFuture: boolean }[];
}

/**
 * Normalizes `kafka-log-dirs` output: drops disk capacity and sorts the directories, which are in
 * hash map order.
 */
const normalizeLogDirs = (output: string) =>
  output.replace(/^\{"brokers".*$/m, (json) => {
    const { brokers } = JSON.parse(json) as { brokers: { logDirs: DescribedLogDir[] }[] };
    const output = brokers.flatMap(({ logDirs }) => logDirs).flatMap((
      { logDir, error, partitions },
    ) => [
      `${logDir} ${error}`,
      ...partitions.map((partition) => `${logDir} ${JSON.stringify(partition)}`),
    ]);
    return output.sort().join("\n");
  });

const COMMANDS: readonly ToolCommand[] = [
  { line: `kafka-topics --create --topic ${TOPIC} --partitions 1`, expected: /Created topic/ },
  {
    line: `kafka-console-producer --topic ${TOPIC} --sync --compression-codec none`,
    input: LINES,
    expected: /^$/,
  },
  {
    line: `${reassign} BROKER/to-0.json --execute`,
    expected:
      /Successfully started moving log directory to DATA\/0 for replica moved-0 with broker 1/,
    normalize: withoutCurrent,
  },
  {
    line: `${reassign} BROKER/to-0.json --verify`,
    expected: /completed successfully/,
    retryUntilMatch: true,
  },
  { line: logDirs, expected: /moved-0/, normalize: normalizeLogDirs },
  { line: `${reassign} BROKER/to-0.json --execute`, expected: /Successfully started moving/ },
  {
    line: `${reassign} BROKER/to-1.json --execute --replica-alter-log-dirs-throttle 1`,
    expected: /replica-alter-dir throttle limit was set to 1 B\/s/,
  },
  { line: brokerConfigs, expected: /replica\.alter\.log\.dirs\.io\.max\.bytes\.per\.second=1 / },
  {
    line: `${reassign} BROKER/to-1.json --verify --preserve-throttles`,
    expected: /Reassignment of replica moved-0-1 is still in progress/,
  },
  {
    line: `${reassign} BROKER/to-2.json --verify --preserve-throttles`,
    expected: /is being moved to log dir DATA\/1 instead of DATA\/2/,
  },
  {
    line: logDirs,
    expected: /"isFuture":true/,
    normalize: (output) =>
      normalizeLogDirs(output).replaceAll(/"(size|offsetLag)":\d+/g, "(progress)"),
  },
  {
    line: `${reassign} BROKER/to-1.json --cancel --preserve-throttles`,
    expected: /Successfully started moving log directory to DATA\/0/,
  },
  {
    line: `${reassign} BROKER/to-1.json --verify --preserve-throttles`,
    expected: /is not being moved from log dir DATA\/0 to DATA\/1/,
  },
  { line: logDirs, expected: /"isFuture":false/, normalize: normalizeLogDirs },
  { line: `${reassign} BROKER/to-1.json --execute`, expected: /Successfully started moving/ },
  {
    line: `${reassign} BROKER/to-2.json --execute --replica-alter-log-dirs-throttle 1000000000`,
    expected: /Successfully started moving log directory to DATA\/2/,
  },
  {
    line: `${reassign} BROKER/to-2.json --verify`,
    expected: /completed successfully\.[\s\S]*Clearing broker-level throttles/,
    retryUntilMatch: true,
  },
  { line: brokerConfigs, expected: /^Dynamic configs for broker 1 are:\n$/ },
  { line: logDirs, expected: /moved-0/, normalize: normalizeLogDirs },
  { line: `${reassign} BROKER/to-3.json --execute`, expected: /LogDirNotFoundException/ },
  { line: `kafka-get-offsets --topic ${TOPIC}`, expected: /^moved:0:6\n/ },
  {
    line: `kafka-console-consumer --topic ${TOPIC} --partition 0 --offset earliest ` +
      "--max-messages 6 --timeout-ms 20000",
    expected: /^0{900000}\n1[\s\S]*\n5{900000}\n/,
  },
  // This move is still in progress when the brokers stop.
  {
    line: `${reassign} BROKER/to-0.json --execute --replica-alter-log-dirs-throttle 1`,
    expected: /Successfully started moving/,
  },
  {
    line: `${reassign} BROKER/to-0.json --verify --preserve-throttles`,
    expected: /is still in progress/,
  },
];

/**
 * The directory that remains if a broker is killed between the two renames that complete a move.
 */
const FUTURE = "moved-0.00112233445566778899aabbccddeeff-future";

/**
 * Removes the throttle and waits for the broker to complete the move that the other broker started.
 */
async function completeMove(node: RunningNode, tools: KafkaTools): Promise<void> {
  const address = ["--bootstrap-server", node.bootstrap];
  const throttle = ["--delete-config", "replica.alter.log.dirs.io.max.bytes.per.second"];
  const broker = ["--alter", "--entity-type", "brokers", "--entity-name", "1"];
  await tools.mustRun("kafka-configs", [...address, ...broker, ...throttle]);
  const file = ["--reassignment-json-file", brokerCommandFile(node.site, "to-0.json")];
  await eventually("the move completes", async (observe) => {
    const output = await tools.mustRun("kafka-reassign-partitions", [
      ...address,
      ...file,
      "--verify",
    ]);
    observe(output);
    return output.includes("completed successfully") ? true : undefined;
  });
}

async function requireLines(node: RunningNode, tools: KafkaTools): Promise<void> {
  const from = ["--topic", TOPIC, "--partition", "0", "--offset", "earliest"];
  const until = ["--max-messages", "6", "--timeout-ms", "20000"];
  const address = ["--bootstrap-server", node.bootstrap];
  const read = await tools.mustRun("kafka-console-consumer", [...address, ...from, ...until]);
  requireTrue(read === LINES, "the consumed lines differ from the produced lines");
}

/**
 * Starts a broker on the other broker's log directories and checks that it completes the pending
 * moves.
 */
async function exchangeMoves(
  site: NodeSite,
  start: (site: NodeSite) => Promise<RunningNode>,
  tools: KafkaTools,
): Promise<void> {
  {
    await using node = await start(site);
    await completeMove(node, tools);
    await requireLines(node, tools);
    await node.stop();
  }
  const directory = (name: string) => `${site.logDirs[0]}/${name}`;
  await Deno.rename(directory("moved-0"), directory(FUTURE));
  await using node = await start(site);
  await requireLines(node, tools);
  await node.stop();
}

export async function logDirTools(report: Report, tools: KafkaTools): Promise<void> {
  const { kafka, takhin } = await withPair(
    "log_dirs",
    async (pair) => {
      for (const { site } of [pair.kafka, pair.takhin]) {
        for (let to = 0; to <= DIRECTORIES; to++) {
          const move = {
            topic: TOPIC,
            partition: 0,
            replicas: [1],
            log_dirs: [`${site.data}/${to}`],
          };
          await Deno.writeTextFile(
            brokerCommandFile(site, `to-${to}.json`),
            JSON.stringify({ version: 1, partitions: [move] }),
          );
        }
      }
      await new ToolPair(pair, tools, report).compareAll(COMMANDS);
    },
    {},
    DIRECTORIES,
  );
  await report.check(
    "Apache Kafka completes a move that the broker under test started",
    () => exchangeMoves(takhin.site, startKafka, tools),
  );
  await report.check(
    "the broker under test completes a move that Apache Kafka started",
    () => exchangeMoves(kafka.site, startBrokerUnderTest, tools),
  );
}
