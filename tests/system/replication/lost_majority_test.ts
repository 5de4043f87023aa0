/**
 * A majority of the controllers lose their disks: the survivor is recovered as the only voter, and
 * the others rejoin empty.
 */
import { readStoredImage } from "../../../cluster/metadata/stored_image.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { ClusterProcesses } from "../../cluster/processes.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { LoopDeadline, waitUntil } from "../../../lib/testing/wait.ts";
import { addTopic } from "../../support/topics.ts";

const TOPIC = "kept";

Deno.test("cluster recover: one of three controllers continues after the other two lose their disks", async () => {
  await using directory = await TemporaryDirectory.create();
  // Keeps all three nodes in the ISR on a busy machine.
  const settings = { "broker.session.timeout.ms": "60000" };
  await using cluster = await ClusterProcesses.start({
    directory: directory.path,
    count: 3,
    settings,
  });
  using client = cluster.client();
  await client.withRetries(() => addTopic(client, TOPIC, { replicationFactor: 3 }));
  const servers = ["-b", cluster.bootstrapServers];
  assertEquals((await runProgram(["produce", TOPIC, ...servers], { input: "a\nb\n" })).code, 0);
  // Freeze node 1 first, so that it makes no metadata changes even if it is the quorum leader.
  cluster.signal(1, "SIGSTOP");
  await cluster.kill(2, 3);
  await cluster.kill(1);
  for (const id of [2, 3]) await Deno.remove(cluster.directoryOf(id), { recursive: true });

  const recover = (...args: string[]) =>
    runProgram(["cluster", "recover", cluster.directoryOf(1), ...args]);
  const dryRun = await recover();
  assertStringIncludes(dryRun.stdout, "The other voters are 2, 3.");
  assertStringIncludes(dryRun.stdout, "Nothing was changed");
  assertEquals((await recover("--apply")).code, 0);
  assertStringIncludes((await recover()).stderr, "node 1 is already the only voter");

  const log = `${cluster.directoryOf(1)}/__cluster_metadata-0`;
  assertEquals(readStoredImage(systemFiles, log).topicsByName.get(TOPIC)!.partitions[0].isr, [1]);

  await cluster.start(1);
  await cluster.start(2, 3);
  const quorum = async () => {
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
    const response = await client.withRetries(() => client.request(DescribeQuorum, { topics }));
    return response.topics[0].partitions[0];
  };
  // Nodes 2 and 3 are in the configuration, so they become voters again.
  const hasAllVoters = async () => (await quorum()).currentVoters.length >= 3;
  await waitUntil(hasAllVoters, "three voters", { intervalMs: 50 });
  // With min.insync.replicas=2, node 1 alone cannot advance the high watermark over the last
  // records.
  let read = await runProgram(["consume", TOPIC, ...servers]);
  const deadline = new LoopDeadline("the offsets to be available");
  while (read.stderr.includes("OFFSET_NOT_AVAILABLE")) {
    deadline.check();
    read = await runProgram(["consume", TOPIC, ...servers]);
  }
  assertEquals(read.stdout, "a\nb\n", read.stderr);
  await cluster.kill(1); // The other two voters form a majority.
  await client.withRetries(() => addTopic(client, "later", { replicationFactor: 2 }));
});
