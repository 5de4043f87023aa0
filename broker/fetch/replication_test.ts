/**
 * Partitions on several nodes: what is written to the leader gets to the others, and ways in which clusters have lost
 * data, each with the fault that it is about done on purpose.
 */
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import type { FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { valuesIn } from "../../storage/testing/test_log.ts";
import { deletedEverywhere } from "../handlers/shared/delayed_delete_records.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";
import { REPLICATION_BUGS } from "../../tests/sim/bugs/replication_bugs.ts";

const ACKS_ALL = -1;

/** Three nodes with a partition on all of them, which the first one leads. */
class Three extends ReplicaCluster {
  static async started(configs: Record<string, string> = {}): Promise<Three> {
    const cluster = await new Three().startAll();
    cluster.createTopic("t", [[1, 2, 3]], configs);
    await cluster.settle();
    return cluster;
  }

  of(id: number) {
    return this.nodes.get(id)!.partition("t")!;
  }

  /** Appends on a node that leads, by its own word. Returns the offset after it. */
  append(id: number, ...values: string[]): number {
    return this.of(id).append(textBatch(values), "client", ACKS_ALL).lastOffset + 1;
  }

  values(id: number): string[] {
    const { log } = this.of(id);
    return valuesIn(log.read(log.logStartOffset, Infinity, log.logEndOffset, true));
  }

  get all(): string[][] {
    return [...this.nodes.keys()].sort().map((id) => this.values(id));
  }

  get watermarks(): number[] {
    return [1, 2, 3].map((id) => this.of(id).log.highWatermark);
  }

  get partition() {
    return this.controller.partition("t");
  }

  /** The controller takes the leader for gone, and then for back; another one leads. */
  depose(id: number): void {
    this.controller.fence(id);
    this.controller.heartbeat(id);
    this.inform();
  }
}

Deno.test("replication: followers have what the leader has, without any time going by", async () => {
  const cluster = await Three.started();
  const end = cluster.append(1, "a", "b");
  await cluster.settle();
  assertEquals(cluster.all, Array(3).fill(["a", "b"]));
  assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE);
  await cluster.run(1000);
  assertEquals(cluster.watermarks, [2, 2, 2]);
  assert(cluster.logger.lines.every(({ level }) => level !== "error" && level !== "warn"));
});

Deno.test("replication: a follower that was killed holds up nobody, and comes in again", async () => {
  const cluster = await Three.started();
  cluster.kill(3);
  const end = cluster.append(1, "a");
  await cluster.settle();
  assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE);
  assertEquals(cluster.partition.isr, [1, 2]);
  await cluster.start(3);
  await cluster.run(1000);
  assertEquals([cluster.partition.isr, cluster.values(3)], [[1, 2, 3], ["a"]]);
});

Deno.test("replication: a follower that hangs leaves the in-sync set soon, unless it is needed there", async () => {
  const cluster = await Three.started({ "min.insync.replicas": "2" });
  await cluster.run(1000, 100);
  cluster.isolate(3);
  const end = cluster.append(1, "a");
  await cluster.run(500, 100);
  assertEquals(cluster.of(1).replicationResult(end), null);
  await cluster.run(2000, 100);
  assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE);
  cluster.isolate(2);
  const later = cluster.append(1, "b");
  await cluster.run(5000, 100);
  assertEquals([cluster.of(1).replicationResult(later), cluster.partition.isr], [null, [1, 2]]);
  cluster.heal();
  await cluster.run(1000);
  assertEquals([cluster.partition.isr, cluster.values(3)], [[1, 2, 3], ["a", "b"]]);
});

Deno.test("replication: another leader goes on at once with all that is committed", async () => {
  const cluster = await Three.started({ "min.insync.replicas": "2" });
  cluster.append(1, "a");
  await cluster.settle();
  cluster.kill(1);
  cluster.fence(1);
  const end = cluster.append(2, "b");
  await cluster.run(100);
  assertEquals(cluster.of(2).replicationResult(end), ErrorCode.NONE);
  await cluster.start(1);
  await cluster.run(1000);
  assertEquals([cluster.all, cluster.partition.isr], [Array(3).fill(["a", "b"]), [2, 3, 1]]);
});

Deno.test("replication: a log that begins later is taken over from there", async () => {
  const cluster = await Three.started();
  cluster.append(1, "a", "b");
  cluster.append(1, "c", "d");
  await cluster.run(1000);
  const files = cluster.kill(3);
  cluster.of(1).deleteRecords(3);
  for (const disk of [files, new MemoryFiles()]) {
    await cluster.start(3, disk);
    await cluster.run(2000);
    const { logStartOffset, logEndOffset } = cluster.of(3).log;
    assertEquals([logStartOffset, logEndOffset, cluster.partition.isr], [3, 4, [1, 2, 3]]);
    cluster.kill(3);
  }
});

