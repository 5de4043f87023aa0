/**
 * `matrix`: five clients produce the same records with every codec, and every consuming client
 * reads them all.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startTakhin } from "../../support/processes/running_node.ts";
import { type Codec, CODECS, READERS, type Writer, WRITERS } from "../clients/mod.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory, filesBelow, removeDirectory } from "../paths.ts";
import { generateRecords } from "../records/generator.ts";
import {
  byPartition,
  lineOf,
  linesOf,
  recordOf,
  requireRecords,
  withoutTimestamps,
} from "../records/lines.ts";
import { type Report, requireTrue } from "../report.ts";

const INPUT = { seed: 20_260, partitions: 3 };
const RECORDS = 100_000;
const RECORDS_SMALL = 2_000;

const countOf = (report: Report) => report.isSmall ? RECORDS_SMALL : RECORDS;

/**
 * librdkafka sends a batch uncompressed if compression does not shrink it, which happens with a few
 * small records. Batches with at least this many records always shrink.
 */
const COMPRESSIBLE_RECORDS_MIN = 10;

const topicOf = (writer: Writer, codec: Codec) => `${writer.name}-${codec}`;

export async function matrix(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("matrix"));
  const site = await createSite(directory);
  await using node = await startTakhin(site);
  const inputs = await writeInputs(directory, report);
  const written = await writeTopics(node, tools, inputs, report);
  for (const writer of report.sample(written, 1, ({ name }) => `reading the topics of ${name}`)) {
    await readTopics(node, directory, writer, inputs.get(writer.name)!, report);
  }
  await report.check("the broker shuts down gracefully", () => node.stop());
  await checkCompression(site.data, tools, report);
}

/** Writes each writer's input file. Returns the paths by writer name. */
async function writeInputs(directory: string, report: Report): Promise<Map<string, string>> {
  const lines = Array.from(generateRecords({ ...INPUT, count: countOf(report) }), lineOf);
  const common = joinPath(directory, "input");
  await Deno.writeTextFile(common, `${lines.join("\n")}\n`);
  const inputs = new Map<string, string>();
  for (const { name, limits } of WRITERS) {
    inputs.set(name, common);
    if (limits === undefined) continue;
    report.note(`${name}: ${limits.reason}`);
    const clientPath = joinPath(directory, `input-${name}`);
    const adapted = lines.map((line) => lineOf(limits.adapt(recordOf(line))));
    await Deno.writeTextFile(clientPath, `${adapted.join("\n")}\n`);
    inputs.set(name, clientPath);
  }
  return inputs;
}

async function writeTopics(
  node: RunningNode,
  tools: KafkaTools,
  inputs: ReadonlyMap<string, string>,
  report: Report,
): Promise<Writer[]> {
  const written: Writer[] = [];
  for (const writer of WRITERS) {
    const topics = new Map(CODECS.map((codec) => [topicOf(writer, codec), codec]));
    const done = await report.check(`${writer.name} writes ${CODECS.join(", ")}`, async () => {
      for (const topic of topics.keys()) {
        const topicArgs = ["--topic", topic, "--partitions", String(INPUT.partitions)];
        await tools.mustRun("kafka-topics", [
          "--create",
          "--bootstrap-server",
          node.bootstrap,
          ...topicArgs,
        ]);
      }
      await writer.write(node.bootstrap, inputs.get(writer.name)!, topics);
      return `${countOf(report)} records each`;
    });
    if (done) written.push(writer);
  }
  return written;
}

/** All readers concurrently consume every topic of a writer. */
async function readTopics(
  node: RunningNode,
  directory: string,
  writer: Writer,
  input: string,
  report: Report,
): Promise<void> {
  const topics = CODECS.map((codec) => topicOf(writer, codec));
  const written = byPartition(linesOf(await Deno.readTextFile(input)));
  // The first reader's records for each topic, to compare timestamps if the input does not specify
  // them.
  const seen = new Map<string, string[]>();
  const compare = (topic: string, lines: string[]): string => {
    const found = byPartition(lines);
    if (writer.limits?.timestamps !== false) return requireRecords(found, written);
    requireRecords(withoutTimestamps(found), withoutTimestamps(written));
    if (!seen.has(topic)) seen.set(topic, found);
    return requireRecords(found, seen.get(topic)!);
  };
  await Promise.all(READERS.map(async (reader) => {
    const unread = new Set(topics);
    const readerDirectory = await emptyDirectory(joinPath(directory, reader.name));
    const readAll = async () => {
      for await (const [topic, lines] of reader.read(node.bootstrap, topics, readerDirectory)) {
        unread.delete(topic);
        await report.check(`${reader.name} reads ${topic}`, () => compare(topic, lines));
      }
    };
    const failure = await readAll().catch((error: Error) => error);
    for (const topic of unread) {
      await report.check(`${reader.name} reads ${topic}`, () => Promise.reject(failure));
    }
    await removeDirectory(readerDirectory);
  }));
}

/** Checks with DumpLogSegments that each batch uses the requested codec. */
async function checkCompression(data: string, tools: KafkaTools, report: Report): Promise<void> {
  const logs = (await filesBelow(data)).filter((path) => path.endsWith(".log"));
  for (const writer of WRITERS) {
    for (const codec of CODECS) {
      const topic = topicOf(writer, codec);
      await report.check(`kafka-dump-log finds ${codec} in ${topic}`, async () => {
        const files = logs.filter((path) => path.includes(`/${topic}-`));
        const output = await tools.mustRun("kafka-dump-log", ["--files", files.join(",")]);
        return compressionOf(output, codec, countOf(report));
      });
    }
  }
}

function compressionOf(output: string, codec: Codec, expected: number): string {
  let records = 0;
  let batches = 0;
  let uncompressed = 0;
  for (const [, count, found] of output.matchAll(/ count: (\d+) .* compresscodec: (\S+) /g)) {
    batches++;
    records += Number(count);
    if (found === codec) continue;
    requireTrue(
      found === "none" && Number(count) < COMPRESSIBLE_RECORDS_MIN,
      `a batch has the codec ${found}`,
    );
    uncompressed++;
  }
  requireTrue(records === expected, `${records} records instead of ${expected}`);
  return `${batches} batches${
    uncompressed === 0 ? "" : `, ${uncompressed} small ones uncompressed`
  }`;
}
