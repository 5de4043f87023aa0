/**
 * The metadata survives repeated kills while the node takes snapshots and deletes old segments, and
 * corrupt metadata is reported to the operator.
 */
import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** Takes a snapshot every few topics, rolls small segments, and retains as little as possible. */
const SETTINGS = {
  "metadata.log.max.record.bytes.between.snapshots": "1500",
  "internal.metadata.log.segment.bytes": "1000",
  "metadata.max.retention.bytes": "0",
};
const RUNS = 4;
const TOPICS_PER_RUN = 15;
const METADATA_LOG = "__cluster_metadata-0";

const start = (dataDirectory: string) => NodeProcess.start({ dataDirectory, settings: SETTINGS });

/** Returns the topic IDs by name. */
function topicsOf(node: NodeProcess): Promise<Map<string, string>> {
  return node.withClient(async (client) => {
    const { topics } = await client.metadata(null);
    return new Map(topics.map(({ name, topicId }) => [name!, topicId]));
  });
}

/** Creates topics and deletes every third one. Records the acknowledged changes in `expected`. */
function change(node: NodeProcess, expected: Map<string, string>, run: number): Promise<void> {
  return node.withClient(async (client) => {
    for (let i = 0; i < TOPICS_PER_RUN; i++) {
      const name = `topic-${run}-${i}`;
      const { topics } = await client.request(CreateTopics, {
        topics: [{ name, numPartitions: 3, replicationFactor: 1 }],
        timeoutMs: 30_000,
      });
      expected.set(name, topics[0].topicId);
      if (i % 3 !== 0) continue;
      const topicId = topics[0].topicId;
      await client.request(DeleteTopics, { topics: [{ name: null, topicId }], timeoutMs: 30_000 });
      expected.delete(name);
    }
  });
}

function metadataFiles(dataDirectory: string, suffix: string): string[] {
  return [...Deno.readDirSync(`${dataDirectory}/${METADATA_LOG}`)].map(({ name }) => name)
    .filter((name) => name.endsWith(suffix)).sort();
}

Deno.test("metadata: acknowledged changes survive kill -9 across snapshots and segment deletion", async () => {
  await using directory = await TemporaryDirectory.create();
  const expected = new Map<string, string>();
  for (let run = 0; run < RUNS; run++) {
    await using node = await start(directory.path);
    assertEquals(await topicsOf(node), expected, `run ${run}`);
    await change(node, expected, run);
    await node.kill();
  }
  await using node = await start(directory.path);
  assertEquals(await topicsOf(node), expected);
  assertEquals(node.log.filter(({ level }) => level === "error"), []);
  assertEquals(await node.stop(), 0);
  const [first] = metadataFiles(directory.path, ".log");
  assert(Number.parseInt(first) > 0, `the log still starts with ${first}`);
  const files = ["log", "checkpoint"].flatMap((suffix) =>
    metadataFiles(directory.path, `.${suffix}`).map((name) =>
      `${directory.path}/${METADATA_LOG}/${name}`
    )
  );
  const { code, stderr } = await runProgram(["dump-log", "--check", ...files]);
  assertEquals([code, stderr], [0, ""]);
});

Deno.test("metadata: a corrupt snapshot fails the start with one line that names the file and the fix", async () => {
  await using directory = await TemporaryDirectory.create();
  {
    await using node = await start(directory.path);
    await change(node, new Map(), 0);
    assertEquals(await node.stop(), 0);
  }
  const newest = `${directory.path}/${METADATA_LOG}/${
    metadataFiles(directory.path, ".checkpoint").at(-1)
  }`;
  const intact = await Deno.readFile(newest);
  await Deno.writeFile(newest, intact.subarray(0, intact.length - 10));
  const args = ["start", "--set", "listeners=PLAINTEXT://127.0.0.1:0"];
  const failed = await runProgram([...args, "--set", `log.dirs=${directory.path}`]);
  assertEquals(failed.code, 2, failed.stderr);
  assertMatch(failed.stderr, /^takhin: [^\n]+\n$/);
  assertStringIncludes(failed.stderr, newest);
  assertStringIncludes(failed.stderr, "Restore the file from a backup");
  await Deno.writeFile(newest, intact);
  await using node = await start(directory.path);
  assertEquals((await topicsOf(node)).size, 10);
});
