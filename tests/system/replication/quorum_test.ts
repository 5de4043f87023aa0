/**
 * The metadata log of three node processes whose quorum leader is killed between metadata changes.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { decodeMetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../../protocol/records/read.ts";
import { batchesInFile } from "../../../storage/segment/batches_in_file.ts";
import { ClusterProcesses } from "../../cluster/processes.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const KILLS = 2;
const TOPICS_PER_ROUND = 5;

async function quorum(client: ClusterClient) {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  const response = await client.withRetries(() => client.request(DescribeQuorum, { topics }));
  return response.topics[0].partitions[0];
}

/** Creates a topic, retrying until it exists. */
async function create(client: ClusterClient, name: string): Promise<void> {
  await waitUntil(async () => {
    const { topics } = await client.withRetries(() =>
      client.request(CreateTopics, {
        topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
        timeoutMs: 5000,
      })
    );
    const [{ errorCode }] = topics;
    return errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
  }, `topic ${name} to be created`);
}

/** Resolves once all voters have caught up with the leader. */
async function awaitCaughtUp(client: ClusterClient): Promise<void> {
  await waitUntil(async () => {
    const { currentVoters, highWatermark } = await quorum(client);
    const ends = new Set(currentVoters.map(({ logEndOffset }) => logEndOffset));
    return currentVoters.length === 3 && ends.size === 1 && ends.has(highWatermark);
  }, "all voters to catch up");
}

const logOf = (cluster: ClusterProcesses, id: number) =>
  `${cluster.directoryOf(id)}/__cluster_metadata-0/00000000000000000000.log`;

/** Returns the names of the topics that a metadata log created, in order. */
function topicsIn(path: string): string[] {
  const names: string[] = [];
  for (const { batch } of batchesInFile(systemFiles, path)) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      const record = decodeMetadataRecord(value!);
      if (record.type === "TopicRecord") names.push(record.data.name);
    }
  }
  return names;
}

Deno.test("quorum: three nodes have identical metadata logs after leaders are killed", async () => {
  await using directory = await TemporaryDirectory.create();
  await using cluster = await ClusterProcesses.start({ directory: directory.path, count: 3 });
  const client = cluster.client();
  const acknowledged: string[] = [];
  const createTopics = async () => {
    for (let i = 0; i < TOPICS_PER_ROUND; i++) {
      const name = `topic-${acknowledged.length}`;
      await create(client, name);
      acknowledged.push(name);
    }
  };
  for (let i = 0; i < KILLS; i++) {
    await createTopics();
    const { leaderId } = await quorum(client);
    await cluster.kill(leaderId);
    await createTopics();
    assert((await quorum(client)).leaderId !== leaderId, `${leaderId} was killed`);
    await cluster.start(leaderId);
  }
  await awaitCaughtUp(client);
  client.close();
  await cluster.kill(...cluster.ids);
  const [first, ...others] = cluster.ids.map((id) => Deno.readFileSync(logOf(cluster, id)).toHex());
  for (const other of others) assertEquals(other === first, true, "the metadata logs differ");
  assertEquals(topicsIn(logOf(cluster, 1)), acknowledged);
});

Deno.test("quorum: a voter whose log ends in zeros recovers from the only intact voter", async () => {
  await using directory = await TemporaryDirectory.create();
  await using cluster = await ClusterProcesses.start({ directory: directory.path, count: 3 });
  await cluster.kill(3);
  const { size } = Deno.statSync(logOf(cluster, 3));
  using client = cluster.client();
  await create(client, "acknowledged");
  await cluster.kill(1, 2);
  Deno.writeFileSync(logOf(cluster, 2), Deno.readFileSync(logOf(cluster, 2)).fill(0, size));
  const starting = cluster.start(2, 3);
  const hasLogged = (text: string): boolean => JSON.stringify(cluster.logOf(2)).includes(text);
  await waitUntil(
    () => systemFiles.exists(logOf(cluster, 2).replace(/[0-9]+[.]log$/, "damaged-1-$&.kept")),
    "node 2 to detect the damage",
  );
  await Promise.all([starting, cluster.start(1)]);
  await awaitCaughtUp(client);
  await waitUntil(() => hasLogged("repaired damaged metadata files"), "node 2 to be repaired");
  for (const id of cluster.ids) assertEquals(topicsIn(logOf(cluster, id)), ["acknowledged"]);
});
