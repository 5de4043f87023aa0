/** No fsync may block the event loop of a node that is serving or voting (ADR 2). */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { textBatch } from "../../../storage/testing/batches.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const DIRECTORIES = ["/a", "/b"];
const RETENTION_MS = 20_000;

/** Every batch rolls a segment and is fsynced, and the periodic work runs often. */
const CONFIG = {
  "metadata.log.dir": "/metadata",
  "log.dirs": DIRECTORIES.join(),
  "log.roll.ms": "1",
  "log.flush.interval.messages": "1",
  "log.retention.ms": `${RETENTION_MS}`,
  "log.retention.check.interval.ms": "500",
  "log.initial.task.delay.ms": "0",
  "log.segment.delete.delay.ms": "100",
  "log.flush.offset.checkpoint.interval.ms": "500",
  "log.flush.start.offset.checkpoint.interval.ms": "500",
  "replica.high.watermark.checkpoint.interval.ms": "500",
};

/**
 * Code that may block: directories and the metadata log are opened before the node listens, and
 * recovery jobs run in a worker if the disk is real.
 */
const ALLOWED = /\b(openDirectories|openRaftLog|RecoveryInProcess)\b|recovery_in_process\.ts/;

function stackTrace(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = Infinity;
  const { stack } = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return stack!;
}

class Scenario {
  /** The stack traces of blocking fsyncs, by path. */
  readonly blocking = new Map<string, string>();

  constructor(private readonly cluster: ScriptedCluster) {
    for (const id of [1, 2, 3]) this.watch(id);
  }

  private watch(id: number): void {
    this.cluster.node(id).disk.onBlockingSync = (path) => {
      const stack = stackTrace();
      if (!ALLOWED.test(stack)) this.blocking.set(path, stack);
    };
  }

  async start(id: number): Promise<void> {
    this.watch(id);
    await this.cluster.node(id).start();
    await this.awaitFullIsr();
  }

  awaitFullIsr(): Promise<void> {
    return this.cluster.until("the ISR is full", async () => {
      const views = await Promise.all([1, 2, 3].map((id) => this.cluster.partition(id, "t")));
      return views.every((view) => view?.isrNodes.length === 3);
    });
  }

  async leader(nodeId: number): Promise<number> {
    return (await this.cluster.partition(nodeId, "t"))!.leaderId;
  }

  async produce(id: number, batches = 3, expected = "NONE"): Promise<void> {
    const { sim } = this.cluster;
    const timeoutMs = expected === "NONE" ? 5000 : 1;
    using client = await this.cluster.connect(id);
    for (let i = 0; i < batches; i++) {
      const records = textBatch(["value"], { timestamp: sim.clock.now() });
      const topicData = [{ name: "t", partitionData: [{ index: 0, records }] }];
      const { responses } = await client.request(Produce, 9, { acks: -1, timeoutMs, topicData });
      assertEquals(errorName(responses[0].partitionResponses[0].errorCode), expected);
      await sim.sleep(5);
    }
  }

  /** The paths of the partition's segment files on a node. */
  segments(id: number): string[] {
    return this.cluster.node(id).disk.paths.filter((path) => /\/t-0\/\d+\.log$/.test(path));
  }

  /** Moves the leader's log to its other directory while it is written. */
  async move(id: number): Promise<void> {
    const path = DIRECTORIES.find((each) => !this.segments(id)[0].startsWith(each))!;
    using client = await this.cluster.connect(id);
    const dirs = [{ path, topics: [{ name: "t", partitions: [0] }] }];
    await client.request(AlterReplicaLogDirs, 2, { dirs });
    await this.cluster.until("the log has moved", async () => {
      await this.produce(id, 1);
      return this.segments(id)[0].startsWith(path);
    });
  }

  /** Node 1 appends records that no follower gets, and loses the leadership. */
  async diverge(): Promise<void> {
    const { cluster } = this;
    cluster.isolateFromPeers(1);
    await this.produce(1, 3, "REQUEST_TIMED_OUT");
    await cluster.until("another node leads", async () => await this.leader(2) > 1);
    const leader = await this.leader(2);
    await cluster.until(
      "the new leader has applied the change",
      async () => await this.leader(leader) === leader,
    );
    await this.produce(leader, 1);
    cluster.network.heal();
    await this.awaitFullIsr();
    assertEquals(this.segments(1).length, this.segments(leader).length, "node 1 has truncated");
  }
}

Deno.test("no fsync blocks the event loop during a topic's whole life cycle", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const scenario = new Scenario(cluster);
    await cluster.createTopic("t", [1, 2, 3]);
    await scenario.produce(1);
    await scenario.move(1);
    await scenario.diverge();

    await cluster.node(1).stop();
    await scenario.start(1);
    cluster.node(1).crash("killed");
    await scenario.start(1);

    await cluster.sim.sleep(RETENTION_MS);
    await cluster.until("retention has run", () => scenario.segments(2).length === 1);
    cluster.node(1).crash("killed");
    cluster.node(1).wipe();
    await scenario.start(1);

    using admin = await cluster.connect(2);
    await admin.request(DeleteTopics, 5, { topicNames: ["t"], timeoutMs: 10_000 });
    await cluster.until(
      "the topic is deleted",
      () => [1, 2, 3].every((id) => scenario.segments(id).length === 0),
    );
    await cluster.createTopic("t", [1, 2, 3]);
    await scenario.produce(1);
    assertEquals([...scenario.blocking].map((entry) => entry.join("\n")), []);
  }));
