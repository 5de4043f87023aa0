/** Streams applications and queues across a restore whose logs end at different moments. */
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { readManifests } from "../../../cluster/remote_restore/store_contents.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Queue, RejectError } from "../../../sdk/queue/mod.ts";
import { codec, Topology } from "../../../sdk/streams/mod.ts";
import type { Cluster } from "../../../server/local_cluster/start_cluster.ts";
import {
  APPLICATION_CONFIGS,
  ApplicationFixture,
  numbers,
  strings,
} from "../../support/streams/application_fixture.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

const TIERED = { "remote.storage.enable": "true" };
const CONFIGS = {
  ...APPLICATION_CONFIGS,
  ...KEYS,
  "share.coordinator.state.topic.num.partitions": "1",
};
const ALPHABET = [..."abcd"];
const ROUNDS = 3;
const SEED = Number(Deno.env.get("TIERING_SEED") ?? 1);
const POLLING = { intervalMs: 50 };

const fixtureOf = ({ bootstrapServers }: Cluster) => new ApplicationFixture({ bootstrapServers });

class Counter {
  readonly topology: Topology;
  readonly input: string;
  readonly output: string;
  private readonly counts;
  private readonly sources: string[];

  constructor(readonly id: string, repartitions: boolean) {
    this.topology = new Topology(id);
    this.input = `${id}.in`;
    this.output = `${id}.out`;
    const stream = this.topology.stream(strings(this.input));
    this.counts = (repartitions ? stream.keyBy("k", (value) => value, codec.string) : stream)
      .aggregate("counts", codec.number, () => 0, (count) => count + 1);
    this.counts.toStream().to(numbers(this.output));
    this.sources = [this.input, ...repartitions ? [`${id}-k-repartition`] : []];
  }

  /** Sends the keys, and waits until all input is processed. */
  async process(f: ApplicationFixture, keys: readonly string[]): Promise<void> {
    await f.send(keys.map((key) => [key, key]), this.input);
    for (const topic of this.sources) {
      await waitUntil(
        async () => {
          const offsets = await committedOffsets(f.cluster, this.id, { requireStable: true });
          const ends = await Promise.all(
            [0, 1].map((i) => listOffset(f.cluster, topic, i, LATEST)),
          );
          return ends.every((end, i) => (offsets.get(`${topic}-${i}`)?.offset ?? 0) >= end);
        },
        `${topic} to be processed`,
        POLLING,
      );
    }
  }

  /** The last result of each key must be its number of input records. */
  async assertExact(f: ApplicationFixture): Promise<void> {
    await this.process(f, ALPHABET);
    const input = await f.records(this.input);
    const results = new Map(
      (await f.records(this.output)).map(({ key, value }) => [key, Number(value)]),
    );
    const expected = ALPHABET.map((key) => input.filter((each) => each.key === key).length);
    assertEquals(ALPHABET.map((key) => results.get(key)), expected, this.id);
  }
}

async function untilAllUploaded(
  site: Site,
  { cluster }: ApplicationFixture,
  includes: RegExp,
): Promise<void> {
  const ends: Record<string, number> = {};
  for (const { name, partitions } of (await cluster.metadata(null)).topics) {
    if (!includes.test(name!)) continue;
    const each = await Promise.all(partitions.map((_, i) => listOffset(cluster, name!, i, LATEST)));
    ends[name!] = each.reduce((sum, end) => sum + end);
  }
  await site.untilUploaded(ends);
  await site.untilCheckpoint(({ topicsByName }) =>
    Object.keys(ends).every((name) => topicsByName.has(name))
  );
}

/** Gives each partition the manifest that it had after an earlier upload. */
async function loseUploads(
  site: Site,
  endOf: (prefix: string, endOffset: number) => number,
): Promise<void> {
  for (const { objects } of await readManifests(site.store)) {
    const { manifest, tag } = await objects.readManifest();
    await objects.writeManifest(
      await objects.truncated(manifest, endOf(objects.prefix, manifest.endOffset)),
      tag,
    );
  }
}

function queueOf({ connection }: ApplicationFixture): Queue<string> & AsyncDisposable {
  const queue = new Queue<string>("jobs", connection);
  return Object.assign(queue, { [Symbol.asyncDispose]: () => queue.close() });
}

async function restore(site: Site): Promise<string> {
  return succeeded(await site.restore("new/node-1", "--apply", "--force"));
}

