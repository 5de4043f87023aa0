/** Whole nodes on virtual time that share an in-memory object store, for the tests of tiered storage. */
import type { TieringContext } from "../../../cluster/tiering/context.ts";
import type { Tiering } from "../../../cluster/tiering/tiering.ts";
import { MemoryStore } from "../../../lib/object_store/testing/memory_store.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { internalsOf } from "../../sim/core/internals.ts";
import { CONTROLLER_PORT, NODE_IDS } from "../../sim/core/machine.ts";
import { runUntilDone } from "../../sim/core/simulation.ts";
import { IS_EMULATOR_SELECTED } from "../../support/emulators/selected_store.ts";
import { StoreReplay } from "../../support/emulators/store_replay.ts";
import { type Configs, TieredTopic } from "./tiered_topic.ts";

/** `remote.log.manager.task.interval.ms` */
export const TASK_INTERVAL_MS = 100;

const CONFIG: Configs = {
  "remote.log.storage.system.enable": "true",
  // If a node ever ignored the injected store, this URL would fail without any network access.
  "takhin.remote.url": "file:///dev/null/unused",
  "remote.log.manager.task.interval.ms": `${TASK_INTERVAL_MS}`,
  "remote.log.manager.task.retry.backoff.ms": "50",
  "remote.log.manager.task.retry.backoff.max.ms": "200",
  "min.insync.replicas": "1",
};

const SINGLE_NODE: Configs = {
  "controller.quorum.voters": `1@10.0.0.1:${CONTROLLER_PORT}`,
  "default.replication.factor": "1",
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
};

export interface ClusterOptions {
  /** The number of nodes (default: 1). */
  readonly nodes?: 1 | 3;
  readonly config?: Configs;
  readonly seed?: number;
  /** In virtual milliseconds. */
  readonly timeoutMs?: number;
  /** Called before the nodes start. */
  readonly prepare?: (store: MemoryStore) => void;
}

export class TieredCluster extends ScriptedCluster {
  private readonly replays: StoreReplay[] = [];
  store: MemoryStore = this.newStore();
  private readonly clones: TieredCluster[] = [];

  /** Registers a test that runs `script` against a new cluster. TIERING_SEED varies the timing. */
  static test(
    name: string,
    { nodes = 1, config, prepare, seed = 1, timeoutMs }: ClusterOptions,
    script: (cluster: TieredCluster) => Promise<void>,
  ): void {
    Deno.test(`tiered storage: ${name}`, async () => {
      const all = { ...CONFIG, ...(nodes === 1 ? SINGLE_NODE : {}), ...config };
      const cluster = new TieredCluster(all, Number(Deno.env.get("TIERING_SEED") ?? seed));
      const { sim, machines, store } = cluster;
      for (const machine of machines) Object.assign(machine, { store, hasClockSkew: false });
      prepare?.(store);
      try {
        const started = cluster.start(...NODE_IDS.slice(0, nodes));
        await runUntilDone(sim, started.then(() => script(cluster)), timeoutMs);
      } catch (error) {
        throw new Error(`${error}\n${sim.eventLog}`, { cause: error });
      } finally {
        for (const each of [cluster, ...cluster.clones]) each.kill();
      }
      for (const { replays } of [cluster, ...cluster.clones]) {
        for (const replay of replays) await replay.run();
      }
    });
  }

  kill(): void {
    for (const machine of this.machines) machine.crash("killed");
  }

  /** Copies the disks at one instant, like snapshots of their volumes. */
  copyDisks(): MemoryFiles[] {
    return this.machines.map(({ disk }) => disk.copy());
  }

  /** The nodes must be stopped. */
  replaceDisks(disks: readonly MemoryFiles[]): void {
    for (const [i, disk] of disks.entries()) this.machines[i].disk = disk.copy();
  }

  /** Returns a stopped cluster with the same config and store, on a separate network. */
  clone(disks: readonly MemoryFiles[]): TieredCluster {
    const { sim, store, clones } = this;
    const clone = new TieredCluster(this.node(1).config, sim.between(1e6, 1e7), sim);
    for (const machine of clone.machines) Object.assign(machine, { store, hasClockSkew: false });
    clone.store = store;
    clone.replaceDisks(disks);
    clones.push(clone);
    return clone;
  }

  async deleteTopic(name: string): Promise<void> {
    const { responses } = await this.request(DeleteTopics, 5, {
      topicNames: [name],
      timeoutMs: 5000,
    });
    assertEquals(errorName(responses[0].errorCode), "NONE");
    await this.until(`${name} is deleted`, () => NODE_IDS.every((id) => !this.replicaOn(id, name)));
  }

  newStore(): MemoryStore {
    const store = new MemoryStore(this.sim.clock, new SeededRandom(this.sim.seed));
    if (IS_EMULATOR_SELECTED) this.replays.push(new StoreReplay(store));
    return store;
  }

  /** Creates a tiered topic with one partition. By default, only its active segment stays local. */
  topic(name: string, configs: Configs = {}, replicas = this.running): Promise<TieredTopic> {
    return TieredTopic.create(this, name, configs, replicas);
  }

  /** Restarts a node without its replica of the topic, and without a record of how long that was. */
  async wipeReplica(id: number, { name }: TieredTopic): Promise<void> {
    await this.stop(id);
    const { disk } = this.node(id);
    disk.remove(`/data/${name}-0`);
    for (const suffix of ["", ".copy"]) disk.remove(`/data/replication-offset-checkpoint${suffix}`);
    await this.start(id);
  }

  tiering(id = 1): TieringContext {
    return (internalsOf(this.node(id).broker!).replicas.tiering as Tiering).context;
  }

  /** The failing operations of a node, each as "operation: cause". */
  problems(id = 1): string[] {
    const { problems } = this.tiering(id).stats;
    return Array.from(problems.values(), ({ operation, message }) => `${operation}: ${message}`);
  }

  untilProblem(pattern: RegExp, id = 1): Promise<void> {
    const isReported = () => this.problems(id).some((each) => pattern.test(each));
    return this.until(`node ${id} reports ${pattern}`, isReported);
  }

  untilNoProblems(id = 1): Promise<void> {
    return this.until(`node ${id} reports no problem`, () => this.problems(id).length === 0);
  }

  /** Lets background work run, before a test asserts that it has not done something. */
  runTasks(intervals = 5): Promise<void> {
    return this.sim.sleep(intervals * TASK_INTERVAL_MS);
  }
}
