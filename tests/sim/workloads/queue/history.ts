/** One history of `takhin/queue` with a long fault. Its jobs make progress, or its workers report why not. */
import { type Problem, Queue, type Worker } from "../../../../sdk/queue/mod.ts";
import type { PreparedCluster } from "../../clusters/prepared_cluster.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { CLIENT_PORT, NODE_IDS } from "../../core/machine.ts";
import { type EventCounts, Simulation } from "../../core/simulation.ts";
import { BOOTSTRAP_SERVERS, ClientProcess } from "../client/client_process.ts";
import { RequestFaults } from "../client/request_faults.ts";
import { DELIVERY_LIMIT, JOB_KINDS, Jobs, type ModelJob, mustFail } from "./jobs.ts";
import { runQueueHistory, WORKER_MACHINE } from "./run.ts";

/** The cause that a problem must give for each fault. Null means that any problem is a false alarm. */
const CAUSES = {
  "leader changes": null,
  "all network faults": /UNAVAILABLE .*10\.0\.0\.\d/,
  "hung handler": /HANDLER_STUCK/,
  "unreachable leader": /UNAVAILABLE .*10\.0\.0\.\d/,
  "no fault": null,
  "dropped connections": /UNAVAILABLE/,
  "refused leader": /UNAVAILABLE .*10\.0\.0\.\d/,
} as const;

type Fault = keyof typeof CAUSES;
export const QUEUE_FAULTS = Object.keys(CAUSES) as Fault[];

/** Waiting for a report causes most of the cost, so the first three seeds cover these in one history. */
export const NETWORK_FAULTS = [
  "dropped connections",
  "refused leader",
  "unreachable leader",
] as const;

const TOPIC = "jobs";

/** More than the slow and hung jobs, so that no job waits for a slot. */
const CONCURRENCY = 20;

/** A minute, plus the delay of a probe, and the intervals of heartbeats and of the progress check. */
const REPORT_MS_MAX = 75_000;
const RECOVERY_MS_MAX = 150_000;
const POLL_MS = 1_000;

class History {
  private readonly sim: Simulation;
  private readonly jobs: Jobs;
  private readonly requestFaults: RequestFaults;
  /** The workers share a process, because crash isolation is global. `queue_model_test.ts` kills real ones. */
  private readonly host: ClientProcess;
  private readonly producer = new Queue<number>(TOPIC, { bootstrapServers: BOOTSTRAP_SERVERS });
  private readonly workers: Worker[] = [];
  private hasWarned = false;

  constructor(private readonly cluster: SimulatedCluster, private readonly fault: Fault) {
    const sim = this.sim = cluster.sim;
    this.jobs = new Jobs(sim, fault === "leader changes" ? sim.between(5, 8) * 1000 : 1000);
    this.requestFaults = new RequestFaults(sim);
    this.host = new ClientProcess(
      cluster.network,
      "workers",
      WORKER_MACHINE,
      (socket) => this.requestFaults.wrap("workers", socket, (ms) => sim.sleep(ms)),
    );
  }

  private get hasOutage(): boolean {
    return this.fault !== "no fault" && this.fault !== "hung handler";
  }

  async run(): Promise<void> {
    const { cluster, sim, jobs, producer, fault } = this;
    await cluster.untilHealthy();
    const { backoffMs } = jobs;
    await producer.setup({
      partitions: sim.between(1, 3),
      deliveryLimit: DELIVERY_LIMIT,
      backoffMs,
    });
    await this.add("failing", 0);
    for (let i = 0; i < 12; i++) {
      await this.add(sim.pick(JOB_KINDS), sim.chance(30) ? sim.between(1000, 20_000) : 0);
    }
    // As with a wrong advertised address, the workers may never have reached the broker.
    const startsLate = fault.endsWith("leader") && sim.chance(30);
    if (!startsLate) {
      this.startWorkers();
      await this.until("the first job starts", () => jobs.all[0].starts > 0);
      await sim.sleep(sim.between(1000, 4000));
    }
    const outage = { startMs: sim.nowMs, endMs: Infinity };
    if (this.hasOutage) jobs.outages.push(outage);
    // Every node leads some partition of the queue or of its delayed jobs.
    const nodes = sim.shuffled(NODE_IDS);
    const faults = fault === "all network faults" ? NETWORK_FAULTS : [fault];
    for (const [i, each] of faults.entries()) await this.startFault(each, nodes[i]);
    if (startsLate) this.startWorkers();
    await this.probe();
    sim.log("the fault ends");
    outage.endMs = sim.nowMs;
    this.requestFaults.refusedHost = null;
    cluster.network.heal();
    jobs.unhang.resolve();
    await this.checkOutcomes();
    await this.host.enter(() => Promise.all(this.workers.map((worker) => worker.stop())));
    await producer.close();
  }

  private async add(kind: ModelJob["kind"], delayMs: number): Promise<ModelJob> {
    const job = this.jobs.create(kind, delayMs);
    const { partition } = await this.producer.add(job.id, { key: `${job.id}`, delayMs });
    if (delayMs === 0) job.partition = partition;
    return job;
  }

