/** Measures the processes and the log directories of the soak's cluster. It needs Linux's /proc. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { until } from "../../lib/testing/wait.ts";
import { childrenOf, type NodeProcess } from "../support/processes/node_process.ts";
import { outputOf } from "../support/processes/run.ts";
import { sleep } from "../support/sleep.ts";
import type { SoakCluster } from "./cluster.ts";
import { type Worker, workersOf } from "./workers.ts";

/** The bit of SIGURG in a signal mask of Linux. */
const SIGURG_MASK = 1n << 22n;

/** The time that a node gets to log the move of a task whose worker has exited. */
const MOVE_LOGGED_MS_MAX = 10_000;
const LOG_POLL_MS = 100;

const KIB = 1024;
const MIB = 1024 * KIB;

/** How far the floor of each measure may rise between the second and the last quarter of a run. */
export const ALLOWANCES = {
  heapBytes: MIB,
  externalBytes: MIB,
  residentBytes: 16 * MIB,
  descriptors: 8,
  processes: 1,
  diskBytes: 64 * KIB,
  files: 16,
} as const;

export type Measure = keyof typeof ALLOWANCES;

/** The measures by subject, such as "node-1 broker" or "node-1 __consumer_offsets". */
export type Sample = Record<string, Partial<Record<Measure, number>>>;

export interface ProbeRequest {
  /** Also saves a heap snapshot, with this suffix. */
  readonly snapshot: string | null;
  readonly leakBytes: number;
}

export function probeEnvironment(directory: string): Record<string, string> {
  const preload = fileURLToPath(new URL("./probe.cjs", import.meta.url));
  return {
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
    DENO_V8_FLAGS: "--expose-gc",
    SOAK_PROBES: directory,
  };
}

/** Returns null if the process has exited. */
function commandOf(pid: number): string | null {
  return readProcFile(`/proc/${pid}/cmdline`) || null;
}

/** It runs `ls`, because tests lack the `--allow-all` that Deno needs to list /proc. */
async function countDescriptors(pid: number): Promise<number> {
  const listing = await outputOf(["ls", `/proc/${pid}/fd`]);
  return listing.trim().split("\n").length;
}

/** A process that is still starting would ignore the probe's signal. */
function hasLoadedProbe(pid: number): boolean {
  const caught = /^SigCgt:\s*(\w+)$/m.exec(readProcFile(`/proc/${pid}/status`) ?? "")?.[1] ?? "0";
  return (BigInt(`0x${caught}`) & SIGURG_MASK) !== 0n;
}

const hasMoved = (node: NodeProcess, { pid }: Worker): boolean =>
  workersOf(node.log).some((worker) => worker.pid === pid && worker.hasMoved);

/** Sums each internal topic, including the metadata log and its snapshots. Other entries are only counted. */
function measureLogs(node: string, directory: string): Sample {
  const entries = readdirSync(directory);
  const sample: Sample = { [`${node} log directory`]: { files: entries.length } };
  const internal = entries.filter((name) => /^(?!app-).*-\d+$/.test(name));
  for (const [topic, partitions] of Map.groupBy(internal, (name) => name.replace(/-\d+$/, ""))) {
    const sizes = partitions.flatMap((partition) =>
      readdirSync(`${directory}/${partition}`).map((file) =>
        statSync(`${directory}/${partition}/${file}`, { throwIfNoEntry: false })?.size ?? 0
      )
    );
    const diskBytes = sizes.reduce((total, size) => total + size, 0);
    sample[`${node} ${topic}`] = { diskBytes, files: sizes.length };
  }
  return sample;
}

export class Sampler {
  /** The longest time for which a garbage collection of the probe has blocked a broker. */
  longestPauseMs = 0;

  private constructor(
    private readonly cluster: SoakCluster,
    private readonly directory: string,
    private readonly pids: ReadonlyMap<string, number>,
  ) {}

  /** Follows the brokers, their service processes, and the workers of the permanent connectors. */
  static async create(cluster: SoakCluster, directory: string): Promise<Sampler> {
    const pids = new Map<string, number>();
    for (const [i, node] of cluster.nodes.entries()) {
      const services = (await childrenOf(node.pid))
        .filter((pid) => commandOf(pid)?.includes("--service-process"));
      assertEquals(services.length, 1, `node ${i + 1} must have one service process`);
      pids.set(`node-${i + 1} broker`, node.pid).set(`node-${i + 1} services`, services[0]);
    }
    return new Sampler(cluster, directory, pids);
  }

  /** Throws if a process has crashed, because its replacement would hide a leak. */
  async sample(request: ProbeRequest): Promise<Sample> {
    const sample: Sample = {};
    for (const [name, pid] of this.pids) sample[name] = await this.probe(name, pid, request);
    let processes = 0;
    for (const [i, node] of this.cluster.nodes.entries()) {
      const name = `node-${i + 1}`;
      Object.assign(sample, await this.probeWorkers(node, request));
      Object.assign(sample, measureLogs(name, this.cluster.path(name)));
      processes += 1 + (await childrenOf(node.pid)).length;
    }
    // Workers move between nodes, so only the total is steady.
    sample.cluster = { processes };
    return sample;
  }

  /** Each process has a separate series, so that the successor of a moved worker hides no growth. */
  private async probeWorkers(node: NodeProcess, request: ProbeRequest): Promise<Sample> {
    const sample: Sample = {};
    for (const worker of workersOf(node.log)) {
      const { connector, pid } = worker;
      const isStarting = commandOf(pid) !== null && !hasLoadedProbe(pid);
      if (worker.hasMoved || isStarting) continue;
      const name = `${connector} worker-${pid}`;
      try {
        sample[name] = await this.probe(name, pid, request);
      } catch (error) {
        for (let waitedMs = 0; !hasMoved(node, worker); waitedMs += LOG_POLL_MS) {
          if (waitedMs >= MOVE_LOGGED_MS_MAX) throw error;
          await sleep(LOG_POLL_MS);
        }
      }
    }
    return sample;
  }

  private async probe(name: string, pid: number, request: ProbeRequest): Promise<Sample[string]> {
    const requireRunning = () =>
      assert(commandOf(pid) !== null, `${name} (PID ${pid}) exited or was restarted`);
    requireRunning();
    const path = `${this.directory}/${pid}`;
    const snapshot = request.snapshot && `${name.replace(" ", "-")}-${request.snapshot}`;
    await Deno.writeTextFile(`${path}.request`, JSON.stringify({ ...request, snapshot }));
    Deno.kill(pid, "SIGURG");
    await until(() => {
      requireRunning();
      return existsSync(`${path}.json`);
    }, `the memory usage of ${name}`);
    const { pauseMs, ...usage } = JSON.parse(await Deno.readTextFile(`${path}.json`));
    if (name.endsWith("broker")) this.longestPauseMs = Math.max(this.longestPauseMs, pauseMs);
    for (const suffix of ["request", "json"]) await Deno.remove(`${path}.${suffix}`);
    return { ...usage, descriptors: await countDescriptors(pid) };
  }
}
