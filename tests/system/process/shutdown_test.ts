/**
 * Graceful shutdown: pending requests get a response, acknowledged records are stored, the exit
 * code is 0, and the next start needs no recovery.
 */
import { NodeProcess } from "../../support/processes/node_process.ts";
import { addTopic } from "../../support/topics.ts";
import { WireClient } from "../../support/wire_client.ts";
import { listOffset } from "../../../client/consumer/reader.ts";
import { assertEquals, assertGreater } from "../../../lib/testing/assert.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { readPartition } from "../../support/records.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const TOPIC = "kept";
const PRODUCE_VERSION = 12;
const FETCH_VERSION = 12;

/** Longer than any test may run, in milliseconds, so that the fetch never times out. */
const LONG_MS = 600_000;

const encoder = new TextEncoder();

function produceRequest(value: string) {
  return {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{
      name: TOPIC,
      partitionData: [{
        index: 0,
        records: buildBatch([{ value: encoder.encode(value), timestamp: 1_700_000_000_000 }]),
      }],
    }],
  };
}

/** Concatenates the requests with their length prefixes. */
function frames(requests: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(requests.reduce((sum, { length }) => sum + 4 + length, 0));
  let at = 0;
  for (const request of requests) {
    new DataView(bytes.buffer).setInt32(at, request.length);
    bytes.set(request, at + 4);
    at += 4 + request.length;
  }
  return bytes;
}

for (const signal of ["SIGTERM", "SIGINT"] as const) {
  Deno.test(`${signal} completes a pending fetch, and the exit code is 0`, async () => {
    await using root = await TemporaryDirectory.create();
    await using node = await NodeProcess.start({ dataDirectory: root.path });
    await node.withClient((client) => addTopic(client, TOPIC));
    using client = await WireClient.connect(node.port);
    const fetch = client.encode(Fetch, FETCH_VERSION, {
      maxWaitMs: LONG_MS,
      minBytes: 1,
      maxBytes: 1024,
      topics: [{
        topic: TOPIC,
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1024 }],
      }],
    });
    await client.sendBytes(frames([client.encode(ApiVersions, 0, {}), fetch]));
    await client.receive(ApiVersions, 0); // The fetch was in the same write, so it has arrived too.

    const stopped = node.stop(signal);
    const { body } = await client.receive(Fetch, FETCH_VERSION);
    assertEquals(body.errorCode, 0);
    assertEquals(body.responses[0].partitions[0].highWatermark, 0);
    assertEquals(await client.isClosed(), true);
    assertEquals(await stopped, 0);
    assertEquals((await node.logged("stopping")).signal, signal);
    assertEquals(node.log.at(-1)!.message, "stopped");
    assertEquals(await node.stderr, "");
  });
}

Deno.test("records that are acknowledged during shutdown survive the restart", async () => {
  await using root = await TemporaryDirectory.create();
  const correlationIds: number[] = [];
  {
    await using node = await NodeProcess.start({ dataDirectory: root.path });
    await node.withClient((client) => addTopic(client, TOPIC));
    using client = await WireClient.connect(node.port);
    const requests = Array.from(
      { length: 2000 },
      (_, i) => client.encode(Produce, PRODUCE_VERSION, produceRequest(`record ${i}`)),
    );
    // The shutdown may interrupt the write.
    const sent = client.sendBytes(frames(requests)).catch(() => {});
    let stopped: Promise<number> | undefined;
    for (let frame = await client.receiveFrame(); frame; frame = await client.receiveFrame()) {
      correlationIds.push(new DataView(frame.buffer).getInt32(0));
      stopped ??= node.stop();
    }
    await sent;
    assertEquals(await stopped, 0);
  }
  assertEquals(
    correlationIds,
    correlationIds.map((_, i) => i + 1),
    "responses are in order, without gaps",
  );
  await using node = await NodeProcess.start({ dataDirectory: root.path });
  await node.withClient(async (client) => {
    const values = (await readPartition(client, TOPIC, 0, 0)).map(({ value }) => value);
    assertGreater(values.length, correlationIds.length - 1);
    assertEquals(values, values.map((_, i) => encoder.encode(`record ${i}`).toBase64()));
  });
});

/** Returns the modification times of a partition's segment and index files. */
async function modificationTimes(root: string): Promise<Record<string, number>> {
  const times: Record<string, number> = {};
  for await (const { name } of Deno.readDir(root)) {
    if (!/\.(log|index|timeindex)$/.test(name)) continue;
    times[name] = (await Deno.stat(`${root}/${name}`)).mtime!.getTime();
  }
  return times;
}

Deno.test("logs are recovered after a crash, but not after a clean shutdown", async () => {
  await using root = await TemporaryDirectory.create();
  const logDirectory = root.join(`${TOPIC}-0`);
  const recovering = "recovering logs after an unclean shutdown";
  const isRecovering = (node: NodeProcess) =>
    node.log.some(({ message, directory }) => message === recovering && directory === root.path);
  const countRecords = (node: NodeProcess) =>
    node.withClient((client) => listOffset(client, TOPIC, 0, -1));

  await using first = await NodeProcess.start({ dataDirectory: root.path });
  await first.withClient((client) => addTopic(client, TOPIC));
  using client = await WireClient.connect(first.port);
  await client.request(Produce, PRODUCE_VERSION, produceRequest("one"));
  assertEquals(await first.stop(), 0);
  assertEquals(isRecovering(first), false, "a new directory needs no recovery");
  const times = await modificationTimes(logDirectory);

  await using second = await NodeProcess.start({ dataDirectory: root.path });
  assertEquals(await countRecords(second), 1);
  assertEquals(isRecovering(second), false);
  assertEquals(await modificationTimes(logDirectory), times, "no file is rewritten");
  await second.kill();

  await using third = await NodeProcess.start({ dataDirectory: root.path });
  assertEquals(await countRecords(third), 1);
  assertEquals(isRecovering(third), true);
  assertEquals(await third.stop(), 0);
});
