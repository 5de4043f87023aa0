/**
 * Starts each broker on the other's log directories, then starts the original broker on them again.
 */
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startKafka } from "../../support/processes/running_node.ts";
import { type Codec, CODECS, READERS, WRITERS } from "../clients/mod.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { copyDirectory, dataDirectory, emptyDirectory } from "../paths.ts";
import { generateRecords } from "../records/generator.ts";
import { byPartition, lineOf, requireRecords } from "../records/lines.ts";
import { type Report, requireSame } from "../report.ts";
import { startBrokerUnderTest } from "../tested_broker.ts";

const INPUT = { seed: 4, count: 5000, partitions: 2 };

const java = (clients: readonly { name: string }[]) => clients.find(({ name }) => name === "java")!;
const writer = java(WRITERS) as typeof WRITERS[number];
const reader = java(READERS) as typeof READERS[number];

/** Returns a topic for each codec. */
const topicsOf = (prefix: string) =>
  new Map(CODECS.map((codec): [string, Codec] => [`${prefix}-${codec}`, codec]));

const inputLines = () => Array.from(generateRecords(INPUT), lineOf);

/** Client files are per node, because several parts may use this module concurrently. */
const nodeFile = ({ site }: RunningNode, name: string) => `${site.config}.${name}`;

/** Creates a topic for each codec and produces the same records to all of them. */
export async function writeRecords(
  node: RunningNode,
  tools: KafkaTools,
  prefix: string,
): Promise<void> {
  for (const topic of topicsOf(prefix).keys()) {
    const topicArgs = ["--topic", topic, "--partitions", String(INPUT.partitions)];
    await tools.mustRun("kafka-topics", [
      "--bootstrap-server",
      node.bootstrap,
      "--create",
      ...topicArgs,
    ]);
  }
  await writeMore(node, prefix);
}

/** Produces the records to the existing topics, even if they already contain them. */
export async function writeMore(node: RunningNode, prefix: string): Promise<void> {
  const input = nodeFile(node, "input");
  await Deno.writeTextFile(input, `${inputLines().join("\n")}\n`);
  await writer.write(node.bootstrap, input, topicsOf(prefix));
}

/** Checks that the topics contain the records exactly once. */
export async function requireWritten(node: RunningNode, prefix: string): Promise<void> {
  const expected = byPartition(inputLines());
  const directory = await emptyDirectory(nodeFile(node, "read"));
  const topics = [...topicsOf(prefix).keys()];
  for await (const [, lines] of reader.read(node.bootstrap, topics, directory)) {
    requireRecords(byPartition(lines), expected);
  }
}

/** Returns the tools' description of a broker's topics and groups, including IDs. */
async function describeWithTools(node: RunningNode, tools: KafkaTools): Promise<string> {
  const address = ["--bootstrap-server", node.bootstrap];
  const records = ["--topic", "orders", "--partition", "0", "--offset", "earliest"];
  const formatArgs = ["key", "timestamp", "offset", "headers"]
    .flatMap((what) => ["--formatter-property", `print.${what}=true`]);
  const groups = [...address, "--describe", "--all-groups"];
  const outputs = [
    await tools.mustRun("kafka-topics", [...address, "--describe"]),
    await tools.mustRun("kafka-configs", [
      ...address,
      "--describe",
      "--entity-type",
      "topics",
      "--entity-name",
      "plain",
    ]),
    await tools.mustRun("kafka-get-offsets", [...address, "--time", "earliest"]),
    await tools.mustRun("kafka-get-offsets", [...address, "--time", "latest"]),
    await tools.mustRun("kafka-console-consumer", [
      ...address,
      ...records,
      ...formatArgs,
      "--max-messages",
      "2",
      "--timeout-ms",
      "20000",
    ]),
    await tools.mustRun("kafka-cluster", ["cluster-id", ...address]),
    await tools.mustRun("kafka-consumer-groups", groups),
    await tools.mustRun("kafka-consumer-groups", [...groups, "--state", "--verbose"]),
  ];
  return outputs.join("");
}

export interface Starter {
  readonly name: string;
  readonly start: (site: NodeSite) => Promise<RunningNode>;
}

export const takhin: Starter = { name: "Takhin", start: startBrokerUnderTest };
export const kafka: Starter = { name: "Apache Kafka", start: startKafka };

/**
 * Opens a copy of each log directory with its original broker, the other broker, and the original
 * again.
 */
export async function exchangeDirectories(
  kafkaSite: NodeSite,
  takhinSite: NodeSite,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  await exchange(takhin, takhinSite, kafka, report, tools);
  await exchange(kafka, kafkaSite, takhin, report, tools);
}

async function exchange(
  owner: Starter,
  { data }: NodeSite,
  other: Starter,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  const name = `${owner.name.toLowerCase().replace(" ", "-")}-opened`;
  const site = await createSite(await emptyDirectory(dataDirectory(`tools/${name}`)));
  await copyDirectory(data, site.data);
  const withNode = async ({ start }: Starter, inspect: (node: RunningNode) => Promise<void>) => {
    await using node = await start(site);
    await inspect(node);
    await node.stop();
  };
  let description = "";
  const ready = await report.check(
    `${owner.name} reopens its log directory`,
    () =>
      withNode(owner, async (node) => {
        description = await describeWithTools(node, tools);
        await requireWritten(node, "exchanged");
      }),
  );
  if (!ready) return;
  await report.check(
    `${other.name} opens ${owner.name}'s log directory and appends to it`,
    () =>
      withNode(other, async (node) => {
        requireSame(await describeWithTools(node, tools), description, "tool output");
        await requireWritten(node, "exchanged");
        await writeRecords(node, tools, "added");
      }),
  );
  await report.check(
    `${owner.name} opens it after ${other.name}`,
    () =>
      withNode(owner, async (node) => {
        await requireWritten(node, "exchanged");
        await requireWritten(node, "added");
      }),
  );
}
