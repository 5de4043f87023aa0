/** Measures the CPU time and memory of a Connect runtime and its broker. */
import { memoryUsage, ownCpuSeconds, resetPeakMemory } from "../brokers/process_usage.ts";
import { MIB } from "../parts/part.ts";
import type { Services } from "./capture.ts";
import type { Runtime } from "./runtimes.ts";

export interface Usage {
  readonly runtimeSeconds: number;
  readonly brokerSeconds: number;
  /** Of the largest process that runs tasks. */
  readonly workerPeakMib: number;
}

/** Returns a function that reports the usage since this call. */
export function startMeter({ broker }: Pick<Services, "broker">, runtime: Runtime): () => Usage {
  for (const pid of runtime.workerPids()) resetPeakMemory(pid);
  const runtimeStart = runtime.cpuSeconds();
  const brokerStart = ownCpuSeconds(broker.pid);
  return () => ({
    runtimeSeconds: runtime.cpuSeconds() - runtimeStart,
    brokerSeconds: ownCpuSeconds(broker.pid) - brokerStart,
    workerPeakMib:
      Math.max(...runtime.workerPids().map((pid) => memoryUsage(pid).residentBytesMax)) / MIB,
  });
}
