/** What clients notice of long work in the program as users start it: others are answered meanwhile. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { AnswerProbe } from "../../support/load/latency_probe.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const TOPICS = 1000;
/** How often the probe asks, unless it still waits for an answer. */
const QUESTIONS_PER_SECOND = 20;
/** What part of its questions it must get to ask. */
const SHARE_MIN = 0.3;

async function createTopics(client: ClusterClient): Promise<void> {
  const { topics } = await client.ask(CreateTopics, {
    topics: Array.from(
      { length: TOPICS },
      (_, i) => ({ name: `topic-${i}`, numPartitions: 1, replicationFactor: 1 }),
    ),
    timeoutMs: 60_000,
  });
  for (const { errorCode, errorMessage } of topics) requireNoError(errorCode, errorMessage);
}

async function countLogs(client: ClusterClient): Promise<number> {
  const { results } = await client.ask(DescribeLogDirs, { topics: null });
  return results.flatMap(({ topics }) => topics).length;
}

Deno.test("clients are answered while a thousand topics are made with their logs", async () => {
  await using folder = await TemporaryFolder.make();
  await using node = await NodeProcess.start({ dataFolder: folder.path });
  await using probe = await AnswerProbe.start(node.address);
  const beganMs = performance.now();
  await node.withClient(async (client) => {
    await createTopics(client);
    await waitUntil(async () => await countLogs(client) >= TOPICS);
  });
  const tookMs = performance.now() - beganMs;
  const { count } = await probe.answers();
  const questions = tookMs / 1000 * QUESTIONS_PER_SECOND;
  assert(count > questions * SHARE_MIN, `${count} answers of ${questions.toFixed()}`);
});