  private startWorkers(): void {
    const { sim, fault, jobs } = this;
    const report = (message: string) => {
      sim.log(`a worker reports: ${message}`);
      const isAlarm = message.includes("no progress");
      this.hasWarned ||= isAlarm;
      const hung = jobs.all.find(({ kind }) => kind === "hung");
      if (hung && message.startsWith(`A handler of ${TOPIC}-${hung.partition} `)) return;
      if (!this.hasOutage || (isAlarm && CAUSES[fault] === null)) {
        sim.fail(`false alarm: ${message}`);
      }
    };
    const logger = { info: (message: string) => sim.log(message), warn: report };
    const onError = ({ message }: Error) => {
      if (message !== "injected") report(message);
    };
    this.host.enter(() => {
      const queue = new Queue<number>(TOPIC, { bootstrapServers: BOOTSTRAP_SERVERS, logger });
      for (let count = sim.between(1, 2); count > 0; count--) {
        this.workers.push(
          queue.work((job) => jobs.handle(job), { concurrency: CONCURRENCY, onError }),
        );
      }
    });
  }

  private async startFault(fault: Fault, node: number): Promise<void> {
    const { sim, cluster, requestFaults } = this;
    sim.count(fault);
    sim.log(`the fault starts: ${fault}, node ${node}`);
    if (fault === "dropped connections") requestFaults.dropConnections();
    if (fault === "refused leader") requestFaults.refusedHost = `10.0.0.${node}`;
    if (fault === "unreachable leader") cluster.network.block(WORKER_MACHINE, node, CLIENT_PORT);
    if (fault !== "leader changes") return;
    for (const machine of sim.shuffled(cluster.machines)) {
      if (sim.chance(50)) machine.crash("killed");
      else await machine.stop();
      await sim.sleep(sim.between(1, 500));
      await cluster.heal();
    }
  }

  private get problems(): Problem[] {
    return this.workers.flatMap((worker) => worker.status().problems);
  }

  /** Adds jobs during the fault. Each must succeed, or be explained for as long as it has not. */
  private async probe(): Promise<void> {
    const { sim, fault } = this;
    const probes = fault === "hung handler" ? [await this.add("hung", 0)] : [];
    for (const delayMs of [0, 0, 0, 0, 0, 0, 1000, 2000, 4000]) {
      probes.push(await this.add("quick", delayMs));
    }
    const deadlineMs = sim.nowMs + REPORT_MS_MAX;
    const endMs = deadlineMs + sim.pick([2, 2, 40]) * POLL_MS;
    while (sim.nowMs < endMs) {
      await sim.sleep(POLL_MS);
      const waiting = probes.filter(({ hasSucceeded }) => !hasSucceeded);
      if (waiting.length === 0 && fault !== "no fault") return;
      if (sim.nowMs >= deadlineMs) { for (const job of waiting) this.requireReport(job); }
    }
  }

  private requireReport(job: ModelJob): void {
    const { sim, fault, problems } = this;
    const isExplained = problems.some(({ code, message, topic, partition }) =>
      CAUSES[fault]?.test(`${code} ${message}`) &&
      (job.partition === null ||
        ((topic ?? TOPIC) === TOPIC && (partition ?? job.partition) === job.partition))
    );
    if (isExplained && this.hasWarned) return sim.count(`reported ${fault}`);
    const subject = `job ${job.id} (partition ${job.partition}, delay ${job.delayMs} ms)`;
    sim.fail(`${subject} is stuck without a report of its cause: ${JSON.stringify(problems)}`);
  }

  private async checkOutcomes(): Promise<void> {
    const { sim, producer, jobs: { all } } = this;
    await this.until(
      "the healthy jobs succeed",
      () => all.every((job) => job.hasSucceeded || mustFail(job)),
    );
    await this.until("the queue is empty", async () => {
      const hasStarted = all.every(({ starts }) => starts > 0);
      const { unfinished, delayed } = await producer.counts();
      return hasStarted && unfinished === 0 && delayed === 0;
    });
    await this.until("the workers are healthy", () => this.problems.length === 0);
    const dead = new Set(await Array.fromAsync(producer.deadLetters(), ({ data }) => data));
    for (const job of all) {
      const { id, kind, starts } = job;
      if (dead.has(id) !== mustFail(job)) {
        sim.fail(`${kind} job ${id}: dead letter is ${dead.has(id)}`);
      }
      const expected = kind === "failing" ? DELIVERY_LIMIT : kind === "flaky" ? 2 : 1;
      if (!this.hasOutage && starts !== expected) {
        sim.fail(`${kind} job ${id} ran ${starts} times`);
      }
    }
  }

  private async until(goal: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const { sim } = this;
    const deadlineMs = sim.nowMs + RECOVERY_MS_MAX;
    while (!await holds()) {
      if (sim.nowMs > deadlineMs) sim.fail(`stalled, waiting until ${goal}`);
      await sim.sleep(POLL_MS);
    }
  }
}

/** Returns the event log. Consecutive seeds cycle through the faults. */
export function simulateQueue(
  seed: number,
  prepared: PreparedCluster,
  counts: EventCounts,
): Promise<string> {
  const fault = QUEUE_FAULTS[(seed - 1) % QUEUE_FAULTS.length];
  const sim = new Simulation(seed, counts, prepared.endMs);
  const name = `QUEUE_SEED=${seed} QUEUE_RUNS=1 (${fault})`;
  return runQueueHistory(sim, prepared, name, (cluster) => new History(cluster, fault).run());
}
