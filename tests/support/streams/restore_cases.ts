/** Restoring state from changelogs, and deciding whether local state can be used. */
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import {
  codec,
  NotAvailableError,
  type StartOptions,
  Topology,
  tumbling,
} from "../../../sdk/streams/mod.ts";
import {
  type ApplicationFixture,
  bytesOf,
  type Cases,
  numbers,
  strings,
  type TextRecord,
} from "./application_fixture.ts";

const TOPIC_RESOURCE = 2;

/** Leaves a stopped counter with a=1 and b=1. */
async function stoppedCounter(f: ApplicationFixture, options: StartOptions = {}) {
  const counter = f.counter();
  await f.create();
  await f.sendKeys("ab");
  const app = await f.start(counter.topology, options);
  await f.expectOutput("a=1 b=1");
  await app.stop();
  return counter;
}

async function openTransaction(
  f: ApplicationFixture,
  changelog: string,
  key: string,
  count: number,
) {
  const producer = await TransactionalProducer.create(f.cluster, { transactionalId: f.id + key });
  const record = { key: bytesOf(key), value: bytesOf(String(count)), timestamp: 0 };
  await producer.send([{ topic: changelog, ...record }]);
  return producer;
}

async function restart(f: ApplicationFixture, options: StartOptions, restored: number) {
  const { topology, counts } = await stoppedCounter(f, options);
  const app = await f.start(topology, options);
  assertEquals(await Array.fromAsync(app.query(counts).entries()), [["a", 1], ["b", 1]]);
  assertEquals(app.metrics().restored, restored);
  await f.sendKeys("a");
  await f.expectOutput("a=1 a=2 b=1");
}

