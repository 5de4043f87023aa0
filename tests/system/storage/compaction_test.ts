/**
 * Compaction in a node process with its cleaner worker: the latest value of each key survives, even
 * if the node is killed repeatedly.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { assert, assertEquals, assertLess } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { readPartition } from "../../support/records.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { addTopic } from "../../support/topics.ts";

const TOPIC = "state";
const KEYS = 500;
const RECORDS = 30_000;
const ROUNDS = 4;
/** The minimum of `segment.bytes`. */
const SEGMENT_BYTES = 1024 * 1024;

/** The poll interval and timeout while waiting for compaction to start, in milliseconds. */
const POLL_MS = 2;
const CLEANING_MS_MAX = 2_000;
/** Maximum number of write rounds until a compaction is observed. */
const WRITES_MAX = 20;

const SETTINGS = {
  "log.cleaner.backoff.ms": "20",
  "log.segment.delete.delay.ms": "0",
};

const TOPIC_CONFIGS = {
  "cleanup.policy": "compact",
  "segment.bytes": String(SEGMENT_BYTES),
  "min.cleanable.dirty.ratio": "0.01",
};

/** The latest value of each key. */
class State {
  readonly values = new Map<string, string>();
  private written = 0;
  private readonly random = new SeededRandom(1);

  /** Produces `count` records with random keys. */
  async write(client: ClusterClient, count: number): Promise<void> {
    const encoder = new TextEncoder();
    const producer = new Producer(client, { topic: TOPIC, compression: Compression.LZ4 });
    await producer.start();
    for (let i = 0; i < count; i++) {
      const key = `key ${Math.floor(this.random.fraction() * KEYS)}`;
      // Random bytes do not compress.
      const value = `${this.written++}:${this.random.bytes(200).toHex()}`;
      this.values.set(key, value);
      await producer.send({
        key: encoder.encode(key),
        value: encoder.encode(value),
        timestamp: Date.now(),
      });
    }
    await producer.flush();
  }

  /** Checks the partition against the expected values. Returns its number of records. */
  async check(client: ClusterClient): Promise<number> {
    const records = await readPartition(client, TOPIC, 0, 0);
    const decode = (text: string | null) => new TextDecoder().decode(Uint8Array.fromBase64(text!));
    const found = new Map(records.map(({ key, value }) => [decode(key), decode(value)]));
    assertEquals(found.size, this.values.size);
    for (const [key, value] of this.values) assert(found.get(key) === value, `the value of ${key}`);
    const offsets = records.map(({ offset }) => offset);
    assertEquals(offsets, offsets.toSorted((a, b) => a - b));
    return records.length;
  }
}

Deno.test("compaction: the latest value of each key is retained", async () => {
  await using directory = await TemporaryDirectory.create();
  const state = new State();
  {
    await using node = await NodeProcess.start({
      dataDirectory: directory.path,
      settings: SETTINGS,
    });
    await node.withClient(async (client) => {
      await addTopic(client, TOPIC, { configs: TOPIC_CONFIGS });
      await state.write(client, RECORDS);
    });
    // Wait until the last closed segment has been compacted.
    const compacted = () => node.log.filter(({ message }) => message === "log compacted");
    await node.waitForLogMatching(({ message, to }) =>
      message === "log compacted" && Number(to) > RECORDS * 0.7
    );
    const count = await node.withClient((client) => state.check(client));
    assertLess(count, RECORDS / 2);
    console.log(`${count} of ${RECORDS} records remain after ${compacted().length} passes`);
    assertEquals(node.log.filter(({ level }) => level === "error"), []);
    assertEquals(await node.stop(), 0);
  }
  await using again = await NodeProcess.start({
    dataDirectory: directory.path,
    settings: SETTINGS,
  });
  await again.withClient((client) => state.check(client));
});

/** Waits until the cleaner is rewriting a segment. Returns false on timeout. */
async function awaitCleaning(directory: string): Promise<boolean> {
  const isCleaned = ({ name }: Deno.DirEntry) => name.endsWith(".log.cleaned");
  for (let waitedMs = 0; ![...Deno.readDirSync(directory)].some(isCleaned); waitedMs += POLL_MS) {
    if (waitedMs >= CLEANING_MS_MAX) return false;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return true;
}

Deno.test("compaction: no value is lost if the node is killed while it compacts", async () => {
  await using directory = await TemporaryDirectory.create();
  const state = new State();
  for (let round = 0; round < ROUNDS; round++) {
    // Throttle the cleaner, so that it is usually still running at the kill.
    const slow = { ...SETTINGS, "log.cleaner.io.max.bytes.per.second": "1e7" };
    await using node = await NodeProcess.start({ dataDirectory: directory.path, settings: slow });
    await node.withClient(async (client) => {
      if (round === 0) await addTopic(client, TOPIC, { configs: TOPIC_CONFIGS });
      else await state.check(client);
    });
    // On a busy machine, the cleaner may finish before the last record is acknowledged.
    let writes = 0;
    do {
      assertLess(writes++, WRITES_MAX, "no compaction was observed");
      await node.withClient((client) => state.write(client, RECORDS / ROUNDS));
    } while (!await awaitCleaning(directory.join(`${TOPIC}-0`)));
    await node.kill();
  }
  await using node = await NodeProcess.start({ dataDirectory: directory.path, settings: SETTINGS });
  await node.withClient((client) => state.check(client));
  assertEquals(await node.stop(), 0);
});
