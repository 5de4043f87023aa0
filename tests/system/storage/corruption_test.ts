/**
 * On-disk corruption in a node process:
 * - A flipped byte takes only its partition offline, with a logged error, until `log repair` fixes
 *   it.
 * - A page that a power failure left unwritten does not count as corruption.
 * - A node that is stopped during recovery exits without truncating anything.
 */
import { listOffset } from "../../../client/consumer/reader.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { readPartition } from "../../support/records.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { addTopic } from "../../support/topics.ts";

const TOPIC = "corrupt";
const BATCHES = 5;
const LOG = "00000000000000000000.log";

const PRODUCE_VERSION = 12;
const FETCH_VERSION = 12;
const LIST_OFFSETS_VERSION = 10;
const DELETE_RECORDS_VERSION = 2;

const valueOf = (partition: number, i: number) => `record ${i} of partition ${partition}`;

const batchOf = (value: string) =>
  buildBatch([{ value: new TextEncoder().encode(value), timestamp: 1_700_000_000_000 }]);

/** Appends a record to a partition. Returns the error code. */
async function produce(
  connection: ClientConnection,
  index: number,
  value: string,
): Promise<number> {
  const { responses } = await connection.request(Produce, PRODUCE_VERSION, {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: TOPIC, partitionData: [{ index, records: batchOf(value) }] }],
  });
  return responses[0].partitionResponses[0].errorCode;
}

/** Returns the partition's error codes for Produce, Fetch, ListOffsets and DeleteRecords. */
async function errorsOf(connection: ClientConnection, partition: number): Promise<number[]> {
  const fetched = await connection.request(Fetch, FETCH_VERSION, {
    maxWaitMs: 0,
    topics: [{
      topic: TOPIC,
      partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1024 }],
    }],
  });
  const listed = await connection.request(ListOffsets, LIST_OFFSETS_VERSION, {
    replicaId: -1,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: partition, timestamp: -1 }] }],
  });
  const deleted = await connection.request(DeleteRecords, DELETE_RECORDS_VERSION, {
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: partition, offset: 0 }] }],
    timeoutMs: 30_000,
  });
  return [
    await produce(connection, partition, "rejected"),
    fetched.responses[0].partitions[0].errorCode,
    listed.topics[0].partitions[0].errorCode,
    deleted.topics[0].partitions[0].errorCode,
  ];
}

async function withConnection<T>(
  node: NodeProcess,
  use: (connection: ClientConnection) => Promise<T>,
): Promise<T> {
  const connection = await ClientConnection.connect({ host: node.host, port: node.port });
  try {
    return await use(connection);
  } finally {
    connection.close();
  }
}

const valuesIn = (node: NodeProcess, partition: number) =>
  node.withClient(async (client) =>
    (await readPartition(client, TOPIC, partition, 0)).map(({ offset, value }) => [
      offset,
      new TextDecoder().decode(Uint8Array.fromBase64(value!)),
    ])
  );

Deno.test("corruption: only the corrupt partition is offline, until it is repaired", async () => {
  await using root = await TemporaryDirectory.create();
  const dataDirectory = root.path;
  const directory = root.join(`${TOPIC}-1`);
  {
    await using node = await NodeProcess.start({ dataDirectory });
    await node.withClient((client) => addTopic(client, TOPIC, { partitions: 3 }));
    await withConnection(node, async (connection) => {
      for (let partition = 0; partition < 3; partition++) {
        for (let i = 0; i < BATCHES; i++) {
          assertEquals(await produce(connection, partition, valueOf(partition, i)), 0);
        }
      }
    });
    await node.kill();
  }
  const bytes = await Deno.readFile(`${directory}/${LOG}`);
  const size = bytes.length / BATCHES;
  bytes[2 * size + size - 5] ^= 1;
  await Deno.writeFile(`${directory}/${LOG}`, bytes);

  // The second start follows a clean shutdown, and must detect the same corruption.
  for (let start = 0; start < 2; start++) {
    await using node = await NodeProcess.start({ dataDirectory });
    const { error } = await node.logged("failed to open log; the partition is offline", {
      log: `${TOPIC}-1`,
    });
    assertMatch(String(error), new RegExp(`^the batch at position ${2 * size} of .*${LOG} has a `));
    assertMatch(
      String(error),
      /corruption affects offset 2; .*restore .* log repair .*corrupt-1. .* --apply/,
    );
    const { topics } = await node.withClient((client) => client.metadata([TOPIC]));
    const [, { errorCode, leaderId }] = topics[0].partitions;
    assertEquals([errorCode, leaderId], [ErrorCode.NONE, 1], "the partition keeps its leader");
    assertEquals(
      await withConnection(node, (connection) => errorsOf(connection, 1)),
      Array(4).fill(ErrorCode.KAFKA_STORAGE_ERROR),
    );
    for (const partition of [0, 2]) {
      const values = await valuesIn(node, partition);
      assertEquals(values.length, BATCHES + start);
      await withConnection(node, (connection) => produce(connection, partition, "more"));
    }
    assertEquals(await Deno.readFile(`${directory}/${LOG}`), bytes, "the segment is unchanged");
    const rejected = await runProgram(["log", "repair", directory, "--apply"]);
    assertEquals([rejected.code, rejected.stdout], [1, ""]);
    assertMatch(rejected.stderr, /in use by a running node/);
    assertEquals(await node.stop(), 0);
  }

  const dryRun = await runProgram(["log", "repair", directory]);
  assertEquals([dryRun.code, dryRun.stderr], [1, ""]);
  assertMatch(dryRun.stdout, /bytes \d+ to \d+ are corrupt: .* CRC mismatch; offset 2\n/);
  assertMatch(dryRun.stdout, /Nothing was changed/);
  assertEquals(await Deno.readFile(`${directory}/${LOG}`), bytes);
  const repaired = await runProgram(["log", "repair", directory, "--apply"]);
  assertEquals([repaired.code, repaired.stderr], [0, ""]);
  assertMatch(repaired.stdout, /Saved corrupt data to .*\/damaged-0{20}-\d+\n/);
  assertEquals((await runProgram(["log", "repair", directory])).code, 0);

  await using node = await NodeProcess.start({ dataDirectory });
  const intact = [0, 1, 3, 4].map((i) => [i, valueOf(1, i)]);
  assertEquals(await valuesIn(node, 1), intact);
  assertEquals(await withConnection(node, (connection) => produce(connection, 1, "next")), 0);
  assertEquals(await valuesIn(node, 1), [...intact, [5, "next"]]);
  assertEquals(await node.stop(), 0);
});