Deno.test("remote restore: streams applications count exactly, wherever each log ends and whatever local state survives", async () => {
  await using site = await Site.create(CONFIGS);
  const random = new SeededRandom(SEED);
  const counters = Array.from({ length: 4 }, (_, i) => new Counter(`app${i}`, i % 2 === 1));
  const stateDirectory = site.directory.join("state");
  {
    await using cluster = await site.start("old", 1);
    await using f = fixtureOf(cluster);
    await Promise.all(counters.map(async ({ input, output, topology }, i) => {
      await f.create(input, {
        partitions: 2,
        configs: { ...TIERED, "takhin.encryption": `${i < 2}` },
      });
      await f.create(output, { partitions: 2, configs: TIERED });
      await f.start(topology, { stateDirectory });
    }));
    for (let round = 0; round < ROUNDS; round++) {
      await Promise.all(
        counters.map((each) =>
          each.process(f, ALPHABET.filter(() => round === 0 || random.below(3) > 0))
        ),
      );
      await untilAllUploaded(site, f, /^app|offsets/);
    }
  }
  await loseUploads(
    site,
    (prefix, end) =>
      /topology|offsets|repartition/.test(prefix) || random.below(2) ? end : random.below(end + 1),
  );
  assertStringIncludes(await restore(site), "returns to an earlier commit");
  await using cluster = await site.start("new", 1);
  await using f = fixtureOf(cluster);
  await Promise.all(counters.map(async (counter) => {
    // Another instance extends the changelogs beyond the positions of the surviving state.
    const other = await f.start(counter.topology);
    for (let round = 0; round < 2 * ROUNDS; round++) await counter.process(f, ["a", "d"]);
    await other.stop();
    await f.start(counter.topology, { stateDirectory });
    await counter.assertExact(f);
  }));
});

Deno.test("remote restore: an application without its changelog names the gap, and both remedies work", async () => {
  await using site = await Site.create(CONFIGS);
  const counters = ["rebuilt", "continued", "restarted"].map((id) => new Counter(id, false));
  const [rebuilt, continued, restarted] = counters;
  {
    await using cluster = await site.start("old", 1);
    await using f = fixtureOf(cluster);
    for (const counter of counters) {
      await f.create(counter.input, { partitions: 2 });
      const app = await f.start(counter.topology);
      await counter.process(f, ALPHABET);
      await app.stop();
      await site.clientOf(cluster).command(
        "topic",
        "alter",
        counter.input,
        "--config=remote.storage.enable=true",
      );
    }
    // Only this one starts after its source was tiered.
    await (await f.start(restarted.topology)).stop();
    await untilAllUploaded(site, f, /\.in$|^restarted-|offsets/);
  }
  assertStringIncludes(await restore(site), "Application rebuilt cannot resume");
  await using cluster = await site.start("new", 1);
  await using f = fixtureOf(cluster);
  assertStringIncludes(
    (await f.failure(rebuilt.topology)).message,
    "rebuilt-counts-changelog-0 was not tiered",
  );
  await rebuilt.topology.reset(f.connection);
  for (const counter of [rebuilt, restarted]) {
    await f.start(counter.topology);
    await counter.assertExact(f);
  }
  const [, remedy] = /"takhin (.*)"/.exec((await f.failure(continued.topology)).message)!;
  await site.clientOf(cluster).command(...remedy.split(" "));
  await f.start(continued.topology);
  await continued.process(f, ["a"]);
  await f.expectOutput("a=1", continued.output);
});

Deno.test("remote restore: a queue keeps its dead letters, and the remedy for lost progress delivers its jobs again", async () => {
  await using site = await Site.create({ ...CONFIGS, "takhin.remote.lag.ms": "600000" });
  {
    await using cluster = await site.start("old", 1);
    await using f = fixtureOf(cluster);
    await using queue = queueOf(f);
    await queue.setup({
      deadLetterTopic: "dlq.jobs",
      partitions: 1,
      topicConfigs: { ...TIERED, "takhin.remote.lag.ms": "0" },
    });
    await queue.add("invalid");
    queue.work(() => Promise.reject(new RejectError("invalid")), { onError() {} });
    await f.records("dlq.jobs", 1);
    await untilAllUploaded(site, f, /jobs|offsets|share/);
  }
  await loseUploads(site, (prefix, end) => prefix.includes("share") ? 0 : end);
  const [, remedy] = /"takhin (group reset-offsets jobs .*)"/.exec(await restore(site))!;
  await using cluster = await site.start("new", 1);
  await using f = fixtureOf(cluster);
  assertEquals((await f.records("dlq.jobs")).length, 1);
  await site.clientOf(cluster).command(...remedy.split(" "));
  await using queue = queueOf(f);
  assertEquals(await new Promise((resolve) => queue.work(({ data }) => resolve(data))), "invalid");
});
