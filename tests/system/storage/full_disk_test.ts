/** A node with several disks, one of which fills up. */
import { assert, assertEquals, assertGreater, assertMatch } from "../../../lib/testing/assert.ts";
import { errorCodeOf } from "../../../lib/fs/files.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { type NodeOptions, NodeProcess } from "../../support/processes/node_process.ts";
import { batchOf, fetchPartitions, produceBatch } from "../../support/wire_records.ts";
import { createTopic, describeTopics } from "../../support/test_broker.ts";
import { WireClient } from "../../support/wire_client.ts";
import { readPartition } from "../../support/records.ts";
import {
  LIMITED_FILES,
  mountSmallDisk,
  type SmallDisk,
  whyMountUnavailable,
} from "../../support/small_disk.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const TOPIC = "t";
const PARTITIONS = 6;
const RECORD_BYTES = 60_000;
/** More records than any disk in these tests can hold. */
const RECORDS_MAX = 1000;

const OFFLINE = "log directory is offline; repair the disk or free up space, then restart the node";

/** The record's number, padded to `RECORD_BYTES`. */
const valueOf = (number: number) => `${number}:`.padEnd(RECORD_BYTES, "x");

async function produce(client: WireClient, partition: number, number: number): Promise<string> {
  const response = await produceBatch(client, TOPIC, batchOf([valueOf(number)]), { partition });
  return errorName(response.errorCode);
}

/** Produces until the disk is full. Returns the number of acknowledged records. */
async function fill(client: WireClient, partition: number, from: number): Promise<number> {
  for (let number = from; number < RECORDS_MAX; number++) {
    const error = await produce(client, partition, number);
    if (error === "NONE") continue;
    assertEquals(error, "KAFKA_STORAGE_ERROR");
    return number;
  }
  throw new Error("the disk never filled up");
}

/** Returns the node's log directories with their errors and partitions. */
async function directories(client: WireClient) {
  const { results } = await client.request(DescribeLogDirs, 4, { topics: null });
  return results.map(({ logDir, errorCode, topics, totalBytes }) => ({
    logDir,
    error: errorName(errorCode),
    totalBytes,
    partitions: topics.flatMap(({ partitions }) => partitions).map((each) => each.partitionIndex),
  }));
}

/** Uses three log directories with relative paths. The third is on the small disk. */
async function testFailedDisk(root: TemporaryDirectory, disk: SmallDisk): Promise<void> {
  const names = ["first", "./second", "third"];
  const options: NodeOptions = { dataDirectory: names.join(","), cwd: root.path };
  let acknowledged = 0;
  let lost: number[] = [];
  {
    await using node = await NodeProcess.start({ ...options, wrapper: disk.wrapper });
    using client = await WireClient.connect(node.port);
    await createTopic(client, TOPIC, { partitions: PARTITIONS });
    for (let i = 0; i < PARTITIONS; i++) assertEquals(await produce(client, i, 0), "NONE");
    lost = (await directories(client))[2].partitions;
    assertEquals(lost.length, 2);
    acknowledged = await fill(client, lost[0], 1);
    assertGreater(acknowledged, 10);
    for (let i = 0; i < PARTITIONS; i++) {
      const [{ errorCode }] = await fetchPartitions(client, [{ topic: TOPIC, partition: i }]);
      const expected = lost.includes(i) ? "KAFKA_STORAGE_ERROR" : "NONE";
      assertEquals([await produce(client, i, 1), errorName(errorCode)], [expected, expected]);
    }
    const [first, second, third] = await directories(client);
    assertEquals([first.error, second.error], ["NONE", "NONE"]);
    assertEquals(second.logDir, root.join("second"));
    assertEquals([third.logDir, third.error], [root.join("third"), "KAFKA_STORAGE_ERROR"]);
    assertEquals([third.partitions, third.totalBytes], [[], -1]);
    const errors = node.log.filter(({ level }) => level === "error");
    assertEquals(errors.map(({ message, directory }) => [message, directory]), [
      [OFFLINE, "third"],
    ]);
    // The controller learns of the failure asynchronously.
    await waitUntil(async () => {
      const [{ partitions }] = await describeTopics(client, TOPIC);
      return lost.every((index) => partitions[index].leaderId === -1);
    });
    const [{ partitions }] = await describeTopics(client, TOPIC);
    assertEquals(partitions.filter(({ leaderId }) => leaderId === -1).length, lost.length);
    for (const index of lost) {
      const { errorCode, offlineReplicas } = partitions[index];
      assertEquals([errorCode, offlineReplicas], [ErrorCode.LEADER_NOT_AVAILABLE, [1]]);
    }
    assertEquals(await node.stop(), 0);
  }
  await disk.expand();
  await using node = await NodeProcess.start(options);
  using client = await WireClient.connect(node.port);
  const recovered = node.log.filter(({ message }) => message.startsWith("recovering logs"));
  assertEquals(recovered.map(({ directory }) => directory), ["third"]);
  await node.withClient(async (consumer) => {
    for (let i = 0; i < PARTITIONS; i++) {
      const records = await readPartition(consumer, TOPIC, i, 0);
      const numbers = records.map(({ value }) => parseInt(atob(value!)));
      const count = i === lost[0] ? acknowledged : lost.includes(i) ? 1 : 2;
      assertEquals(numbers, Array.from({ length: count }, (_, number) => number), `partition ${i}`);
    }
  });
  for (let i = 0; i < PARTITIONS; i++) assertEquals(await produce(client, i, 9), "NONE");
  assertEquals(await node.stop(), 0);
}