Deno.test("replication: a leader that hears nobody sends its clients to look for another one", async () => {
  const cluster = await Three.started({ "min.insync.replicas": "2" });
  cluster.createTopic("alone", [[1]]);
  const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;
  cluster.isolate(1);
  const end = cluster.append(1, "lost");
  await cluster.run(9000, 500);
  assertEquals(cluster.of(1).replicationResult(end), null, "the controller may still hear it");
  cluster.silent.add(1);
  await cluster.run(1000, 500);
  const code = cluster.of(1).replicationResult(end)!;
  assertEquals(errorName(code), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(errorOf(() => cluster.append(1, "lost, too")), "NOT_LEADER_OR_FOLLOWER");
  const { replicas } = cluster.nodes.get(1)!;
  assertEquals([replicas.leadsInVain("t", 0), replicas.leadsInVain("alone", 0)], [true, false]);
  cluster.heal();
  await cluster.run(1000);
  assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE, "nobody else was elected");
  cluster.append(1, "next");
});

Deno.test("replication: deleted records are gone once no replica has them any more", async () => {
  const cluster = await Three.started();
  cluster.append(1, "a", "b");
  await cluster.run(1000);
  cluster.cut(1, 3);
  const partition = cluster.of(1);
  const offset = partition.deleteRecords(1);
  let isOver = false;
  const over = deletedEverywhere([{ partition, offset }], 5000, cluster.clock)
    .then(() => isOver = true);
  await cluster.run(2000);
  assertEquals([partition.lowWatermark, cluster.of(2).log.logStartOffset, isOver], [0, 1, false]);
  cluster.heal();
  await cluster.run(1500);
  assertEquals([partition.lowWatermark, cluster.of(3).log.logStartOffset, isOver], [1, 1, true]);
  await over;
});

for (const side of ["leader", "follower"]) {
  Deno.test(`replication: a replica that is named for it is copied no faster than the ${side} may`, async () => {
    const configs = {
      [`${side}.replication.throttled.rate`]: "1000",
      "replica.fetch.max.bytes": "1000", // An answer brings one batch.
    };
    const cluster = await new Three({ configs }).startAll();
    const named = side === "leader" ? "0:1" : "0:3";
    cluster.createTopic("t", [[1, 2, 3]], { [`${side}.replication.throttled.replicas`]: named });
    await cluster.settle();
    const files = cluster.kill(3);
    for (let i = 0; i < 30; i++) cluster.append(1, "x".repeat(1000));
    await cluster.run(100);
    assertEquals(cluster.of(2).log.logEndOffset, 30, "it is in sync");
    await cluster.run(12_000, 500); // What has gone to the second one does not count any more.
    await cluster.start(3, files);
    const seen: number[] = [];
    for (let i = 0; i < 3; i++) {
      await cluster.run(5000, 100);
      seen.push(cluster.of(3).log.logEndOffset);
    }
    assert(seen[0] > 0 && seen[0] < seen[1] && seen[1] < seen[2] && seen[2] < 30, String(seen));
    await cluster.run(60_000, 500);
    assertEquals([cluster.of(3).log.logEndOffset, cluster.partition.isr], [30, [1, 2, 3]]);
  });
}

/** Whether a fetch's answer has a partition whose log went another way. */
function saysWhereToCut(answer: unknown): boolean {
  const { responses = [] } = answer as FetchResponse;
  return responses.some(({ partitions = [] }) =>
    partitions.some(({ divergingEpoch }) => (divergingEpoch?.epoch ?? -1) >= 0)
  );
}

