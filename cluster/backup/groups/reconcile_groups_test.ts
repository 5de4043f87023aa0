/** A model of a counting application, whose tasks commit concurrently, and whose logs end at random moments. */
import { GROUP_METADATA_TOPIC as OFFSETS } from "../../../config/internal_topics.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { decodeOrigin, encodeOrigin } from "../../../protocol/data/offset_origin.ts";
import {
  decodeStreamsCommit,
  encodeStreamsCommit,
  topicKey,
} from "../../../protocol/data/streams_commit.ts";
import type { Record as LogRecord } from "../../../protocol/records/read.ts";
import { DEFAULT_LOG_CONFIG } from "../../../storage/log/log_config.ts";
import { type CommitValue, decodeCommit, encodeCommit } from "./commits.ts";
import { reconcileGroups } from "./reconcile_groups.ts";
import { RestoredLog, type RestoredTopic } from "./restored_log.ts";
import { ModelLog, NO_TRANSACTION } from "./testing/model_log.ts";

const SEEDS = scaled(90);
/** Its restore aborts a commit for which compaction has removed the previous one. */
const RARE_SEED = 1998;
const CHANGELOG = "app-s-changelog";
const REPARTITION = "app-k-repartition";
const TOPOLOGY = "app-topology";
const KEYS = 6;
const PARTITIONS = [0, 1];
const REMOTE = { copies: true, localRetentionMs: -1, localRetentionBytes: -1, lagMs: 0 };

const bytesOf = (text: string) => new TextEncoder().encode(text);
const recordOf = (key: number, count = 0) => ({
  key: Uint8Array.of(key),
  value: Uint8Array.of(count),
});

class Model {
  readonly logs: Record<string, ModelLog[]> = {};
  readonly ids: Record<string, string> = {};
  readonly files = new MemoryFiles();
  readonly clock = new ManualClock(1_000_000);
  timeMs = 0;
  private topics: RestoredTopic[] = [];

  constructor(readonly random: SeededRandom, readonly repartitions: boolean) {
    for (
      const name of [
        OFFSETS,
        TOPOLOGY,
        "in",
        "out",
        CHANGELOG,
        ...repartitions ? [REPARTITION] : [],
      ]
    ) {
      this.logs[name] = (name === OFFSETS || name === TOPOLOGY ? [0] : PARTITIONS).map(() =>
        new ModelLog()
      );
      this.ids[name] = randomUuid(random);
    }
    this.produce(TOPOLOGY, 0, {
      key: bytesOf("topology"),
      value: bytesOf(JSON.stringify({ topics: this.ids })),
    });
  }

  produce(
    topic: string,
    partition: number,
    record: { key: Uint8Array; value: Uint8Array | null },
    producerId = NO_TRANSACTION,
  ): number {
    return this.logs[topic][partition].append({ record, producerId, timestamp: this.timeMs });
  }

  run(steps: number): void {
    const { random, repartitions } = this;
    const tasks = ["in", ...repartitions ? [REPARTITION] : []].flatMap((topic) =>
      PARTITIONS.map((i) => this.task(topic, i))
    );
    const stepsPerRecord = 3 + random.below(25);
    while (++this.timeMs < steps) {
      const key = random.below(KEYS);
      if (random.below(stepsPerRecord) > 0) tasks[random.below(tasks.length)].next();
      else this.produce("in", repartitions ? random.below(2) : key % 2, recordOf(key));
    }
  }

