import { assertEquals } from "../testing/assert.ts";
import { cgroupMemory, cgroupProcesses } from "./cgroup_memory.ts";

const POD = "/sys/fs/cgroup/pod";

function reader(files: Record<string, string>) {
  const all: Record<string, string> = { "/proc/self/cgroup": "0::/pod/node\n", ...files };
  return (path: string) => all[path] ?? null;
}

Deno.test("cgroupMemory() counts unreclaimable memory, but not the page cache", () => {
  const used = (stat: string) =>
    cgroupMemory(reader({ [`${POD}/memory.max`]: "9000\n", [`${POD}/memory.stat`]: stat }));
  const common = "anon_thp 7\nanon 1000\nfile 7000\nshmem 200\nsock 30\nslab_reclaimable 500\n" +
    "kernel_stack 1\npagetables 1\nslab_unreclaimable 1\n";
  assertEquals(used(`${common}kernel 504\n`), { limitBytes: 9000, usedBytes: 1234 });
  assertEquals(used(common), { limitBytes: 9000, usedBytes: 1233 });
  assertEquals(used(""), null);
});

Deno.test("cgroupMemory() applies an ancestor's limit, but ignores its other cgroups", () => {
  const files = {
    [`${POD}/memory.stat`]: "anon 800\n",
    [`${POD}/node/memory.stat`]: "anon 100\n",
    [`${POD}/node/memory.max`]: "max\n",
  };
  assertEquals(cgroupMemory(reader(files)), null);
  const high = { ...files, [`${POD}/node/memory.high`]: "500\n" };
  assertEquals(cgroupMemory(reader(high)), { limitBytes: 500, usedBytes: 100 });
  const shared = { ...files, [`${POD}/memory.high`]: "810\n" };
  assertEquals(cgroupMemory(reader(shared)), { limitBytes: 810, usedBytes: 100 });
});

Deno.test("cgroupMemory() reads a version 1 cgroup that a container has at the mount point", () => {
  const withLimit = (limit: string) =>
    reader({
      "/proc/self/cgroup": "4:memory:/docker/1\n0::/\n",
      "/sys/fs/cgroup/memory/memory.limit_in_bytes": limit,
      "/sys/fs/cgroup/memory/memory.stat": "rss 1\ntotal_cache 700\ntotal_rss 100\ntotal_shmem 5\n",
      "/sys/fs/cgroup/memory/cgroup.procs": "1\n17\n",
    });
  assertEquals(cgroupMemory(withLimit("900\n")), { limitBytes: 900, usedBytes: 105 });
  assertEquals(cgroupMemory(withLimit("9223372036854771712\n")), null);
  assertEquals(cgroupProcesses(withLimit("900\n")), [1, 17]);
});
