/**
 * A random history of three nodes that replicate a partition: processes are killed, links cut, metadata comes late,
 * disks are lost. Nothing that was acknowledged may be lost, doubled or out of order.
 */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { valuesIn } from "../../../storage/testing/test_log.ts";
import { ReplicaChecker } from "./replica_checker.ts";
import { ReplicaCluster } from "../../support/replication/replica_cluster.ts";
import { ReplicaProducer } from "./replica_producer.ts";

const STEPS = 30;
const NODES = [1, 2, 3];
const CONTROLLER = 0;

/** One in this many histories starts with an ISR shrink that the controller never receives. */
const LOST_SHRINK_PERIOD = 4;

export class ReplicaHistory {
  private readonly random: SeededRandom;
  private readonly cluster: ReplicaCluster;
  private readonly checker: ReplicaChecker;
  private readonly producers: ReplicaProducer[];

  constructor(private readonly seed: number) {
    this.random = new SeededRandom(seed);
    this.cluster = new ReplicaCluster({ nodes: NODES });
    this.cluster.latencyMs = () => {
      const slow = this.random.fraction() < 0.02;
      return Math.floor(this.random.fraction() * (slow ? 500 : 4));
    };
    this.checker = new ReplicaChecker(this.cluster, "t");
    this.producers = [1, 2].map((id) => new ReplicaProducer(this.cluster, "t", id));
  }

  private pick<T>(from: readonly T[]): T {
    return from[Math.floor(this.random.fraction() * from.length)];
  }

  private get down(): number[] {
    return NODES.filter((id) => !this.cluster.nodes.has(id));
  }

  private async happen(): Promise<void> {
    const { cluster, random } = this;
    const what = random.fraction();
    const id = this.pick(NODES);
    const leader = cluster.controller.partition("t").leader;
    if (what < 0.1) this.kill(leader);
    else if (what < 0.2) this.kill(id);
    else if (what < 0.5) await this.restart();
    else if (what < 0.6) cluster.isolate(random.fraction() < 0.5 ? id : leader);
    else if (what < 0.65) cluster.cut(id, this.pick(NODES));
    else if (what < 0.75) cluster.uninformed.add(id);
    else if (what < 0.85) this.elect(id);
    else {
      cluster.heal();
      cluster.uninformed.clear();
      cluster.inform();
    }
  }

  private kill(id: number): void {
    if (!this.cluster.nodes.has(id)) return;
    this.cluster.kill(id);
    if (this.random.fraction() < 0.8) this.cluster.fence(id);
  }

  private async restart(): Promise<void> {
    const { down, cluster } = this;
    if (down.length === 0) return;
    const id = this.pick(down);
    const { isr, elr } = cluster.controller.partition("t");
    // Somebody else must have what is committed.
    const others = [...isr, ...elr].filter((other) => other !== id && cluster.nodes.has(other));
    const luck = others.length > 0 ? this.random.fraction() : 1;
    const files = luck < 0.15
      ? new MemoryFiles()
      : luck < 0.4
      ? cluster.diskOf(id).afterPowerLoss(this.random)
      : undefined;
    await cluster.start(id, files);
  }

  /** Another node leads, whatever the present leader knows of it. */
  private elect(id: number): void {
    const { cluster } = this;
    if (!cluster.nodes.has(id)) return;
    cluster.fence(id);
    cluster.controller.heartbeat(id);
    cluster.inform();
  }

  /**
   * The leader loses its links to the controller and to its successor, proposes to remove the successor from the
   * ISR, and is then replaced by it. Random events rarely coincide like this while the ISR is complete.
   */
  private async loseShrink(): Promise<void> {
    const { cluster } = this;
    const [leader, successor] = NODES;
    cluster.cut(leader, CONTROLLER);
    cluster.cut(leader, successor);
    cluster.cut(successor, leader);
    await this.pass(2500);
    cluster.fence(leader);
    await this.pass(50);
    cluster.heal();
    this.elect(leader);
  }

  private async pass(ms: number): Promise<void> {
    for (let at = 0; at < ms; at += 5) {
      for (const producer of this.producers) {
        if (this.random.fraction() < 0.5) producer.produce();
        producer.advance();
      }
      await this.cluster.run(5, 5);
      this.checker.check();
    }
  }

  /** Returns how many records were acknowledged. */
  async run(): Promise<number> {
    await this.cluster.startAll();
    this.cluster.createTopic("t", [NODES], { "min.insync.replicas": "2" });
    await this.pass(50);
    if (this.seed % LOST_SHRINK_PERIOD === 0) await this.loseShrink();
    for (let step = 0; step < STEPS; step++) {
      await this.happen();
      const { random } = this;
      await this.pass(random.fraction() * (random.fraction() < 0.1 ? 2500 : 60));
    }
    await this.end();
    return this.producers.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  }

  private async end(): Promise<void> {
    const { cluster, producers } = this;
    cluster.heal();
    cluster.uninformed.clear();
    cluster.inform();
    cluster.latencyMs = () => 0;
    for (const id of this.down) await cluster.start(id);
    for (let waited = 0; !producers.every(({ isIdle }) => isIdle); waited += 50) {
      assert(waited < 60_000, "nothing can be written any more");
      for (const producer of producers) producer.advance();
      await cluster.run(50, 50);
    }
    await cluster.run(5000, 100);
    this.checker.checkEnd();
    const [first, ...others] = [...cluster.nodes.values()].map((node) => {
      const { log } = node.partition("t")!;
      return valuesIn(log.read(log.logStartOffset, Infinity, log.logEndOffset, true));
    });
    for (const other of others) assertEquals(other, first);
    for (const [i, { acknowledged }] of producers.entries()) {
      assertEquals(first.filter((value) => value.startsWith(`${i + 1}:`)), acknowledged);
    }
    for (const node of cluster.nodes.values()) node.kill();
  }
}
