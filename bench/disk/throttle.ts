/** Simulates a slow disk for one process, with a `blkio` (v1) or `io` (v2) cgroup. */
import { joinPath } from "../../lib/fs/files.ts";
import { processTree } from "../brokers/process_usage.ts";
import { UnsupportedError } from "../programs.ts";

const V1_ROOT = "/sys/fs/cgroup/blkio";
const V2_ROOT = "/sys/fs/cgroup";
const SECTOR_BYTES = 512;
/** The index of the written sectors in a block device's `stat` file. */
const WRITTEN_SECTORS = 6;

type Direction = "read" | "write";

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** Returns `major:minor` of the disk that holds `path`. Limits do not apply to partitions. */
function diskOf(path: string): string {
  const { dev } = Deno.statSync(path);
  const device = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  const directory = Deno.realPathSync(`/sys/dev/block/${device}`);
  if (!exists(joinPath(directory, "partition"))) return device;
  return Deno.readTextFileSync(`${directory}/../dev`).trim();
}

export class Throttle implements Disposable {
  readonly version = exists(V1_ROOT) ? 1 : 2;
  private readonly root = this.version === 1 ? V1_ROOT : V2_ROOT;
  private readonly path = joinPath(this.root, `takhin-bench-${Deno.pid}`);
  private readonly disk: string;
  private readonly onExit = () => this[Symbol.dispose]();

  /**
   * Creates an empty cgroup that limits I/O on the disk of `directory`. Only one can exist at a
   * time. Throws `UnsupportedError` if the system does not allow it.
   */
  constructor(directory: string, private readonly direction: Direction, bytesPerSecond: number) {
    try {
      this.disk = diskOf(directory);
      Deno.mkdirSync(this.path);
      this.setLimit(bytesPerSecond);
    } catch (error) {
      if (exists(this.path)) Deno.removeSync(this.path);
      throw new UnsupportedError(
        "failed to create a cgroup that limits disk I/O, which requires root, the blkio or io " +
          `controller, and a directory on a block device: ${(error as Error).message}`,
      );
    }
    globalThis.addEventListener("unload", this.onExit);
  }

  private setLimit(bytesPerSecond: number | null): void {
    const { path, disk, direction } = this;
    const [file, limit] = this.version === 1
      ? [`blkio.throttle.${direction}_bps_device`, bytesPerSecond ?? 0]
      : ["io.max", `${direction[0]}bps=${bytesPerSecond ?? "max"}`];
    Deno.writeTextFileSync(joinPath(path, file), `${disk} ${limit}`);
  }

  /** Moves a process, with all its threads and descendants, into the cgroup. */
  add(pid: number): void {
    for (const each of processTree(pid)) {
      Deno.writeTextFileSync(joinPath(this.path, "cgroup.procs"), String(each));
    }
  }

  /** Returns the bytes submitted to the throttle, including those that still wait in it. */
  submittedBytes(): number {
    const { path, disk, direction } = this;
    const [file, pattern] = this.version === 1
      ? ["blkio.throttle.io_service_bytes", `^${disk} ${direction} (\\d+)`]
      : ["io.stat", `^${disk} .*\\b${direction[0]}bytes=(\\d+)`];
    const text = Deno.readTextFileSync(joinPath(path, file));
    return Number(new RegExp(pattern, "im").exec(text)?.[1] ?? 0);
  }

  /** Returns the bytes that the disk has written for all processes, throttled or not. */
  diskWrittenBytes(): number {
    const fields = Deno.readTextFileSync(`/sys/dev/block/${this.disk}/stat`).trim().split(/\s+/);
    return Number(fields[WRITTEN_SECTORS]) * SECTOR_BYTES;
  }

  /** Lifts the limit, returns the processes to this process's cgroup, and removes the cgroup. */
  [Symbol.dispose](): void {
    globalThis.removeEventListener("unload", this.onExit);
    this.setLimit(null);
    const line = this.version === 1 ? /^\d+:[^:]*\bblkio\b[^:]*:(.*)$/m : /^0::(.*)$/m;
    const own = line.exec(Deno.readTextFileSync("/proc/self/cgroup"))![1];
    const members = Deno.readTextFileSync(joinPath(this.path, "cgroup.procs")).match(/\d+/g) ?? [];
    for (const pid of members) {
      try {
        Deno.writeTextFileSync(`${this.root}${own}/cgroup.procs`, pid);
      } catch (error) {
        if (exists(`/proc/${pid}`)) throw error;
      }
    }
    Deno.removeSync(this.path);
  }
}