async function testFullDisk(root: TemporaryDirectory, disk: SmallDisk): Promise<void> {
  // The small disk also has the metadata log.
  const options: NodeOptions = { dataDirectory: "small,large", cwd: root.path };
  await using first = await NodeProcess.start(options);
  using before = await WireClient.connect(first.port);
  // The records have old timestamps, and a full disk applies retention every second.
  await createTopic(before, TOPIC, { partitions: 2, configs: { "retention.ms": "-1" } });
  const [[full], [other]] = (await directories(before)).map(({ partitions }) => partitions);
  const acknowledged = await fill(before, full, 0);
  assertGreater(acknowledged, 10);
  await createTopic(before, "later", { partitions: 2 });
  assertEquals((await directories(before))[0].partitions, [full]);
  await first.kill();
  // An older version leaves neither a ballast nor a free block.
  await Deno.remove(root.join("small/.ballast"));
  const filling = Deno.writeFile(root.join("small/filler"), new Uint8Array(RECORD_BYTES * 100));
  assertEquals(await filling.catch(errorCodeOf), "ENOSPC");
  await using node = await NodeProcess.start(options);
  using client = await WireClient.connect(node.port);
  assertEquals(await produce(client, full, acknowledged), "KAFKA_STORAGE_ERROR");
  assertEquals(await produce(client, other, 0), "NONE");
  const records = await node.withClient((consumer) => readPartition(consumer, TOPIC, full, 0));
  assertEquals(records.length, acknowledged);
  await disk.expand();
  await waitUntil(async () => await produce(client, full, acknowledged) === "NONE");
  assertEquals(await node.stop(), 0);
  assertEquals(node.log.filter(({ level }) => level === "error"), []);
}

const skipReason = await whyMountUnavailable();
if (skipReason !== null) {
  console.log(`full disk: skipped because tmpfs cannot be mounted: ${skipReason}`);
}

Deno.test({
  name:
    "full disk: only the full directory rejects records, also after a restart, until it has space",
  ignore: skipReason !== null,
  async fn() {
    await using root = await TemporaryDirectory.create();
    await Deno.mkdir(root.join("small"));
    await using disk = await mountSmallDisk(root.join("small"));
    await testFullDisk(root, disk);
  },
});

Deno.test({
  name:
    "file size limit: only the affected directory goes offline, and no acknowledged record is " +
    "lost",
  ignore: Deno.build.os === "windows",
  async fn() {
    await using root = await TemporaryDirectory.create();
    await testFailedDisk(root, LIMITED_FILES);
  },
});

Deno.test({
  name: "file size limit: the node logs an error and exits with 1 if the metadata log directory " +
    "fails",
  ignore: Deno.build.os === "windows",
  async fn() {
    await using root = await TemporaryDirectory.create();
    const { wrapper } = LIMITED_FILES;
    await using node = await NodeProcess.start({ dataDirectory: root.path, wrapper });
    using client = await WireClient.connect(node.port);
    await createTopic(client, TOPIC, { partitions: PARTITIONS });
    // The node may exit before it responds.
    await fill(client, 0, 0).catch((error) => assertMatch(error.message, /closed the connection/));
    assertEquals(await node.exitCode, 1);
    assertMatch(
      await node.stderr,
      /^takhin: metadata\.log\.dir: the metadata log directory .* has failed: .*repair the disk/,
    );
    assert(node.log.some(({ message }) => message === "shutting down after a fatal error"));
  },
});
