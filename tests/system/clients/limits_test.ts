/** Limits on clients: request size, batch size, connections and pipelined requests. */
import { NodeProcess } from "../../support/processes/node_process.ts";
import { addTopic } from "../../support/topics.ts";
import { WireClient } from "../../support/wire_client.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import {
  Compression,
  type CompressionId,
} from "../../../protocol/records/compression/compression.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const TOPIC = "limited";
const PRODUCE_VERSION = 12;
const MIB = 1024 * 1024;

async function withNode(
  settings: Readonly<Record<string, string>>,
  run: (node: NodeProcess) => Promise<void>,
): Promise<void> {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path, settings });
  await run(node);
  assertEquals(await node.stop(), 0);
}

function produceRequest(value: Uint8Array, compression: CompressionId = Compression.NONE) {
  const records = buildBatch([{ value, timestamp: 1_700_000_000_000 }], { compression });
  return {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: TOPIC, partitionData: [{ index: 0, records }] }],
  };
}

/** Produces one record with `bytes` random bytes. Returns the error code. */
async function produceBytes(client: WireClient, bytes: number): Promise<number> {
  const request = produceRequest(new SeededRandom(1).bytes(bytes));
  const { responses } = await client.request(Produce, PRODUCE_VERSION, request);
  return responses[0].partitionResponses[0].errorCode;
}

