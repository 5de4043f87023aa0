/** A source and a mirror on virtual time, with one topic whose source log the test writes directly. */
import { loadMirrorRules } from "../../../../broker/configs/mirror_configs.ts";
import { topicResource, writeConfigs } from "../../../../client/admin/configs.ts";
import { ClusterClient } from "../../../../client/cluster.ts";
import { changeMirrorTopics, writeMirrorSettings } from "../../../../client/mirror/state.ts";
import type { Partition } from "../../../../cluster/replicas/partition.ts";
import type { MirrorAction, MirrorTopic } from "../../../../config/mirror/model.ts";
import { MemoryStore } from "../../../../lib/object_store/testing/memory_store.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { MirrorPartitionReport } from "../../../../protocol/mirror_report.ts";
import { BatchView } from "../../../../protocol/records/batch.ts";
import { loadMirror } from "../../../../server/mirror_host.ts";
import "../../../../server/node_tiering.ts";
import type { PartitionLog } from "../../../../storage/log/log.ts";
import { forbidFalseAlarms } from "../../../sim/checks/false_alarms.ts";
import { internalsOf, readBatches } from "../../../sim/core/internals.ts";
import { CLIENT_PORT, Machine, STANDALONE_CONFIG } from "../../../sim/core/machine.ts";
import { Network } from "../../../sim/core/network.ts";
import { SimulatedProcess } from "../../../sim/core/simulated_process.ts";
import { runUntilDone, Simulation } from "../../../sim/core/simulation.ts";
import type { Configs } from "../../../support/test_broker.ts";
import { addTopic } from "../../../support/topics.ts";
import { WireClient } from "../../../support/wire_client.ts";

export const TOPIC = "t";

const SOURCE_ID = 11;
const CLIENT_ADDRESS = 101;
const WAIT_MS_MAX = 40_000;
const POLL_MS = 20;
const SINGLE_NODE = { ...STANDALONE_CONFIG, "controller.listener.names": "CONTROLLER" };

interface CopyOptions {
  readonly nodes?: number;
  readonly mirror?: Configs;
  readonly source?: Configs;
  readonly topic?: Configs;
  readonly seed?: number;
}

export function replicaOn({ broker }: Machine): Partition | undefined {
  return broker === null ? undefined : internalsOf(broker).replicas.find(TOPIC, 0);
}

/** The CRC covers everything except the base offset and the leader epoch. */
export function contentOf(log: PartitionLog): string[] {
  return Array.from(readBatches(log), ([offset, bytes]) => `${offset}:${new BatchView(bytes).crc}`);
}

export class CopyFixture {
  readonly network: Network;
  readonly source: Machine;
  readonly nodes: readonly Machine[];

  constructor(readonly sim: Simulation, { nodes = 1, mirror, source }: CopyOptions) {
    const network = this.network = new Network(sim);
    this.source = new Machine(sim, network, SOURCE_ID, [SOURCE_ID], undefined, {
      config: { ...SINGLE_NODE, "log.initial.task.delay.ms": "3600000", ...source },
    });
    const ids = Array.from({ length: nodes }, (_, i) => i + 1);
    const config = { ...nodes === 1 && SINGLE_NODE, ...mirror };
    const store = new MemoryStore(sim.clock, new SeededRandom(1));
    this.nodes = ids.map((id) => new Machine(sim, network, id, ids, undefined, { config }));
    for (const node of this.nodes) {
      forbidFalseAlarms(sim, node);
      node.store = { connect: (observe) => store.connect(observe) };
    }
  }

  get leader(): Machine {
    return this.nodes.find((node) => replicaOn(node)?.isLeader) ?? this.nodes[0];
  }

  get log(): PartitionLog {
    return replicaOn(this.leader)!.log;
  }

  get sourceLog(): PartitionLog {
    return replicaOn(this.source)!.log;
  }

  get topic(): MirrorTopic {
    return replicaOn(this.leader)!.mirror!;
  }

  get report(): MirrorPartitionReport | undefined {
    return this.leader.broker?.["mirror"].report().topics[0]?.partitions[0];
  }

  private get dial(): ReturnType<Network["connect"]> {
    return this.network.connect({
      machine: CLIENT_ADDRESS,
      process: new SimulatedProcess(this.sim.clock),
    });
  }

  client({ id } = this.leader): ClusterClient {
    const bootstrapServers = `10.0.0.${id}:${CLIENT_PORT}`;
    return new ClusterClient({ bootstrapServers, clock: this.sim.clock, connect: this.dial });
  }

  async wire(): Promise<WireClient> {
    return WireClient.over(
      await this.dial({ hostname: `10.0.0.${this.leader.id}`, port: CLIENT_PORT }),
    );
  }

