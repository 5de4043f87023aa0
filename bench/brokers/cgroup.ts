/** A control group (v1 or v2) that exists until it is disposed of, or until the benchmark exits. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { UnsupportedError } from "../programs.ts";
import { processTree } from "./process_usage.ts";

const ROOT = "/sys/fs/cgroup";
/** The kernel's default, which container runtimes use too. */
const CPU_PERIOD_US = 100_000;

export class Cgroup implements Disposable {
  private static created = 0;
  readonly version: 1 | 2;
  private readonly root: string;
  private readonly path: string;
  private readonly onExit = () => this[Symbol.dispose]();

  /** `controller` is the name in v1. Throws without permission. */
  constructor(private readonly controller: "blkio" | "cpu") {
    this.version = systemFiles.exists(joinPath(ROOT, controller)) ? 1 : 2;
    this.root = this.version === 1 ? joinPath(ROOT, controller) : ROOT;
    this.path = joinPath(this.root, `takhin-bench-${Deno.pid}-${++Cgroup.created}`);
    Deno.mkdirSync(this.path);
    globalThis.addEventListener("unload", this.onExit);
  }

  read(file: string): string {
    return Deno.readTextFileSync(joinPath(this.path, file));
  }

  write(file: string, text: string): void {
    Deno.writeTextFileSync(joinPath(this.path, file), text, { create: false });
  }

  /** Moves a process, with all its threads and descendants, into the cgroup. */
  add(pid: number): void {
    for (const each of processTree(pid)) this.write("cgroup.procs", String(each));
  }

  /** Returns the processes to this process's cgroup, and removes the cgroup. */
  [Symbol.dispose](): void {
    globalThis.removeEventListener("unload", this.onExit);
    const line = this.version === 1
      ? `^\\d+:[^:]*\\b${this.controller}\\b[^:]*:(.*)$`
      : "^0::(.*)$";
    const own = new RegExp(line, "m").exec(Deno.readTextFileSync("/proc/self/cgroup"))![1];
    for (const pid of this.read("cgroup.procs").match(/\d+/g) ?? []) {
      try {
        Deno.writeTextFileSync(`${this.root}${own}/cgroup.procs`, pid);
      } catch (error) {
        if (systemFiles.exists(`/proc/${pid}`)) throw error;
      }
    }
    Deno.removeSync(this.path);
  }
}

/** Returns an empty cgroup whose processes share `cores`. Throws `UnsupportedError`. */
export function createCpuLimit(cores: number): Cgroup {
  using onFailure = new DisposableStack();
  try {
    const cgroup = onFailure.use(new Cgroup("cpu"));
    const quotaUs = Math.round(cores * CPU_PERIOD_US);
    if (cgroup.version === 1) {
      cgroup.write("cpu.cfs_period_us", `${CPU_PERIOD_US}`);
      cgroup.write("cpu.cfs_quota_us", `${quotaUs}`);
    } else cgroup.write("cpu.max", `${quotaUs} ${CPU_PERIOD_US}`);
    onFailure.move();
    return cgroup;
  } catch (error) {
    throw new UnsupportedError(
      "failed to create a cgroup that limits CPU time, which requires root and the cpu " +
        `controller: ${(error as Error).message}`,
    );
  }
}
