/** Runs an application in a process until it has committed its input, and measures the process. */
import type { ClusterClient } from "../../client/cluster.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import type { Broker } from "../brokers/broker.ts";
import {
  cpuSeconds,
  memoryUsage,
  resetPeakMemory,
  threadCpuSeconds,
} from "../brokers/process_usage.ts";
import { MIB } from "../parts/part.ts";
import { ApplicationProcess, type Contender } from "./contenders.ts";
import { checkOutput, isProcessed, PARTITIONS, writeInput } from "./topics.ts";
import { expiringWindows, type Workload } from "./workloads.ts";

const PROCESSING = { intervalMs: 50, timeoutMs: 300_000 };

/** HotSpot's JIT compilers. V8 compiles on threads that also collect garbage, so its compilation is always counted. */
const COMPILER_THREADS = /^C[12] CompilerThre/;

export interface Measurement {
  /** Records per second of the application's CPU time, without the JVM's compilation. */
  readonly perCore: number;
  /** The share of the JVM's compilation in its entire CPU time. */
  readonly compilingPercent: number;
  /** Records per second of elapsed time. */
  readonly rate: number;
  readonly peakMiB: number;
  readonly brokerCpuUs: number;
  readonly outputRecords: number;
}

export class Trials {
  private count = 0;

  constructor(
    private readonly broker: Broker,
    private readonly client: ClusterClient,
    private readonly directory: string,
  ) {}

  launch({ name, command }: Contender, workloadId: string): ApplicationProcess {
    const stateDirectory = joinPath(this.directory, `state-${name}`);
    return new ApplicationProcess(name, command(this.broker.address, workloadId, stateDirectory));
  }

  async prepare(workload: Workload): Promise<void> {
    await this.broker.createTopics(workload.topics, PARTITIONS);
    await writeInput(this.client, workload);
  }

  /** Runs a new application on the prepared input. */
  async measure(process: ApplicationProcess, workload: Workload): Promise<Measurement> {
    const { records } = workload;
    const id = await this.newApplication();
    resetPeakMemory(process.pid);
    await process.start(id);
    const before = this.times(process);
    await this.waitUntilProcessed(process, id, workload);
    const after = this.times(process);
    const peakMiB = peakOf(process);
    const seconds = after.application - before.application;
    const compilingSeconds = after.compiling - before.compiling;
    return {
      perCore: records / (seconds - compilingSeconds),
      compilingPercent: 100 * compilingSeconds / seconds,
      rate: records / (after.elapsed - before.elapsed),
      peakMiB,
      brokerCpuUs: (after.broker - before.broker) * 1e6 / records,
      outputRecords: await this.finish(process, id, workload),
    };
  }

  /** Returns the peak memory of one application after each of these numbers of windows, in MiB. */
  async measureGrowth(contender: Contender, windowCounts: readonly number[]): Promise<number[]> {
    const id = await this.newApplication();
    const steps = windowCounts.map((to, i) => expiringWindows(id, windowCounts[i - 1] ?? 0, to));
    await using process = this.launch(contender, steps[0].id);
    await this.prepare(steps[0]);
    await process.start(id);
    const peaks = [];
    for (const [i, step] of steps.entries()) {
      if (i > 0) await writeInput(this.client, step);
      await this.waitUntilProcessed(process, id, step);
      peaks.push(peakOf(process));
    }
    await this.finish(process, id, steps.at(-1)!);
    return peaks;
  }

  private async newApplication(): Promise<string> {
    const id = `trial${this.count++}`;
    await this.broker.createTopic(`${id}-output`, PARTITIONS);
    return id;
  }

  private times({ pid }: ApplicationProcess) {
    return {
      application: cpuSeconds(pid),
      compiling: threadCpuSeconds(pid, COMPILER_THREADS),
      broker: cpuSeconds(this.broker.pid),
      elapsed: performance.now() / 1000,
    };
  }

  private waitUntilProcessed(process: ApplicationProcess, id: string, workload: Workload) {
    const isDone = () => {
      process.requireAlive();
      return isProcessed(this.client, id, workload);
    };
    return waitUntil(isDone, `${process.name} to process its input`, PROCESSING);
  }

  /** Deletes the application's topics too, so that the broker does not compact them during the next trial. */
  private async finish(process: ApplicationProcess, id: string, workload: Workload) {
    await process.stop();
    const outputRecords = await checkOutput(this.client, `${id}-output`, workload);
    const { topics } = await this.client.metadata(null);
    await this.broker.deleteTopics(
      topics.flatMap(({ name }) => name?.startsWith(`${id}-`) ? [name] : []),
    );
    return outputRecords;
  }
}

function peakOf({ pid }: ApplicationProcess): number {
  return memoryUsage(pid).residentBytesMax / MIB;
}