export const RESTORE_CASES: Cases = {
  "restore: a restart in memory reads the whole changelog": (f) => restart(f, {}, 2),

  "restore: a restart on the same state directory reads nothing": async (f) =>
    restart(f, { stateDirectory: await f.directory() }, 0),

  async "restore: a changelog that ends with an aborted transaction is read to its end"(f) {
    const { topology, counts, changelog } = await stoppedCounter(f);
    await (await openTransaction(f, changelog, "a", 99)).abort();
    const app = await f.start(topology);
    assertEquals(await app.query(counts).get("a"), 1);
  },

  async "restore: a changelog that ends with an open transaction is read once that ends"(f) {
    const { topology, counts, changelog } = await stoppedCounter(f);
    const aborted = await openTransaction(f, changelog, "a", 99);
    const committed = await openTransaction(f, changelog, "b", 7);
    let blockedFetches = 0;
    f.proxy.intercept(f.id, Fetch, async (send) => {
      const [partition] = (await send()).responses[0]?.partitions ?? [];
      if (partition?.lastStableOffset < partition?.highWatermark) blockedFetches++;
    });
    const starting = f.start(topology);
    // The first fetch reaches the last stable offset, and the others find nothing new.
    await until(() => blockedFetches >= 3);
    await committed.commit();
    await aborted.abort();
    const query = (await starting).query(counts);
    assertEquals([await query.get("a"), await query.get("b")], [1, 7]);
  },

  async "restore: a leader that lacks committed changes is not trusted"(f) {
    const { topology, counts, changelog } = await stoppedCounter(f);
    // Every request returns the log start offset, so that the changelog appears to be empty.
    const partitions = [{ partitionIndex: 0, timestamp: EARLIEST }];
    const recover = f.proxy.intercept(f.id, ListOffsets, async (send) => {
      await send({ topics: [{ name: changelog, partitions }] });
    });
    const starting = f.start(topology);
    await f.expectWarning(`${changelog}-0 ends at offset 0, but changes up to offset`);
    recover();
    assertEquals(await (await starting).query(counts).get("b"), 1);
  },

  async "restore: a compacted changelog gives the same state"(f) {
    const topology = new Topology(f.id);
    const table = topology.table(strings(f.input), { name: "rows" });
    const changelog = `${f.id}-rows-changelog`;
    await f.create();
    const first = await f.start(topology);
    const configs = Object.entries({ "segment.ms": "1", "min.cleanable.dirty.ratio": "0" })
      .map(([name, value]) => ({ name, value, configOperation: 0 }));
    await f.cluster.request(IncrementalAlterConfigs, {
      resources: [{ resourceType: TOPIC_RESOURCE, resourceName: changelog, configs }],
    });
    const updates = [["a", "1"], ["b", "1"], ["a", "2"], ["b", null], ["c", "1"], ["d", "1"]];
    for (const [i, [key, value]] of updates.entries()) {
      await f.send([[key, value, { timestamp: Date.now() + 1_000 * i }]]);
      await until(() => first.metrics().processed > i);
    }
    await first.stop();
    await until(async () => (await f.records(changelog)).length <= 4);
    const entries = await Array.fromAsync((await f.start(topology)).query(table).entries());
    assertEquals(entries, [["a", "2"], ["c", "1"], ["d", "1"]]);
  },

  async "restore: queries are rejected while a task is restored, and stop() ends the restore"(f) {
    const { topology, counts, changelog } = f.counter();
    await f.create();
    const first = await f.start(topology);
    const second = await f.start(topology);
    await openTransaction(f, changelog, "a", 99);
    await first.stop();
    await until(() => second.state === "restoring");
    const error = await assertRejects(() => second.query(counts).get("a"), NotAvailableError);
    assertEquals(error.owner.isLocal, true);
    await second.stop();
    assertEquals(second.state, "stopped");
  },

  async "discarding state: a store that was open before the last boot is restored again"(f) {
    const stateDirectory = await f.directory();
    const { topology, counts } = await stoppedCounter(f, { stateDirectory });
    const directory = `${stateDirectory}/${f.id}-state`;
    for await (const { name } of Deno.readDir(directory)) {
      const path = `${directory}/${name}`;
      if (/^task-.*\.mdb$/.test(name)) await Deno.writeTextFile(path, "torn by a power loss");
      if (!name.endsWith(".json")) continue;
      const marker = JSON.parse(await Deno.readTextFile(path));
      await Deno.writeTextFile(path, JSON.stringify({ ...marker, bootId: "0", closedBytes: null }));
    }
    const app = await f.start(topology, { stateDirectory });
    assertEquals([await app.query(counts).get("a"), app.metrics().restored], [1, 2]);
  },

  async "discarding state: a store whose changelog has another topic ID is restored again"(f) {
    const stateDirectory = await f.directory();
    const { topology, counts, changelog } = await stoppedCounter(f, { stateDirectory });
    const oldEnd = await listOffset(f.cluster, changelog, 0, LATEST);
    await topology.reset(f.connection);
    // The new changelog grows past the old position, so only its ID shows that the state is not its own.
    const other = await f.start(topology, { startAt: "latest" });
    await f.sendKeys("cdefgh".slice(0, oldEnd + 1));
    await until(() => other.metrics().processed > oldEnd);
    await other.stop();
    const query = (await f.start(topology, { stateDirectory })).query(counts);
    assertEquals([await query.get("a"), await query.get("c")], [undefined, 1]);
  },

  async "growth: expired windows leave the store and the changelog"(f) {
    const topology = new Topology(f.id);
    const counts = topology.stream(strings(f.input)).window(tumbling({ size: 10, grace: 0 }))
      .count("counts");
    await f.create();
    const app = await f.start(topology);
    for (let round = 0; round < 5; round++) {
      const record = (i: number): TextRecord => [`${round}.${i}`, "x", { timestamp: round * 10 }];
      await f.send(Array.from({ length: 20 }, (_, i) => record(i)));
      await until(() => app.metrics().processed === 20 * (round + 1));
    }
    assertEquals(await app.query(counts).windows("3.0"), []);
    assertEquals(await app.query(counts).windows("4.0"), [[{ start: 40, end: 50 }, 1]]);
    const changes = await f.records(`${f.id}-counts-changelog`);
    const compacted = new Map(changes.map(({ key, value }) => [key, value]));
    // The last round's windows remain, and the operator's header.
    assertEquals([...compacted.values()].filter((value) => value !== null).length, 20 + 1);
  },

  async "growth: the consumed records of a repartition topic are deleted"(f) {
    const topology = new Topology(f.id);
    topology.stream(strings(f.input)).flatMap((line) => line.split(" "))
      .keyBy("words", (word) => word, codec.string, codec.string)
      .count("counts").toStream().to(numbers(f.output));
    await f.create();
    await f.send([[null, "a b a"]]);
    const app = await f.start(topology);
    await f.expectOutput("a=1 a=2 b=1");
    await app.stop();
    const repartition = `${f.id}-words-repartition`;
    const { offset } = (await committedOffsets(f.cluster, f.id)).get(`${repartition}-0`)!;
    await until(async () => await listOffset(f.cluster, repartition, 0, EARLIEST) === offset);
    await f.send([[null, "b"]]);
    await f.start(topology);
    await f.expectOutput("a=1 a=2 b=1 b=2");
  },

  async "input that was deleted before it was processed stops the application"(f) {
    const { topology } = await stoppedCounter(f);
    await f.sendKeys("aab");
    await f.deleteRecords(f.input, 4);
    const { message } = await f.failure(topology);
    assertEquals(
      message.split(":")[0],
      `Cannot read the input, because offset 2 of ${f.input}-0 is out of range`,
    );
    await commitOffsets(f.cluster, f.id, [{ topic: f.input, partition: 0, offset: 4 }]);
    await f.start(topology);
    await f.expectOutput("a=1 b=1 b=2");
  },
};