Deno.test("a request of socket.request.max.bytes is accepted, and one more byte closes the connection", () =>
  withNode({ "socket.request.max.bytes": "10000" }, async (node) => {
    /** Returns a Metadata request of exactly this size. */
    const requestOf = (client: WireClient, bytes: number) => {
      const empty = client.encode(Metadata, 1, { topics: [{ name: "" }] }).length;
      return client.encode(Metadata, 1, { topics: [{ name: "x".repeat(bytes - empty) }] });
    };
    using client = await WireClient.connect(node.port);
    await client.sendFrame(requestOf(client, 10_000));
    const { body } = await client.receive(Metadata, 1);
    assertEquals(body.topics[0].errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
    await client.sendFrame(requestOf(client, 10_001));
    assertEquals(await client.isClosed(), true);
    const { reason } = await node.logged("connection closed");
    assertMatch(reason as string, /10001 bytes .* 10000 .*socket\.request\.max\.bytes/);
  }));

Deno.test("message.max.bytes and max.message.bytes limit the compressed size of a batch", () =>
  withNode({ "message.max.bytes": String(2 * MIB) }, async (node) => {
    await node.withClient(async (cluster) => {
      await addTopic(cluster, TOPIC);
      using client = await WireClient.connect(node.port);
      assertEquals(await produceBytes(client, 2 * MIB - 1000), ErrorCode.NONE);
      assertEquals(await produceBytes(client, 2 * MIB), ErrorCode.MESSAGE_TOO_LARGE);
      const zeros = produceRequest(new Uint8Array(8 * MIB), Compression.GZIP);
      const { responses } = await client.request(Produce, PRODUCE_VERSION, zeros);
      assertEquals(responses[0].partitionResponses[0].errorCode, ErrorCode.NONE);

      await cluster.request(IncrementalAlterConfigs, {
        resources: [{
          resourceType: 2,
          resourceName: TOPIC,
          configs: [{ name: "max.message.bytes", configOperation: 0, value: "1000" }],
        }],
      });
      assertEquals(await produceBytes(client, 1000), ErrorCode.MESSAGE_TOO_LARGE);
      assertEquals(await produceBytes(client, 900), ErrorCode.NONE);
    });
  }));

Deno.test("a batch that is larger than a segment is rejected", () =>
  withNode({}, async (node) => {
    await node.withClient((cluster) =>
      addTopic(cluster, TOPIC, {
        configs: {
          "segment.bytes": String(MIB),
          "max.message.bytes": String(4 * MIB),
        },
      })
    );
    using client = await WireClient.connect(node.port);
    assertEquals(await produceBytes(client, MIB), ErrorCode.RECORD_LIST_TOO_LARGE);
    assertEquals(await produceBytes(client, MIB - 1000), ErrorCode.NONE);
  }));

Deno.test("max.connections.per.ip counts open connections and can be raised at runtime", () =>
  withNode({ "max.connections.per.ip": "3" }, async (node) => {
    const open: WireClient[] = [];
    /** Returns whether a new connection is served. If so, it stays open. */
    const isServed = async () => {
      const client = await WireClient.connect(node.port);
      await client.send(ApiVersions, 0, {});
      const served = await client.receiveFrame() !== null;
      if (served) open.push(client);
      else client.close();
      return served;
    };
    /** A closed connection counts until the node notices that it is closed. */
    const becomesServed = async () => {
      for (let tries = 0; tries < 1000; tries++) if (await isServed()) return true;
      return false;
    };
    for (let i = 0; i < 3; i++) assert(await becomesServed());
    assertEquals(await isServed(), false);
    const { reason } = await node.logged("connection rejected");
    assertMatch(
      reason as string,
      /too many connections from this address: 3 \(max\.connections\.per\.ip\)/,
    );

    open.pop()!.close();
    assert(await becomesServed());
    const { responses } = await open[0].request(IncrementalAlterConfigs, 1, {
      resources: [{
        resourceType: 4,
        resourceName: "1",
        configs: [{ name: "max.connections.per.ip", configOperation: 0, value: "5" }],
      }],
    });
    assertEquals(responses[0].errorCode, 0);
    assertEquals([await isServed(), await isServed(), await isServed()], [true, true, false]);
    for (const client of open) client.close();
  }));

/** The open file limit, and a number of clients that exceeds it. */
const DESCRIPTORS = 150;
const TOO_MANY_CLIENTS = 220;

Deno.test({
  name: "at the open file limit, existing clients are served and new clients wait",
  ignore: Deno.build.os === "windows", // Windows has no such limit.
  async fn() {
    await using directory = await TemporaryDirectory.create();
    await using node = await NodeProcess.start({
      dataDirectory: directory.path,
      wrapper: ["sh", "-c", `ulimit -n ${DESCRIPTORS} && exec "$0" "$@"`],
    });
    using first = await WireClient.connect(node.port);
    await first.request(ApiVersions, 0, {});
    const others: WireClient[] = [];
    for (let i = 0; i < TOO_MANY_CLIENTS; i++) {
      others.push(await WireClient.connect(node.port));
      await others[i].send(ApiVersions, 0, {});
    }
    const { remedy } = await node.logged("connection limit reached; new clients must wait");
    assertMatch(remedy as string, /ulimit -n/);
    // Each partition needs new file descriptors.
    const { topics } = await first.request(CreateTopics, 7, {
      topics: [{ name: TOPIC, numPartitions: 40, replicationFactor: 1 }],
      timeoutMs: 30_000,
    });
    assertEquals(topics[0].errorCode, ErrorCode.NONE);
    assertEquals(await produceBytes(first, 1000), ErrorCode.NONE);
    for (const each of others) {
      await each.receive(ApiVersions, 0);
      each.close();
    }
    assertEquals(node.log.filter(({ level }) => level === "error"), []);
    assertEquals(await node.stop(), 0);
  },
});

Deno.test("1000 pipelined requests get their responses in order", () =>
  withNode({}, async (node) => {
    await node.withClient((cluster) => addTopic(cluster, TOPIC));
    using client = await WireClient.connect(node.port);
    const kinds = [
      () => client.encode(ApiVersions, 0, {}),
      () => client.encode(Produce, PRODUCE_VERSION, produceRequest(new Uint8Array(100))),
      () => client.encode(Produce, PRODUCE_VERSION, produceRequest(new Uint8Array(2000))),
      () => client.encode(Metadata, 12, { topics: [{ name: TOPIC }] }),
      () =>
        client.encode(ListOffsets, 7, {
          replicaId: -1,
          topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
        }),
    ];
    const requests = Array.from({ length: 1000 }, (_, i) => kinds[(i * i) % kinds.length]());
    const frames = requests.flatMap((request) => {
      const length = new Uint8Array(4);
      new DataView(length.buffer).setInt32(0, request.length);
      return [length, request];
    });
    const bytes = new Uint8Array(await new Blob(frames as BlobPart[]).arrayBuffer());
    const sent = client.sendBytes(bytes);
    const correlationIds: number[] = [];
    while (correlationIds.length < requests.length) {
      const frame = await client.receiveFrame();
      if (frame === null) break;
      correlationIds.push(new DataView(frame.buffer).getInt32(0));
    }
    await sent;
    assertEquals(correlationIds, requests.map((_, i) => i + 1));
  }));