  /** Yields between the requests of each transaction. */
  private *task(topic: string, partition: number): Generator<void> {
    const source = this.logs[topic][partition];
    const sink = this.repartitions && topic === "in" ? REPARTITION : "out";
    let state = { offset: 0, counts: Array<number>(KEYS).fill(0), ends: [0, 0], changelogs: {} };
    for (;; yield) {
      const next = { ...structuredClone(state), offset: source.stableOffset() };
      if (next.offset === state.offset) continue;
      const producerId = this.timeMs;
      const written = new Set(this.logs[OFFSETS]);
      for (const { record } of source.committed(state.offset)) {
        const [key] = record!.key;
        const result = recordOf(key, ++next.counts[key]);
        next.ends[key % 2] = this.produce(sink, key % 2, result, producerId);
        written.add(this.logs[sink][key % 2]);
        if (sink === REPARTITION) continue;
        next.changelogs = {
          [topicKey(this.ids[CHANGELOG])]: this.produce(CHANGELOG, partition, result, producerId),
        };
        written.add(this.logs[CHANGELOG][partition]);
      }
      yield;
      const outputs = { [topicKey(this.ids[sink])]: next.ends };
      const metadata = encodeStreamsCommit({ streamTime: 0, changelogs: next.changelogs, outputs });
      const commit = encodeCommit(
        { group: "app", topic, partition },
        { offset: next.offset, metadata },
        new Map(),
        0,
      );
      this.produce(OFFSETS, 0, commit, producerId);
      const isAbort = this.random.below(8) === 0;
      for (const log of this.random.below(2) ? written : [...written].reverse()) {
        yield;
        log.append({ producerId, timestamp: this.timeMs, isAbort });
      }
      if (!isAbort) state = next;
      if (topic === REPARTITION && this.random.below(5) === 0) source.startOffset = state.offset;
    }
  }

  /** Each log loses up to `lagMs`. Returns the warnings. */
  async restore(lagMs: number, compacts: boolean): Promise<readonly string[]> {
    const { random, files } = this;
    this.topics = Object.entries(this.logs).map(([name, logs]) => {
      const compact = [OFFSETS, TOPOLOGY, CHANGELOG].includes(name);
      const partitions = logs.map((log, index) => {
        const timeMs = this.timeMs - random.below(lagMs + 1);
        const restored = log.restore(timeMs, compact && compacts ? random.below(timeMs + 1) : -1);
        log.write(files, `/data/${name}-${index}`);
        return restored;
      });
      return {
        name,
        id: this.ids[name],
        config: { ...DEFAULT_LOG_CONFIG, compact, remote: REMOTE },
        partitions,
      };
    });
    return (await reconcileGroups(this, "/data", this.topics)).warnings;
  }

  read(topic: string, partition: number): Generator<LogRecord> {
    return new RestoredLog(
      this,
      "/data",
      this.topics.find(({ name }) => name === topic)!,
      partition,
    ).committedRecords();
  }

  offsets(): Map<string, CommitValue> {
    const commits = this.read(OFFSETS, 0).map((record) => decodeCommit(record)!);
    return new Map(commits.map(({ key, value }) => [`${key.topic}-${key.partition}`, value!]));
  }
}

/** The restored state plus the unread records must add up to the restored input, and the output must have the state. */
function assertExact(model: Model, label: string): void {
  const offsets = model.offsets();
  const counts = Array<number>(KEYS).fill(0);
  const expected = Array<number>(KEYS).fill(0);
  for (const partition of PARTITIONS) {
    for (const { key, value } of model.read(CHANGELOG, partition)) {
      counts[key![0]] = value?.[0] ?? 0;
    }
    for (const { key } of model.read("in", partition)) expected[key![0]]++;
  }
  for (const [key, count] of counts.entries()) {
    const results = model.read("out", key % 2).filter((each) => each.key![0] === key).toArray();
    assert(results.length >= count, `${label}: the output lacks results of key ${key}`);
  }
  for (const topic of ["in", REPARTITION]) {
    for (const [partition, log] of (model.logs[topic] ?? []).entries()) {
      const offset = offsets.get(`${topic}-${partition}`)?.offset ?? log.startOffset;
      assert(offset >= log.startOffset && offset <= log.endOffset, `${label}: offset out of range`);
      for (const { record } of log.committed(offset)) counts[record!.key[0]]++;
    }
  }
  assertEquals(counts, expected, label);
}

