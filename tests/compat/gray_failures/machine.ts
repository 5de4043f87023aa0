/** Mounts, frozen file systems and CPU limits, which are undone even if the test is killed. */
import { mustRun, outputOf, succeeds } from "../../support/processes/run.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";

/** The image is sparse. */
const DISK_SIZE = "8G";
const CPU_PERIOD_US = 100_000;
const CGROUP_V1_ROOT = "/sys/fs/cgroup/cpu";
const CGROUP_V2_ROOT = "/sys/fs/cgroup";

/** Runs the script `apply` now, and `undo` on disposal or when this process exits. */
async function hold(apply: string, undo: string, ...args: string[]): Promise<AsyncDisposable> {
  const script = `trap "" INT TERM HUP; ${apply}; echo ready; cat; ${undo}`;
  const shell = new RunningProgram(apply, ["sh", "-ec", script, "sh", ...args], { stdin: "piped" });
  await shell.ready(/^ready$/);
  return {
    async [Symbol.asyncDispose]() {
      if (!(await shell.closeInput()).success) throw shell.error("could not be undone");
    },
  };
}

/** Returns the command prefix that makes one program see `source` in place of the file `target`. */
export function withFile(source: string, target: string): string[] {
  const script = 'mount --bind "$0" "$1" && shift && exec "$@"';
  return ["unshare", "--mount", "--propagation=slave", "sh", "-c", script, source, target];
}

/** Creates a directory with its own ext4 file system. */
export async function mountDisk(directory: string): Promise<AsyncDisposable> {
  await Deno.mkdir(directory, { recursive: true });
  await mustRun(["mkfs.ext4", "-q", "-T", "largefile", `${directory}.img`, DISK_SIZE]);
  return await hold('mount -o loop "$1.img" "$1"', 'umount --lazy "$1"; rm "$1.img"', directory);
}

/** Blocks all writes to a directory of `mountDisk`. */
export function freezeDisk(directory: string): Promise<AsyncDisposable> {
  // For a plain directory, fsfreeze would freeze the machine's own file system. The working
  // directory still refers to the disk after it is unmounted.
  return hold('cd "$1"; mountpoint -q "$1"; fsfreeze -f .', "fsfreeze -u .", directory);
}

/** Returns whether a thread of the process waits for a frozen file system. */
export function waitsForFrozenDisk(pid: number): Promise<boolean> {
  return succeeds(["sh", "-c", `grep -qE 'percpu_rwsem|sb_start_write' /proc/${pid}/task/*/wchan`]);
}

export interface CpuLimit extends AsyncDisposable {
  /** Returns the number of periods in which the process used up its quota. */
  throttledPeriods(): Promise<number>;
}

/** Limits a process with a cgroup (v1 or v2). */
export async function limitCpu(pid: number, cores: number): Promise<CpuLimit> {
  const isV1 = await succeeds(["test", "-e", `${CGROUP_V1_ROOT}/cpu.cfs_quota_us`]);
  const [root, quotaFile, membership] = isV1
    ? [CGROUP_V1_ROOT, "cpu.cfs_quota_us", /^\d+:[^:]*\bcpu\b[^:]*:(.*)$/m]
    : [CGROUP_V2_ROOT, "cpu.max", /^0::(.*)$/m];
  const original = root + membership.exec(await outputOf(["cat", `/proc/${pid}/cgroup`]))![1];
  const group = `${root}/takhin-compat-${pid}`;
  await using resources = new AsyncDisposableStack();
  const release = 'for pid in $(cat "$1/cgroup.procs"); do echo $pid >"$2/cgroup.procs"; done';
  resources.use(await hold('mkdir "$1"', `${release}; rmdir "$1"`, group, original));
  await mustRun(["tee", `${group}/${quotaFile}`], {
    input: `${Math.round(cores * CPU_PERIOD_US)}`,
  });
  await mustRun(["tee", `${group}/cgroup.procs`], { input: `${pid}` });
  const throttledPeriods = async () =>
    Number(/nr_throttled (\d+)/.exec(await outputOf(["cat", `${group}/cpu.stat`]))![1]);
  return Object.assign(resources.move(), { throttledPeriods });
}
