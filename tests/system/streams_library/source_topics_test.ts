/** Applications handle what their source topics accept, and notice if one is replaced. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { Producer } from "../../../client/producer/producer.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeBatches } from "../../../client/consumer/reader.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import {
  Compression,
  type CompressionId,
  compressionName,
} from "../../../protocol/records/compression/codecs.ts";
import { codec, type StartOptions, topic, Topology, tumbling } from "../../../sdk/streams/mod.ts";
import {
  type ApplicationFixture,
  numbers,
  runCases,
  strings,
} from "../../support/streams/application_fixture.ts";

const binary = (name: string) => topic(name, codec.string, codec.bytes);
const limit = (bytes: number) => ({ configs: { "max.message.bytes": String(bytes) } });

/** The size of a batch without its only value, for a one-byte key and a value of about 2 MB. */
const BATCH_OVERHEAD_BYTES = 75;

/** Sends the value through every kind of topic that an application writes. */
async function passThrough(
  f: ApplicationFixture,
  value: Uint8Array,
  compression: CompressionId,
  options: StartOptions = {},
): Promise<void> {
  for (const topic of [f.input, `${f.id}.bad`]) {
    await f.create(topic, compression ? {} : limit(value.length + BATCH_OVERHEAD_BYTES));
    await using producer = new Producer(f.cluster, { topic, compression });
    await producer.start();
    await producer.send({ key: Buffer.from("k"), value, timestamp: 0 });
  }
  const topology = new Topology(f.id);
  const stream = topology.table(binary(f.input)).toStream();
  stream.to(binary(f.output));
  stream.keyBy("keys", () => "a longer key", codec.string)
    .window(tumbling({ size: 10, grace: 0 })).reduce("last", (_, next) => next);
  topology.stream(numbers(`${f.id}.bad`));
  const app = await f.start(topology, { deadLetters: `${f.id}.dead`, ...options });
  await Promise.race([
    app.finished,
    waitUntil(() => app.metrics().processed === 3 || app.state === "failed"),
  ]);
  assertEquals([app.metrics().processed, app.metrics().dropped.undecodable], [3, 1]);
}

const compresses = (options: StartOptions) => async (f: ApplicationFixture) => {
  const { topology, changelog } = f.counter();
  await f.create();
  await f.sendKeys("a");
  await f.start(topology, options);
  for (const name of [f.output, changelog]) {
    await f.records(name, 1);
    const fetched = await fetchBatches(f.cluster, name, new Map([[0, 0]]));
    const { batches: [{ batch }] } = await decodeBatches(fetched.get(0)!, 0);
    assertEquals(compressionName(batch.compression), options.compression);
  }
};

const text = () => Buffer.alloc(1_600_000, "x");

Deno.test("streams source topics", (t) =>
  runCases(t, {
    "a record that fits only if compressed is written": (f) =>
      passThrough(f, text(), Compression.GZIP),
    "a record that fits only if compressed is written at least once": (f) =>
      passThrough(f, text(), Compression.LZ4, { guarantee: "at-least-once" }),
    "an incompressible record at a raised limit is written": (f) =>
      passThrough(f, randomBytes(2_000_000), Compression.NONE),
    "compression applies exactly once": compresses({ compression: "zstd" }),
    "compression applies at least once": compresses({
      compression: "snappy",
      guarantee: "at-least-once",
    }),
    async "an existing output topic with a lower limit is reported at the start"(f) {
      await f.create(f.input, limit(8_000_000));
      await f.create(f.output);
      await f.start(f.counter().topology);
      assertStringIncludes(f.warnings.join(), "max.message.bytes=8000000");
    },
    async "a re-created source fails the start until it is accepted"(f) {
      const topology = new Topology(f.id);
      topology.stream(strings(f.input)).keyBy("keys", (value) => value, codec.string)
        .count("n").toStream().to(numbers(f.output));
      await f.create();
      await f.sendKeys("a");
      const first = await f.start(topology);
      await f.expectOutput("x=1");
      await first.stop();
      await f.cluster.request(DeleteTopics, { topics: [{ name: f.input }], timeoutMs: 20_000 });
      await f.create();
      assertStringIncludes(String(await f.start(topology).catch(String)), "created again");
      await (await f.start(topology, { acceptChanges: [f.input] })).stop();
      await f.start(topology);
      assertEquals(f.warnings.length, 1);
    },
  }));
