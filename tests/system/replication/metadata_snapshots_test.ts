/**
 * The metadata of a node that is killed again and again while it takes snapshots and deletes the log
 * before them; and what an operator is told where that log is damaged.
 */
import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { runProgram } from "../../support/program.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

/** A snapshot after every few topics, segments of one or two of these, and no more than must be kept. */
const SETTINGS = {
  "metadata.log.max.record.bytes.between.snapshots": "1500",
  "internal.metadata.log.segment.bytes": "1000",
  "metadata.max.retention.bytes": "0",
};
const LIVES = 4;
const TOPICS_PER_LIFE = 15;
const METADATA_LOG = "__cluster_metadata-0";

const start = (dataFolder: string) => NodeProcess.start({ dataFolder, settings: SETTINGS });

/** The names of topics with their ids, as the node tells them. */
function topicsOf(node: NodeProcess): Promise<Map<string, string>> {
  return node.withClient(async (client) => {
    const { topics } = await client.metadata(null);
    return new Map(topics.map(({ name, topicId }) => [name!, topicId]));
  });
}

/** Makes topics and deletes every third; what the node has acknowledged is noted. */
function change(node: NodeProcess, known: Map<string, string>, life: number): Promise<void> {
  return node.withClient(async (client) => {
    for (let i = 0; i < TOPICS_PER_LIFE; i++) {
      const name = `topic-${life}-${i}`;
      const { topics } = await client.ask(CreateTopics, {
        topics: [{ name, numPartitions: 3, replicationFactor: 1 }],
        timeoutMs: 30_000,
      });
      known.set(name, topics[0].topicId);
      if (i % 3 !== 0) continue;
      const topicId = topics[0].topicId;
      await client.ask(DeleteTopics, { topics: [{ name: null, topicId }], timeoutMs: 30_000 });
      known.delete(name);
    }
  });
}

function metadataFiles(dataFolder: string, suffix: string): string[] {
  return [...Deno.readDirSync(`${dataFolder}/${METADATA_LOG}`)].map(({ name }) => name)
    .filter((name) => name.endsWith(suffix)).sort();
}

Deno.test("every acknowledged change is there after kill -9, through snapshots and deleted segments", async () => {
  await using folder = await TemporaryFolder.make();
  const known = new Map<string, string>();
  for (let life = 0; life < LIVES; life++) {
    await using node = await start(folder.path);
    assertEquals(await topicsOf(node), known, `life ${life}`);
    await change(node, known, life);
    await node.kill();
  }
  await using node = await start(folder.path);
  assertEquals(await topicsOf(node), known);
  assertEquals(node.log.filter(({ level }) => level === "error"), []);
  assertEquals(await node.stop(), 0);
  const [first] = metadataFiles(folder.path, ".log");
  assert(Number.parseInt(first) > 0, `the log still begins with ${first}`);
  const files = ["log", "checkpoint"].flatMap((suffix) =>
    metadataFiles(folder.path, `.${suffix}`).map((name) => `${folder.path}/${METADATA_LOG}/${name}`)
  );
  const { code, stderr } = await runProgram(["dump-log", "--check", ...files]);
  assertEquals([code, stderr], [0, ""]);
});

Deno.test("metadata that is damaged stops the start, with the file and the remedy in one line", async () => {
  await using folder = await TemporaryFolder.make();
  {
    await using node = await start(folder.path);
    await change(node, new Map(), 0);
    assertEquals(await node.stop(), 0);
  }
  const newest = `${folder.path}/${METADATA_LOG}/${
    metadataFiles(folder.path, ".checkpoint").at(-1)
  }`;
  const whole = await Deno.readFile(newest);
  await Deno.writeFile(newest, whole.subarray(0, whole.length - 10));
  const args = ["start", "--set", "listeners=PLAINTEXT://127.0.0.1:0"];
  const refused = await runProgram([...args, "--set", `log.dirs=${folder.path}`]);
  assertEquals(refused.code, 2, refused.stderr);
  assertMatch(refused.stderr, /^takhin: [^\n]+\n$/);
  assertStringIncludes(refused.stderr, newest);
  assertStringIncludes(refused.stderr, "Restore the file from a backup");
  await Deno.writeFile(newest, whole);
  await using node = await start(folder.path);
  assertEquals((await topicsOf(node)).size, 10);
});
