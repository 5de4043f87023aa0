import { assertEquals } from "../testing/assert.ts";
import { dirtyBytes, dirtyLimitBytes } from "./dirty_limit.ts";

const MIB = 1024 * 1024;

const HOST = {
  "/proc/meminfo": "MemTotal: 20480000 kB\nMemAvailable:   10240000 kB\n",
  "/proc/sys/vm/dirty_ratio": "20\n",
  "/proc/sys/vm/dirty_bytes": "0\n",
  "/proc/self/cgroup": "0::/pods/takhin\n",
  "/sys/fs/cgroup/pods/takhin/memory.max": "max\n",
};

function limitMib(overrides: Record<string, string | null>): number {
  const files: Record<string, string | null> = { ...HOST, ...overrides };
  return Math.round(dirtyLimitBytes((path) => files[path] ?? null, 100 * MIB) / MIB);
}

Deno.test("dirtyLimitBytes() follows vm.dirty_ratio or vm.dirty_bytes, and has a default", () => {
  assertEquals(limitMib({}), 2000);
  const inBytes = { "/proc/sys/vm/dirty_ratio": "0", "/proc/sys/vm/dirty_bytes": `${64 * MIB}` };
  assertEquals(limitMib(inBytes), 64);
  assertEquals(limitMib({ "/proc/meminfo": null }), 1024);
});

Deno.test("dirtyLimitBytes() applies the memory limit of a cgroup or its ancestors", () => {
  const limit = `${600 * MIB}\n`;
  assertEquals(limitMib({ "/sys/fs/cgroup/pods/memory.max": limit }), 100);
  assertEquals(limitMib({ "/sys/fs/cgroup/pods/takhin/memory.high": limit }), 100);
  const version1 = {
    "/proc/self/cgroup": "4:memory:/docker/1\n0::/\n",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes": limit,
  };
  assertEquals(limitMib(version1), 100);
});

Deno.test("dirtyBytes() adds the pages under writeback, and is infinite without /proc", () => {
  const meminfo = "Zswapped: 0 kB\nDirty:      1024 kB\nWriteback:   2048 kB\nWritebackTmp: 7 kB\n";
  assertEquals([dirtyBytes(() => meminfo), dirtyBytes(() => null)], [3 * MIB, Infinity]);
});
