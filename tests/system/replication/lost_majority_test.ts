/** Most controllers have lost their disks for good: the one that is left goes on alone, and the others come anew. */
import { requireNoError } from "../../../client/cluster.ts";
import { readStoredImage } from "../../../cluster/metadata/stored_image.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { ClusterProcesses } from "../../cluster/processes.ts";
import { runProgram } from "../../support/program.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";
import { Deadline, waitUntil } from "../../../lib/testing/wait.ts";

const TOPIC = "kept";

Deno.test("one of three controllers goes on alone where the others have lost their disks", async () => {
  await using folder = await TemporaryFolder.make();
  // On a busy machine, too, all three are to be in sync.
  const settings = { "broker.session.timeout.ms": "60000" };
  await using cluster = await ClusterProcesses.start({ folder: folder.path, count: 3, settings });
  using client = cluster.client();
  await client.retrying(async () => {
    const topics = [{ name: TOPIC, numPartitions: 1, replicationFactor: 3 }];
    const answer = await client.ask(CreateTopics, { topics, timeoutMs: 30_000 });
    requireNoError(answer.topics[0].errorCode);
  });
  const servers = ["-b", cluster.bootstrapServers];
  assertEquals((await runProgram(["produce", TOPIC, ...servers], { input: "a\nb\n" })).code, 0);
  // It is to decide nothing more, whether it leads the quorum or not.
  cluster.signal(1, "SIGSTOP");
  await cluster.kill(2, 3);
  await cluster.kill(1);
  for (const id of [2, 3]) await Deno.remove(cluster.folderOf(id), { recursive: true });

  const recover = (...args: string[]) =>
    runProgram(["cluster", "recover", cluster.folderOf(1), ...args]);
  const shown = await recover();
  assertStringIncludes(shown.stdout, "The other voters are 2, 3.");
  assertStringIncludes(shown.stdout, "Nothing was changed");
  assertEquals((await recover("--apply")).code, 0);
  assertStringIncludes((await recover()).stderr, "node 1 is already the only voter");

  const log = `${cluster.folderOf(1)}/__cluster_metadata-0`;
  assertEquals(readStoredImage(systemFiles, log).topicsByName.get(TOPIC)!.partitions[0].isr, [1]);

  await cluster.start(1);
  await cluster.start(2, 3);
  const quorum = async () => {
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
    const answer = await client.retrying(() => client.ask(DescribeQuorum, { topics }));
    return answer.topics[0].partitions[0];
  };
  // They are named in the configuration, and so get their votes again.
  const hasAllVoters = async () => (await quorum()).currentVoters.length >= 3;
  await waitUntil(hasAllVoters, "three voters", { intervalMs: 50 });
  // Alone, the first node need not know that all had the last records: min.insync.replicas is 2.
  let read = await runProgram(["consume", TOPIC, ...servers]);
  const deadline = new Deadline("the offsets to be available");
  while (read.stderr.includes("OFFSET_NOT_AVAILABLE")) {
    deadline.check();
    read = await runProgram(["consume", TOPIC, ...servers]);
  }
  assertEquals(read.stdout, "a\nb\n", read.stderr);
  await cluster.kill(1); // The others decide without it.
  await client.retrying(async () => {
    const topics = [{ name: "later", numPartitions: 1, replicationFactor: 2 }];
    const answer = await client.ask(CreateTopics, { topics, timeoutMs: 30_000 });
    requireNoError(answer.topics[0].errorCode);
  });
});