/** What must come out well, and does not with something made wrong on purpose. */
const SCENARIOS: readonly [
  name: string,
  fault: keyof typeof REPLICATION_BUGS,
  run: () => Promise<void>,
][] = [
  [
    "a broker without its data does not get in by what it was before",
    "a broker with an empty disk joins the ISR by its previous broker epoch (KIP-903)",
    async () => {
      const cluster = await Three.started();
      cluster.append(1, "a");
      await cluster.settle();
      cluster.cut(1, 0); // What the leader proposes is on its way for long.
      cluster.depose(3);
      await cluster.run(1000);
      assertEquals(cluster.partition.isr, [1, 2]);
      cluster.kill(3);
      cluster.cut(3, 1);
      await cluster.start(3, new MemoryFiles());
      cluster.heal();
      cluster.cut(3, 1);
      await cluster.run(100);
      assertEquals(cluster.partition.isr, [1, 2]);
    },
  ],
  [
    "a follower has nothing for committed that it is about to cut",
    "a follower raises its high watermark before it truncates (KAFKA-14704)",
    async () => {
      const cluster = await Three.started();
      cluster.append(1, "a");
      await cluster.run(1000);
      cluster.isolate(1);
      cluster.append(1, "lost", "lost, too");
      cluster.depose(1);
      cluster.append(2, "b", "c", "d");
      await cluster.run(100);
      const { log } = cluster.of(1);
      const committed: string[] = [];
      const raise = log.raiseHighWatermark.bind(log);
      log.raiseHighWatermark = (offset) => {
        const isRaised = raise(offset);
        committed.push(...valuesIn(log.read(0, Infinity, log.highWatermark, true)));
        return isRaised;
      };
      cluster.heal();
      await cluster.run(1000);
      assertEquals(cluster.values(1), ["a", "b", "c", "d"]);
      assertEquals(committed.filter((value) => value.startsWith("lost")), []);
    },
  ],
  [
    "an answer that comes late cuts nothing that another leader has committed",
    "a follower applies a fetch response from an earlier leader epoch (KAFKA-18991)",
    async () => {
      const cluster = await Three.started();
      cluster.createTopic("other", [[2, 1, 3]]); // So that there is a session with the second one.
      cluster.append(1, "a");
      await cluster.run(1000);
      cluster.isolate(1);
      cluster.append(1, "lost");
      // The second one says where to cut, and that is on its way for long.
      const late = Promise.withResolvers<void>();
      let held = 0;
      cluster.holdAnswer = (from, to, answer) => {
        const isHeld = from === 2 && to === 1 && held === 0 && saysWhereToCut(answer);
        if (!isHeld) return null;
        held++;
        return late.promise;
      };
      cluster.heal();
      cluster.depose(1);
      await cluster.run(100);
      cluster.depose(2);
      cluster.append(3, "b", "c");
      await cluster.run(1000);
      assertEquals([held, cluster.values(1)], [1, ["a", "b", "c"]]);
      while (cluster.partition.leader !== 2) cluster.depose(cluster.partition.leader);
      await cluster.run(100);
      late.resolve();
      await cluster.run(1000);
      assertEquals(cluster.logger.lines.filter(({ level }) => level === "warn"), []);
    },
  ],
  [
    "a follower that is fenced stays out of the in-sync set, though it fetches",
    "fenced and shutting-down brokers can join the ISR (KIP-841)",
    async () => {
      const cluster = await Three.started();
      cluster.fence(3);
      cluster.append(1, "a");
      await cluster.run(1000, 100);
      assertEquals([cluster.values(3), cluster.partition.isr], [["a"], [1, 2]]);
    },
  ],
  [
    "a follower that stops in order holds up no write",
    "a leader waits for a follower that is not eligible for the ISR (KAFKA-15021)",
    async () => {
      const cluster = await Three.started();
      cluster.append(1, "a");
      await cluster.run(500, 100);
      cluster.controller.heartbeat(3, { wantShutDown: true });
      cluster.inform();
      cluster.isolate(3);
      const end = cluster.append(1, "b");
      await cluster.run(500, 100);
      assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE);
    },
  ],
  [
    "a follower does not lead before it has what the leader began with",
    "a follower joins the ISR before it reaches the leader's epoch start offset",
    async () => {
      const cluster = await Three.started({ "min.insync.replicas": "2" });
      cluster.isolate(3);
      cluster.fence(3);
      const end = cluster.append(1, "a");
      await cluster.settle();
      assertEquals(cluster.of(1).replicationResult(end), ErrorCode.NONE);
      // The second one does not know that it is committed, and the third one has nothing of it.
      cluster.kill(1);
      cluster.fence(1);
      assertEquals(cluster.of(2).log.highWatermark, 0);
      cluster.controller.heartbeat(3);
      cluster.inform();
      cluster.heal();
      cluster.cut(2, 3);
      await cluster.run(100);
      assertEquals(cluster.partition.isr, [2]);
    },
  ],
  [
    "what a follower has that went another way does not count",
    "a leader counts the fetch offset of a diverged follower (KAFKA-13141)",
    async () => {
      const cluster = await Three.started();
      cluster.append(1, "a");
      await cluster.run(1000);
      cluster.isolate(1);
      cluster.append(1, "lost");
      cluster.append(1, "lost, too");
      cluster.depose(1);
      cluster.append(2, "b");
      await cluster.run(100);
      cluster.heal();
      cluster.cut(2, 1);
      await cluster.run(100);
      assertEquals(cluster.partition.isr, [2, 3]);
    },
  ],
];

for (const [name, fault, run] of SCENARIOS) {
  Deno.test(`replication: ${name}`, run);
  Deno.test(`replication: it is seen when ${fault}`, async () => {
    const undo = REPLICATION_BUGS[fault]();
    try {
      await assertRejects(run);
    } finally {
      undo();
    }
  });
}
