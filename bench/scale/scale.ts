/** Three nodes with many partitions, on disk and with default timeouts: latency, idle CPU, failover and restarts. */
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { cpuSeconds, memoryUsage } from "../brokers/process_usage.ts";
import { takhin } from "../brokers/takhin.ts";
import { MIB } from "../parts/part.ts";
import { atMost, below, type Figure, median, Results, TAKHIN } from "../results.ts";
import { Nodes } from "./nodes.ts";
import { resumeMs, slowestWriteMs, withProbes } from "./probes.ts";
import { partitionsOf, REPLICATION_FACTOR, type TopicPartition, Workload } from "./workload.ts";

const BASELINE_PARTITIONS = 10;
const TOPIC_PARTITIONS_MAX = 1000;
/** A CreateTopics request may result in at most 10,000 records, including those for topics and configs. */
const REQUEST_PARTITIONS_MAX = 9000;

/** Enough for the JIT compiler to settle. A cold baseline would make the latency ratio look better than it is. */
const WARMUP_WRITES = 10_000;
const MEASURED_MS = 5000;

const SETTLE_MS = 15_000;
const IDLE_MS = 30_000;
/** How long the probes run before the kill, and how long followers get to learn the last high watermarks. */
const QUIET_MS = 2000;

const NONE = atMost(0);

class ScaleRun {
  private readonly small = partitionsOf("small", BASELINE_PARTITIONS);
  /** Created after all others, so that its probes wait for any work that goes through the topics in order. */
  private readonly last = partitionsOf("last", REPLICATION_FACTOR);
  private readonly bulk: TopicPartition[] = [];
  private probed = this.small.slice(0, REPLICATION_FACTOR);

  constructor(
    private readonly nodes: Nodes,
    private readonly workload: Workload,
    private readonly results: Results,
  ) {}

  async run(partitions: number): Promise<void> {
    const { nodes, workload, bulk } = this;
    await workload.createTopics(new Map([["small", BASELINE_PARTITIONS]]));
    const baselineMs = await this.writeLatencyMs(BASELINE_PARTITIONS);
    await this.phase("creation", () => this.create(partitions - BASELINE_PARTITIONS));
    this.probed = [...this.probed, ...this.last];
    await this.phase("produce to every partition", () => workload.produce(bulk));
    await this.measureIdle();
    const ratio = await this.writeLatencyMs(partitions) / baselineMs;
    const name = `acks=all write, relative to ${BASELINE_PARTITIONS} partitions`;
    this.record({ name, unit: "x", digits: 2, target: atMost(2) }, ratio);
    await this.recordFencings("idle and small writes");
    await this.killController();
    await this.phase("log start offsets advance", async () => {
      await workload.produce(bulk);
      await workload.deleteFirstRecords(bulk);
    });
    await this.phase("rolling restart", async () => {
      for (const id of nodes.ids) await this.restart(id, () => Promise.resolve());
    });
    const [replaced] = nodes.ids;
    await this.phase(
      "disk replacement",
      () => this.restart(replaced, () => nodes.replaceDisk(replaced)),
    );
    await sleep(QUIET_MS);
    const lost = await workload.countLost([...this.small, ...bulk, ...this.last]);
    this.record(
      { name: "acknowledged records", unit: "records", digits: 0 },
      workload.acknowledgedCount,
    );
    this.record(
      { name: "acknowledged records lost", unit: "records", digits: 0, target: NONE },
      lost,
    );
  }

  /** Also prints the figure, because a run takes minutes. */
  private record(figure: Figure, value: number): void {
    console.error(`${figure.name}: ${value.toFixed(figure.digits ?? 1)} ${figure.unit}`);
    this.results.record(figure, TAKHIN, value);
  }

  private async phase(name: string, work: () => Promise<void>): Promise<void> {
    const startMs = performance.now();
    const writes = await withProbes(this.workload, this.probed, work);
    this.record({ name: `${name}: duration`, unit: "s" }, (performance.now() - startMs) / 1000);
    const slowest = { name: `${name}: slowest concurrent write`, unit: "ms", digits: 0 };
    this.record(slowest, slowestWriteMs(writes));
    await this.recordFencings(name);
  }

  private async recordFencings(phase: string, killedId?: number): Promise<void> {
    const fencings = await this.nodes.newFencings();
    if (killedId !== undefined && !fencings.some(({ nodeId }) => nodeId === killedId)) {
      throw new ProgramError(
        `no node logged the fencing of killed node ${killedId}; update FENCED_MESSAGE in bench/scale/nodes.ts`,
      );
    }
    const healthy = fencings.filter(({ nodeId, isPortClosed }) =>
      nodeId !== killedId && !isPortClosed
    );
    for (const { line } of healthy) console.error(line);
    const figure = {
      name: `${phase}: healthy nodes fenced`,
      unit: "times",
      digits: 0,
      target: NONE,
    };
    this.record(figure, healthy.length);
  }