  /** Appends batches to the source. A number leaves a gap of that many offsets. */
  async write(...batches: readonly (Uint8Array | number)[]): Promise<void> {
    const { log, leaderEpoch } = replicaOn(this.source)!;
    batches.forEach((bytes, i) => {
      if (typeof bytes === "number") return;
      const gap = batches[i - 1];
      const baseOffset = log.logEndOffset + (typeof gap === "number" ? gap : 0);
      Object.assign(new BatchView(bytes), { baseOffset, leaderEpoch });
      log.appendAssigned(bytes);
    });
    await this.until(() => log.highWatermark === log.logEndOffset);
  }

  trimSource(offset: number): void {
    replicaOn(this.source)!.deleteRecords(offset);
  }

  /** Removes the source's tail without changing its leader epoch. */
  truncateSource(offset: number): Promise<void> {
    return replicaOn(this.source)!.runTruncation(() => this.sourceLog.truncateTo(offset));
  }

  async startMirror(throttleBytesPerSecond: number | null = null): Promise<void> {
    await writeMirrorSettings(this.client(), {
      source: `10.0.0.${SOURCE_ID}:${CLIENT_PORT}`,
      sourceClusterId: this.source.broker!.clusterId,
      include: null,
      exclude: null,
      copiesAcls: false,
      throttleBytesPerSecond,
    }, null);
    await this.until(() => this.report !== undefined);
  }

  async mirrorBatches(...batches: readonly (Uint8Array | number)[]): Promise<void> {
    await this.write(...batches);
    if (replicaOn(this.leader) === undefined) await this.startMirror();
    await this.caughtUp();
  }

  caughtUp(): Promise<void> {
    return this.until(() =>
      this.report?.isCompared === true &&
      this.nodes.filter(({ isUp }) => isUp).every((node) =>
        replicaOn(node)?.log.highWatermark === this.sourceLog.logEndOffset &&
        replicaOn(node)!.log.logStartOffset >= this.sourceLog.logStartOffset
      )
    );
  }

  assertIdentical(): void {
    for (const node of this.nodes.filter(({ isUp }) => isUp)) {
      assertEquals(contentOf(replicaOn(node)!.log), contentOf(this.sourceLog));
      assertEquals(replicaOn(node)!.log.logStartOffset, this.sourceLog.logStartOffset);
    }
    assertEquals([this.topic.state, this.topic.unverified], ["mirroring", null]);
  }

  /** Kills all of the mirror's nodes, and starts them after `work`. */
  async whileDown(work?: () => unknown): Promise<void> {
    for (const node of this.nodes) node.crash("killed");
    await work?.();
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Closes the source's connections, and reconnects it after `work`. */
  async whileDisconnected(work: () => Promise<void>): Promise<void> {
    for (let i = 0; i < 100; i++) this.network.breakOne();
    for (const { id } of this.nodes) this.network.block(id, SOURCE_ID);
    await this.sim.sleep(POLL_MS);
    await work();
    this.network.heal();
  }

  configure(node: Machine, configs: Configs): Promise<void> {
    return writeConfigs(this.client(node), topicResource(TOPIC), Object.entries(configs));
  }

  async change(action: MirrorAction): Promise<void> {
    const { topic: before } = this;
    const [{ error }] = await changeMirrorTopics(this.client(), [{
      topic: TOPIC,
      revision: before.revision,
      action,
    }]);
    assertEquals(error, null);
    await this.until(() => this.topic !== before && this.report !== undefined);
  }

  async forcePromotion(): Promise<void> {
    await this.change({ kind: "seal", isForced: true });
    await this.change({ kind: "promote", endOffsets: [this.log.logEndOffset] });
  }

  async failure(): Promise<string> {
    await this.until(() => this.topic.state === "failed");
    return this.topic.reason!;
  }

  async until(isMet: () => unknown): Promise<void> {
    for (let waitedMs = 0; !isMet(); waitedMs += POLL_MS) {
      if (waitedMs > WAIT_MS_MAX) {
        const state = JSON.stringify([this.report, replicaOn(this.leader)?.mirror]);
        throw new Error(`timed out waiting for ${isMet}: ${state}`);
      }
      await this.sim.sleep(POLL_MS);
    }
  }
}

export function copyTest(
  name: string,
  options: CopyOptions,
  script: (pair: CopyFixture) => Promise<void>,
): void {
  Deno.test(`mirror records: ${name}`, async () => {
    await Promise.all([loadMirror(), loadMirrorRules()]);
    const sim = new Simulation(options.seed ?? 1, new Map());
    const pair = new CopyFixture(sim, options);
    const machines = [pair.source, ...pair.nodes];
    const run = async (): Promise<void> => {
      await Promise.all(machines.map((machine) => machine.start()));
      await addTopic(pair.client(pair.source), TOPIC, { configs: options.topic });
      await script(pair);
    };
    try {
      await runUntilDone(sim, run());
    } catch (error) {
      throw new Error(`${error}\n${sim.eventLog}`, { cause: error });
    } finally {
      for (const machine of machines) machine.crash("killed");
    }
  });
}
