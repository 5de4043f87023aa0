/** Detects a CPU limit (cgroup v1 or v2) that keeps pausing this process. */
import { cgroupDirectories, readProcFile } from "./proc_file.ts";

const WINDOW_MS = 5_000;
const THROTTLED_RATIO_MIN = 0.25;

export interface Throttled {
  readonly cores: number;
  /** The fraction of scheduler periods in which the limit was reached. */
  readonly ratio: number;
  readonly sinceMs: number;
}

interface CpuLimit {
  readonly cores: number;
  readonly periodMs: number;
  /** The total number of scheduler periods in which the limit was reached. */
  readonly periods: number;
}

export class CpuThrottling {
  private lastSampleMs = -Infinity;
  private lastLimit: CpuLimit | undefined;
  current: Throttled | null = null;

  constructor(private readonly read: (path: string) => string | null = readProcFile) {}

  /** The limit at the last sample, or 1 if there was none below one core. */
  get coreShare(): number {
    return this.lastLimit?.cores ?? 1;
  }

  /** Call it periodically. */
  sample(nowMs: number): void {
    const elapsedMs = nowMs - this.lastSampleMs;
    if (elapsedMs < WINDOW_MS) return;
    const previous = this.lastLimit;
    const limit = this.lowestLimit();
    this.lastSampleMs = nowMs;
    this.lastLimit = limit;
    if (limit === undefined || previous === undefined) {
      this.current = null;
      return;
    }
    const ratio = Math.min(1, (limit.periods - previous.periods) * limit.periodMs / elapsedMs);
    const sinceMs = this.current?.sinceMs ?? nowMs;
    this.current = ratio >= THROTTLED_RATIO_MIN ? { cores: limit.cores, ratio, sinceMs } : null;
  }

  /** Only limits below one core count. Worker threads reach higher ones in normal operation. */
  private lowestLimit(): CpuLimit | undefined {
    const { read } = this;
    return cgroupDirectories("cpu", read).flatMap((path) => {
      const limit = read(`${path}/cpu.max`) ??
        `${read(`${path}/cpu.cfs_quota_us`)} ${read(`${path}/cpu.cfs_period_us`)}`;
      const [quotaUs, periodUs] = limit.split(" ").map(Number);
      if (!(quotaUs > 0 && quotaUs < periodUs)) return [];
      const periods = Number(/^nr_throttled (\d+)/m.exec(read(`${path}/cpu.stat`) ?? "")?.[1]);
      return { cores: quotaUs / periodUs, periodMs: periodUs / 1000, periods };
    }).sort((a, b) => a.cores - b.cores)[0];
  }
}
