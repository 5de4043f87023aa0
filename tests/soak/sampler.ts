/** Measures the processes and the log directories of the soak's cluster. It needs Linux's /proc. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { until } from "../../lib/testing/wait.ts";
import { childrenOf } from "../support/processes/node_process.ts";
import { outputOf } from "../support/processes/run.ts";
import type { SoakCluster } from "./cluster.ts";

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

function roleOf(pid: number): string {
  const command = commandOf(pid);
  assert(command !== null, `process ${pid} exited before the first sample`);
  if (command.includes("--connect-worker")) return `worker-${pid}`;
  return command.includes("--service-process") ? "services" : "broker";
}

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
  private constructor(
    private readonly cluster: SoakCluster,
    private readonly directory: string,
    private readonly pids: ReadonlyMap<string, number>,
  ) {}

  /** Follows the processes that run now. Later ones are only counted. */
  static async create(cluster: SoakCluster, directory: string): Promise<Sampler> {
    const pids = new Map<string, number>();
    for (const [i, node] of cluster.nodes.entries()) {
      for (const pid of [node.pid, ...await childrenOf(node.pid)]) {
        pids.set(`node-${i + 1} ${roleOf(pid)}`, pid);
      }
    }
    const expected = "3 brokers, 3 service processes and 2 Connect workers";
    assertEquals(pids.size, 8, `expected ${expected}, but found ${[...pids.keys()]}`);
    return new Sampler(cluster, directory, pids);
  }

  /** Throws if a process has exited, because its replacement would hide a leak. */
  async sample(request: ProbeRequest): Promise<Sample> {
    const sample: Sample = {};
    for (const [name, pid] of this.pids) sample[name] = await this.probe(name, pid, request);
    for (const [i, { pid }] of this.cluster.nodes.entries()) {
      const node = `node-${i + 1}`;
      sample[node] = { processes: 1 + (await childrenOf(pid)).length };
      Object.assign(sample, measureLogs(node, this.cluster.path(node)));
    }
    return sample;
  }

  private async probe(name: string, pid: number, request: ProbeRequest): Promise<Sample[string]> {
    assert(commandOf(pid) !== null, `${name} (PID ${pid}) exited or was restarted`);
    const path = `${this.directory}/${pid}`;
    const snapshot = request.snapshot && `${name.replace(" ", "-")}-${request.snapshot}`;
    await Deno.writeTextFile(`${path}.request`, JSON.stringify({ ...request, snapshot }));
    Deno.kill(pid, "SIGURG");
    await until(() => existsSync(`${path}.json`), `the memory usage of ${name}`);
    const usage: Sample[string] = JSON.parse(await Deno.readTextFile(`${path}.json`));
    for (const suffix of ["request", "json"]) await Deno.remove(`${path}.${suffix}`);
    return { ...usage, descriptors: await countDescriptors(pid) };
  }
}
