/** A node process keeps responding to clients during long-running work. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { LatencyProbe } from "../../support/load/latency_probe.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { addTopics } from "../../support/topics.ts";

const TOPICS = 1000;
/** The probe's request rate while it is not waiting for a response. */
const REQUESTS_PER_SECOND = 20;
/** The minimum fraction of those requests that must complete. */
const SHARE_MIN = 0.3;

async function createTopics(client: ClusterClient): Promise<void> {
  await addTopics(client, Array.from({ length: TOPICS }, (_, i) => ({ name: `topic-${i}` })));
}

async function countLogs(client: ClusterClient): Promise<number> {
  const { results } = await client.request(DescribeLogDirs, { topics: null });
  return results.flatMap(({ topics }) => topics).length;
}

Deno.test("clients get responses while 1000 topics and their logs are created", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  await using probe = await LatencyProbe.start(node.address);
  const startMs = performance.now();
  await node.withClient(async (client) => {
    await createTopics(client);
    await waitUntil(async () => await countLogs(client) >= TOPICS);
  });
  const elapsedMs = performance.now() - startMs;
  const { count } = await probe.stats();
  const requests = elapsedMs / 1000 * REQUESTS_PER_SECOND;
  assert(
    count > requests * SHARE_MIN,
    `${count} responses for ${requests.toFixed()} expected requests`,
  );
});