  private async create(partitions: number): Promise<void> {
    const { workload, bulk, last } = this;
    let request = new Map<string, number>();
    for (let left = partitions - last.length; left > 0; left -= TOPIC_PARTITIONS_MAX) {
      const topic = `bulk-${bulk.length / TOPIC_PARTITIONS_MAX}`;
      request.set(topic, Math.min(left, TOPIC_PARTITIONS_MAX));
      bulk.push(...partitionsOf(topic, request.get(topic)!));
      if (bulk.length % REQUEST_PARTITIONS_MAX !== 0 && left > TOPIC_PARTITIONS_MAX) continue;
      await workload.createTopics(request);
      request = new Map();
    }
    await workload.createTopics(new Map([["last", last.length]]));
    await workload.waitForLogs([...bulk, ...last]);
    await workload.waitForFullIsr();
  }

  /** The median latency of single records that are written one at a time. */
  private async writeLatencyMs(partitions: number): Promise<number> {
    const latencies: number[] = [];
    let writes = 0;
    const write = () => this.workload.produce([this.small[writes++ % this.small.length]]);
    while (writes < WARMUP_WRITES) await write();
    const cpuMs = this.startCpuMeter();
    for (const endMs = performance.now() + MEASURED_MS; performance.now() < endMs;) {
      const startMs = performance.now();
      await write();
      latencies.push(performance.now() - startMs);
    }
    const latencyMs = median(latencies);
    const name = `acks=all write with ${partitions} partitions`;
    this.record({ name: `${name}: median`, unit: "ms", digits: 2 }, latencyMs);
    this.record(
      { name: `${name}: CPU of the busiest node`, unit: "ms", digits: 2 },
      cpuMs() / latencies.length,
    );
    return latencyMs;
  }

  /** Returns a function for the CPU time that the busiest running node has used since this call, in milliseconds. */
  private startCpuMeter(): () => number {
    const before = Array.from(
      this.nodes.running.values(),
      ({ pid }) => ({ pid, seconds: cpuSeconds(pid) }),
    );
    return () => Math.max(...before.map(({ pid, seconds }) => cpuSeconds(pid) - seconds)) * 1000;
  }

  private async measureIdle(): Promise<void> {
    await sleep(SETTLE_MS);
    const cpuMs = this.startCpuMeter();
    await sleep(IDLE_MS);
    const cpu = {
      name: "idle CPU of the busiest node",
      unit: "% of a core",
      target: below(3, "under 3"),
    };
    this.record(cpu, cpuMs() / IDLE_MS * 100);
    const bytes = Math.max(
      ...this.nodes.running.values().map(({ pid }) => memoryUsage(pid).residentBytes),
    );
    this.record({ name: "idle memory of the largest node", unit: "MiB", digits: 0 }, bytes / MIB);
  }

  private async killController(): Promise<void> {
    const { nodes, workload } = this;
    const id = await workload.activeController();
    let killedMs = 0;
    let cpuMs = () => 0;
    const writes = await withProbes(workload, this.probed, async () => {
      await sleep(QUIET_MS);
      killedMs = performance.now();
      await nodes.stop(id, "kill");
      cpuMs = this.startCpuMeter();
    });
    const name = "kill -9 of the active controller";
    const figure = {
      name: `${name}: writes resume after`,
      unit: "ms",
      digits: 0,
      target: atMost(2000),
    };
    this.record(figure, resumeMs(writes, killedMs));
    this.record({ name: `${name}: CPU of the busiest survivor`, unit: "ms", digits: 0 }, cpuMs());
    await sleep(QUIET_MS);
    await this.recordFencings(name, id);
    await this.phase("restart after kill -9", async () => {
      await nodes.start(id);
      await workload.waitForFullIsr();
    });
  }

  private async restart(id: number, whileStopped: () => Promise<void>): Promise<void> {
    await this.nodes.stop(id, "stop");
    await whileStopped();
    await this.nodes.start(id);
    await this.workload.waitForFullIsr();
  }
}

export async function scaleResults(directory: string, partitions: number): Promise<Results> {
  const results = new Results(
    "Three nodes with many partitions",
    `One run of three nodes on this machine with ${partitions} partitions, replication factor 3, ` +
      "min.insync.replicas=2 and default timeouts, on disk. During each phase, up to six producers each write " +
      "a record with acks=all every 50 ms. The disk is replaced after the log start offsets have advanced. " +
      "A record counts as lost if any replica lacks it at its acknowledged offset at the end.",
  );
  await using nodes = await Nodes.plan(takhin(TAKHIN, PROJECT), directory);
  await nodes.startAll();
  using workload = new Workload(nodes);
  await new ScaleRun(nodes, workload, results).run(partitions);
  return results;
}
