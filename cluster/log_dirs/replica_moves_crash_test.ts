/**
 * A node that is killed, or loses its power, before any file operation of a move: after the next start
 * every acknowledged record is there once, in order, and the move comes to an end.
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
/** So that the log has several segments before the move and rolls in it. */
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

/** What a life of the node leaves. */
interface Left {
  readonly files: MemoryFiles;
  /** What the controller has committed by then. */
  readonly committed: readonly MetadataRecord[];
  /** How many batches were acknowledged. */
  readonly acknowledged: number;
  readonly died: boolean;
}

/** Writes numbered batches, acknowledged as acks=all is. */
class Writer {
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

  look(): void {
    const replica = this.node.replicas.require("t", 0);
    const isDone = (count: number) =>
      replica.replicationResult(count * RECORDS_PER_BATCH) === ErrorCode.NONE;
    while (this.acknowledged < this.sent && isDone(this.acknowledged + 1)) this.acknowledged++;
  }
}

/** Moves a log while it is written, until the disk has been asked `operations` times. */
async function live(
  operations: number,
  settings: Record<string, string>,
  leave: (files: MemoryFiles) => MemoryFiles,
): Promise<Left> {
  const node = new TestReplicas(new MemoryFiles(), DIRECTORIES, new BrokerConfig(new Map()));
  node.start(
    topic("t"),
    partition(0, 1, { directory: "id-of-/a" }),
    ...configs(settings),
  );
  node.logs.manager.start();
  const writer = new Writer(node);
  for (let i = 0; i < BATCHES_BEFORE; i++) {
    writer.send();
    await node.endTurn();
    if (i % 2 === 1) node.logs.clock.advance(60_000);
  }
  writer.look();
  let left = operations;
  let died: Left | null = null;
  node.files.failure = () => {
    if (died === null && left-- === 0) {
      died = {
        files: leave(node.files),
        committed: [...node.committed],
        acknowledged: writer.acknowledged,
        died: true,
      };
    }
    return died === null ? null : new Error("killed");
  };
  try {
    node.replicas.alterLogDirectory("t", 0, "/b");
    for (let turns = 0; turns < 8 && died === null; turns++) {
      writer.send();
      await node.endTurn();
      if (died === null) writer.look();
      if (turns === 5) node.logs.clock.advance(60_000);
    }
  } catch (error) {
    if (died === null) throw error;
  }
  node.files.failure = () => null;
  return died ?? {
    files: leave(node.files),
    committed: [...node.committed],
    acknowledged: writer.acknowledged,
    died: false,
  };
}

/** Starts the node again, holds its log against what was acknowledged, and lets the move end. */
async function check(left: Left, operations: number): Promise<string> {
  const node = new TestReplicas(left.files, DIRECTORIES, new BrokerConfig(new Map()));
  const folders = () =>
    DIRECTORIES.flatMap((path) => node.folders(path).map((name) => [path, name]));
  const found = folders().map(([path, name]) => `${path}/${name.replace(/\.[0-9a-f]+/, "")}`)
    .join(" ");
  node.start(...left.committed);
  node.logs.manager.start();
  const expected = (count: number) => Array.from({ length: count }, (_, i) => `${PRODUCER}:${i}`);
  const before = node.values("t");
  const where = `killed before operation ${operations}: ${found}`;
  assert(before.length >= left.acknowledged * RECORDS_PER_BATCH, where);
  assertEquals(before, expected(before.length), where);
  const to = found === "/a/t-0" ? "/a" : "/b"; // Without a copy there is no move to go on with.
  await node.until(() => node.replicas.require("t", 0).log.directory === `${to}/t-0`);
  assertEquals(node.values("t"), expected(before.length), where);
  // What comes next has its place, and what was there is known.
  const replica = node.replicas.require("t", 0);
  const next = producerBatch(PRODUCER, 0, before.length, { count: 1 });
  assertEquals(replica.append(next.bytes, "client", 1).firstOffset, before.length, where);
  await node.endTurn();
  assertEquals(node.assignedDirectory, `id-of-${to}`, where);
  node.logs.clock.advance(60_000);
  assertEquals(folders(), [[to, "t-0"]], where);
  node.logs.manager.abandon();
  return found;
}

async function everywhere(
  settings: Record<string, string>,
  leave: (files: MemoryFiles) => MemoryFiles,
): Promise<Set<string>> {
  const outcomes = new Set<string>();
  for (let operations = 0;; operations++) {
    const left = await live(operations, settings, leave);
    outcomes.add(await check(left, operations));
    if (!left.died) break;
  }
  return outcomes;
}

const SEGMENTS = { "segment.ms": "50000", "file.delete.delay.ms": "1000" };

Deno.test("killed before any file operation of a move, a node has lost and doubled nothing", async () => {
  const outcomes = await everywhere(SEGMENTS, (files) => files.copy());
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

Deno.test("without power before any file operation, with flush.messages=1, neither", async () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 3; round++) {
    await everywhere(
      { ...SEGMENTS, "flush.messages": "1" },
      (files) => files.afterPowerLoss(random),
    );
  }
});
