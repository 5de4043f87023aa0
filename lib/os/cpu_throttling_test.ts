import { assertEquals } from "../testing/assert.ts";
import { CpuThrottling } from "./cpu_throttling.ts";

const VERSIONS = [
  (quota: string, stat: string) => ({
    "/proc/self/cgroup": "3:cpuset:/\n2:cpu,cpuacct:/pod/node\n0::/\n",
    "/sys/fs/cgroup/cpu/pod/cpu.cfs_quota_us": `${quota.replace("max", "-1")}\n`,
    "/sys/fs/cgroup/cpu/pod/cpu.cfs_period_us": "100000\n",
    "/sys/fs/cgroup/cpu/pod/cpu.stat": stat,
  }),
  (quota: string, stat: string) => ({
    "/proc/self/cgroup": "0::/\n",
    "/sys/fs/cgroup/cpu.max": `${quota} 100000\n`,
    "/sys/fs/cgroup/cpu.stat": stat,
  }),
];

/** Each sample follows the previous one by 50 periods. `periods` counts the throttled ones. */
const SAMPLES = [
  { reason: "there is no earlier sample", periods: 900, ratio: null },
  { reason: "few periods were throttled", periods: 905, ratio: null },
  { reason: "half of the periods were throttled", periods: 930, ratio: 0.5 },
  { reason: "all periods were throttled", periods: 980, ratio: 1 },
  { reason: "the throttling has ended", periods: 980, ratio: null },
];

Deno.test("CpuThrottling reports a limit below one core while it is reached often", () => {
  for (const filesOf of VERSIONS) {
    for (const quota of ["10000", "200000", "max"]) {
      let files: Record<string, string> = {};
      const throttling = new CpuThrottling((path) => files[path] ?? null);
      for (const [i, { reason, periods, ratio }] of SAMPLES.entries()) {
        files = filesOf(quota, `nr_periods 5000\nnr_throttled ${periods}\n`);
        throttling.sample(i * 5_000);
        const isReported = quota === "10000" && ratio !== null;
        const expected = isReported ? { cores: 0.1, ratio, sinceMs: 10_000 } : null;
        assertEquals(throttling.current, expected, `quota ${quota}: ${reason}`);
        assertEquals(throttling.coreShare, quota === "10000" ? 0.1 : 1);
      }
    }
  }
});
