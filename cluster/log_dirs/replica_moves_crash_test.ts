/**
 * Kills the broker, or simulates a power failure, before each file operation of a move. After a
 * restart, every acknowledged record must be present exactly once and in order, and the move must
 * finish.
 */
import { BrokerConfig } from "../../config/broker_config.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { producerBatch } from "../../storage/testing/batches.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { partition, TestReplicas, topic } from "../testing/test_replicas.ts";

const DIRECTORIES = ["/a", "/b"];
const PRODUCER = 7;
/** Enough for the log to have several segments before the move. */
const BATCHES_BEFORE = 6;
const RECORDS_PER_BATCH = 3;

function configs(values: Record<string, string>): MetadataRecord[] {
  return Object.entries(values).map(([name, value]) =>
    metadataRecord("ConfigRecord", 0, {
      resourceType: ConfigResourceType.TOPIC,
      resourceName: "t",
      name,
      value,
    })
  );
}

/** The state that survives a crash. */
interface CrashState {
  readonly files: MemoryFiles;
  /** The metadata records committed before the crash. */
  readonly committed: readonly MetadataRecord[];
  /** The number of acknowledged batches. */
  readonly acknowledged: number;
  readonly died: boolean;
}

/** Produces numbered batches with acks=all. */
class Producer {
  private sent = 0;
  acknowledged = 0;

  constructor(private readonly node: TestReplicas) {}

  send(): void {
    const batch = producerBatch(PRODUCER, 0, this.sent * RECORDS_PER_BATCH, {
      count: RECORDS_PER_BATCH,
    });
    this.node.replicas.require("t", 0).append(batch.bytes, "client", -1);
    this.sent++;
  }

  pollAcks(): void {
    const replica = this.node.replicas.require("t", 0);
    const isDone = (count: number) =>
      replica.replicationResult(count * RECORDS_PER_BATCH) === ErrorCode.NONE;
    while (this.acknowledged < this.sent && isDone(this.acknowledged + 1)) this.acknowledged++;
  }
}

/** Moves a log while producing to it, and crashes after `operations` file operations. */
async function runUntilCrash(
  operations: number,
  settings: Record<string, string>,
  crash: (files: MemoryFiles) => MemoryFiles,
): Promise<CrashState> {
  const node = new TestReplicas(new MemoryFiles(), DIRECTORIES, new BrokerConfig(new Map()));
  node.start(
    topic("t"),
    partition(0, 1, { directory: "id-of-/a" }),
    ...configs(settings),
  );
  node.logs.manager.start();
  const producer = new Producer(node);
  for (let i = 0; i < BATCHES_BEFORE; i++) {
    producer.send();
    await node.runIteration();
    if (i % 2 === 1) node.logs.clock.advance(60_000);
  }
  producer.pollAcks();
  let remaining = operations;
  let died: CrashState | null = null;
  node.files.failure = () => {
    if (died === null && remaining-- === 0) {
      died = {
        files: crash(node.files),
        committed: [...node.committed],
        acknowledged: producer.acknowledged,
        died: true,
      };
    }
    return died === null ? null : new Error("killed");
  };
  try {
    node.replicas.alterLogDirectory("t", 0, "/b");
    for (let iteration = 0; iteration < 8 && died === null; iteration++) {
      producer.send();
      await node.runIteration();
      if (died === null) producer.pollAcks();
      if (iteration === 5) node.logs.clock.advance(60_000);
    }
  } catch (error) {
    if (died === null) throw error;
  }
  node.files.failure = () => null;
  return died ?? {
    files: crash(node.files),
    committed: [...node.committed],
    acknowledged: producer.acknowledged,
    died: false,
  };
}

/**
 * Restarts the broker, checks that no acknowledged record is lost, and waits for the move to
 * finish.
 */
async function check(remaining: CrashState, operations: number): Promise<string> {
  const node = new TestReplicas(remaining.files, DIRECTORIES, new BrokerConfig(new Map()));
  const partitionDirs = () =>
    DIRECTORIES.flatMap((path) => node.partitionDirs(path).map((name) => [path, name]));
  const found = partitionDirs().map(([path, name]) => `${path}/${name.replace(/\.[0-9a-f]+/, "")}`)
    .join(" ");
  node.start(...remaining.committed);
  node.logs.manager.start();
  const expected = (count: number) => Array.from({ length: count }, (_, i) => `${PRODUCER}:${i}`);
  const before = node.values("t");
  const where = `killed before operation ${operations}: ${found}`;
  assert(before.length >= remaining.acknowledged * RECORDS_PER_BATCH, where);
  assertEquals(before, expected(before.length), where);
  const to = found === "/a/t-0" ? "/a" : "/b"; // Without a future log there is no move to resume.
  await node.until(() => node.replicas.require("t", 0).log.directory === `${to}/t-0`);
  assertEquals(node.values("t"), expected(before.length), where);
  // The log end offset and producer state must have survived.
  const replica = node.replicas.require("t", 0);
  const next = producerBatch(PRODUCER, 0, before.length, { count: 1 });
  assertEquals(replica.append(next.bytes, "client", 1).firstOffset, before.length, where);
  await node.runIteration();
  assertEquals(node.assignedDirectory, `id-of-${to}`, where);
  node.logs.clock.advance(60_000);
  assertEquals(partitionDirs(), [[to, "t-0"]], where);
  node.logs.manager.abandon();
  return found;
}

async function crashAtEveryOperation(
  settings: Record<string, string>,
  crash: (files: MemoryFiles) => MemoryFiles,
): Promise<Set<string>> {
  const outcomes = new Set<string>();
  for (let operations = 0;; operations++) {
    const remaining = await runUntilCrash(operations, settings, crash);
    outcomes.add(await check(remaining, operations));
    if (!remaining.died) break;
  }
  return outcomes;
}

const SEGMENTS = { "segment.ms": "50000", "file.delete.delay.ms": "1000" };

Deno.test("moves: a kill before any file operation loses and duplicates no records", async () => {
  const outcomes = await crashAtEveryOperation(SEGMENTS, (files) => files.copy());
  assertEquals(
    [...outcomes].sort(),
    [
      "/a/t-0",
      "/a/t-0 /b/t-0-future",
      "/a/t-0-delete /b/t-0",
      "/a/t-0-delete /b/t-0-future",
      "/b/t-0",
    ],
  );
});

Deno.test("moves: with flush.messages=1, a power failure before any file operation loses no records", async () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 3; round++) {
    await crashAtEveryOperation(
      { ...SEGMENTS, "flush.messages": "1" },
      (files) => files.afterPowerLoss(random),
    );
  }
});
