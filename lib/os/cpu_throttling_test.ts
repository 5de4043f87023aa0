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

Deno.test("CpuThrottling reports a limit below one core while it is reached often", () => {
  for (const filesOf of VERSIONS) {
    for (const quota of ["10000", "200000", "max"]) {
      let files: Record<string, string> = {};
      const throttling = new CpuThrottling((path) => files[path] ?? null);
      const states = [900, 905, 930, 980, 980].map((periods, i) => {
        files = filesOf(quota, `nr_periods 5000\nnr_throttled ${periods}\n`);
        throttling.sample(i * 5_000);
        return throttling.current;
      });
      const at = (ratio: number) =>
        quota === "10000" ? { cores: 0.1, ratio, sinceMs: 10_000 } : null;
      assertEquals(states, [null, null, at(0.5), at(1), null]);
    }
  }
});