for (const repartitions of [false, true]) {
  Deno.test(`restored groups: a counter ${repartitions ? "with" : "without"} a repartition is exact or names its gap, wherever each log ends`, async () => {
    const outcomes = new Set<string>();
    for (const seed of [RARE_SEED, ...Array(SEEDS).keys()]) {
      const model = new Model(new SeededRandom(seed), repartitions);
      model.run(200);
      const compacts = seed % 2 === 0;
      const warnings = await model.restore([0, 30, 200][seed % 3], compacts);
      const gap = model.offsets().values().map(({ metadata }) => decodeStreamsCommit(metadata)?.gap)
        .find(Boolean);
      if (compacts) outcomes.add(gap === undefined ? "resumed" : "stopped");
      if (gap === undefined) assertExact(model, `seed ${seed}`);
      else {
        assert(warnings.some((each) => each.includes(gap)), `seed ${seed}`);
        const hasCommits = model.logs[OFFSETS][0].committed(0).length > 0;
        assert(compacts || !hasCommits, `seed ${seed}: stopped despite a complete history: ${gap}`);
      }
    }
    assertEquals([...outcomes].sort(), ["resumed", "stopped"]);
  });
}

Deno.test("restored groups: a consumer beyond the end never keeps the metadata of a lost offset", async () => {
  const cases: [commits: string, expected: string][] = [
    ["1:a 3:b", "3:b"],
    ["1:a 2:b 9:c", "2:b"],
    ["1: 9:", "3:"],
    ["1:host 9:host", "3:host"],
    ["9:c", "3:"],
  ];
  for (const [commits, expected] of cases) {
    const model = new Model(new SeededRandom(1), false);
    for (const key of [0, 2, 4]) model.produce("in", 0, recordOf(key));
    for (const [offset, metadata] of commits.split(" ").map((each) => each.split(":"))) {
      const key = { group: "billing", topic: "in", partition: 0 };
      model.produce(
        OFFSETS,
        0,
        encodeCommit(key, { offset: Number(offset), metadata }, new Map(), 0),
      );
    }
    await model.restore(0, false);
    const { offset, metadata } = model.offsets().get("in-0")!;
    assertEquals(`${offset}:${metadata}`, expected, commits);
  }
});

Deno.test("restored groups: a lowered offset keeps its origin", async () => {
  const model = new Model(new SeededRandom(1), false);
  const origin = { isCopy: false, copiedOffset: 2 };
  const key = { group: "billing", topic: "in", partition: 0 };
  const value = { offset: 9, metadata: "", unknownTaggedFields: encodeOrigin(origin) };
  model.produce(OFFSETS, 0, encodeCommit(key, value, new Map(), 0));
  await model.restore(0, false);
  const { offset, unknownTaggedFields } = model.offsets().get("in-0")!;
  assertEquals([offset, decodeOrigin(unknownTaggedFields)], [0, origin]);
});

Deno.test("restored groups: state stays unchanged if its input cannot rebuild it", async () => {
  const commitOf = (topic: string) =>
    encodeCommit(
      { group: "app", topic, partition: 1 },
      { offset: 1, metadata: '{"streamTime":0}' },
      new Map(),
      0,
    );
  const cases = [
    [commitOf("excluded"), "its source topic excluded was not restored"],
    [{ ...commitOf("in"), value: null }, "its input cannot be read again"],
  ] as const;
  for (const [record, gap] of cases) {
    const model = new Model(new SeededRandom(1), false);
    model.run(400);
    // An open transaction would keep the record out of the backup.
    for (
      const each of model.logs[OFFSETS][0].entries.slice(model.logs[OFFSETS][0].stableOffset())
    ) {
      model.logs[OFFSETS][0].append({ ...each, record: undefined });
    }
    model.produce(OFFSETS, 0, record);
    assertStringIncludes((await model.restore(0, false)).join(), gap);
    assertEquals(
      [...model.read(CHANGELOG, 1)].length,
      model.logs[CHANGELOG][1].committed(0).length,
    );
  }
});

Deno.test("restored groups: the reported gap does not depend on which task committed first", async () => {
  for (const repartitions of [false, true]) {
    for (const order of [PARTITIONS, PARTITIONS.toReversed()]) {
      const model = new Model(new SeededRandom(1), repartitions);
      // An earlier restore's commits cannot be undone, so each task has a gap.
      const metadata = encodeStreamsCommit({ streamTime: 0, outputs: {}, isRestored: true });
      for (const partition of order) {
        const key = { group: "app", topic: "in", partition };
        model.produce(OFFSETS, 0, encodeCommit(key, { offset: 1, metadata }, new Map(), 0));
      }
      assertStringIncludes((await model.restore(0, false)).join(), "in-0 was restored up to");
    }
  }
});
