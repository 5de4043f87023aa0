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

export class CpuThrottling {
  private last = { atMs: -Infinity, periods: NaN };
  current: Throttled | null = null;

  constructor(private readonly read: (path: string) => string | null = readProcFile) {}

  /** Call it periodically. */
  sample(nowMs: number): void {
    const { last } = this;
    if (nowMs - last.atMs < WINDOW_MS) return;
    const { cores = NaN, periodMs = NaN, periods = NaN } = this.lowestLimit() ?? {};
    const ratio = Math.min(1, (periods - last.periods) * periodMs / (nowMs - last.atMs));
    const sinceMs = this.current?.sinceMs ?? nowMs;
    this.current = ratio >= THROTTLED_RATIO_MIN ? { cores, ratio, sinceMs } : null;
    this.last = { atMs: nowMs, periods };
  }

  /** Only limits below one core count. Worker threads reach higher ones in normal operation. */
  private lowestLimit(): { cores: number; periodMs: number; periods: number } | undefined {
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