Deno.test("recovery: an unwritten page after a power failure loses only the records on that page", async () => {
  await using root = await TemporaryDirectory.create();
  const dataDirectory = root.path;
  const log = root.join(`${TOPIC}-0`, LOG);
  const values = Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(1500, "x"));
  {
    await using node = await NodeProcess.start({ dataDirectory });
    await node.withClient((client) => addTopic(client, TOPIC));
    await withConnection(node, async (connection) => {
      for (const value of values) assertEquals(await produce(connection, 0, value), 0);
    });
    await node.kill();
  }
  const bytes = await Deno.readFile(log);
  const size = bytes.length / values.length;
  await Deno.writeFile(log, bytes.fill(0, 4096, 8192));
  const survives = (i: number) => (i + 1) * size <= 4096 || i * size >= 8192;
  const surviving = values.map((value, i) => [i, value]).filter((_, i) => survives(i));

  await using node = await NodeProcess.start({ dataDirectory });
  await node.logged(
    `recovery: dropped ${
      (values.length - surviving.length) * size
    } bytes of incomplete batches from ` + "segment 0; missing offsets: 4 (offsets 2 to 5)",
    { log: `${TOPIC}-0` },
  );
  assertEquals(await valuesIn(node, 0), surviving);
  assertEquals(await withConnection(node, (connection) => produce(connection, 0, "next")), 0);
  assertEquals(await valuesIn(node, 0), [...surviving, [values.length, "next"]]);
  assertEquals(await node.stop(), 0);
});

/** Large enough that recovery cannot finish before the signal. The file is sparse. */
const SPARSE_BYTES = 100 * 1024 ** 3;

Deno.test("recovery: SIGTERM stops the node promptly and leaves the logs unchanged", async () => {
  await using root = await TemporaryDirectory.create();
  const dataDirectory = root.path;
  const log = root.join(`${TOPIC}-0`, LOG);
  {
    await using node = await NodeProcess.start({ dataDirectory });
    await node.withClient((client) => addTopic(client, TOPIC));
    await withConnection(node, (connection) => produce(connection, 0, "kept"));
    await node.kill();
  }
  const { size } = await Deno.stat(log);
  await Deno.truncate(log, SPARSE_BYTES);
  const { code, lines } = await stopWhileRecovering(dataDirectory);
  assertEquals([code, lines.at(-1)], [0, "stopped"]);
  assert(!lines.includes("takhin is ready"));
  assertEquals((await Deno.stat(log)).size, SPARSE_BYTES);
  const names = Array.from(Deno.readDirSync(dataDirectory), ({ name }) => name);
  assert(!names.includes(".kafka_cleanshutdown"), "the shutdown is not marked as clean");

  await Deno.truncate(log, size + 1000);
  await using node = await NodeProcess.start({ dataDirectory });
  assertEquals(await node.withClient((client) => listOffset(client, TOPIC, 0, -1)), 1);
  assertEquals((await Deno.stat(log)).size, size);
  assertEquals(await node.stop(), 0);
});

/** Starts a node, and stops it as soon as it logs that recovery has started. */
async function stopWhileRecovering(
  dataDirectory: string,
): Promise<{ code: number; lines: string[] }> {
  await using node = NodeProcess.launch({ dataDirectory });
  await node.logged("recovering logs after an unclean shutdown");
  const code = await node.stop();
  return { code, lines: node.log.map(({ message }) => message) };
}
