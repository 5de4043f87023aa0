/** Simulates a slow disk for one process, with a `blkio` (v1) or `io` (v2) cgroup. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { Cgroup } from "../brokers/cgroup.ts";
import { UnsupportedError } from "../programs.ts";

const SECTOR_BYTES = 512;
/** The index of the written sectors in a block device's `stat` file. */
const WRITTEN_SECTORS = 6;

type Direction = "read" | "write";

/** Returns `major:minor` of the disk that holds `path`. Limits do not apply to partitions. */
function diskOf(path: string): string {
  const { dev } = Deno.statSync(path);
  const device = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  const directory = Deno.realPathSync(`/sys/dev/block/${device}`);
  if (!systemFiles.exists(joinPath(directory, "partition"))) return device;
  return Deno.readTextFileSync(`${directory}/../dev`).trim();
}

export class Throttle implements Disposable {
  private readonly cgroup: Cgroup;
  private readonly disk: string;

  /**
   * Creates an empty cgroup that limits I/O on the disk of `directory`. Throws `UnsupportedError` if
   * the system does not allow it.
   */
  constructor(directory: string, private readonly direction: Direction, bytesPerSecond: number) {
    using onFailure = new DisposableStack();
    try {
      this.disk = diskOf(directory);
      this.cgroup = onFailure.use(new Cgroup("blkio"));
      this.setLimit(bytesPerSecond);
    } catch (error) {
      throw new UnsupportedError(
        "failed to create a cgroup that limits disk I/O, which requires root, the blkio or io " +
          `controller, and a directory on a block device: ${(error as Error).message}`,
      );
    }
    onFailure.move();
  }

  get version(): number {
    return this.cgroup.version;
  }

  private setLimit(bytesPerSecond: number | null): void {
    const { cgroup, disk, direction } = this;
    const [file, limit] = this.version === 1
      ? [`blkio.throttle.${direction}_bps_device`, bytesPerSecond ?? 0]
      : ["io.max", `${direction[0]}bps=${bytesPerSecond ?? "max"}`];
    cgroup.write(file, `${disk} ${limit}`);
  }

  /** Moves a process, with all its threads and descendants, into the cgroup. */
  add(pid: number): void {
    this.cgroup.add(pid);
  }

  /** Returns the bytes submitted to the throttle, including those that still wait in it. */
  submittedBytes(): number {
    const { cgroup, disk, direction } = this;
    const [file, pattern] = this.version === 1
      ? ["blkio.throttle.io_service_bytes", `^${disk} ${direction} (\\d+)`]
      : ["io.stat", `^${disk} .*\\b${direction[0]}bytes=(\\d+)`];
    const text = cgroup.read(file);
    return Number(new RegExp(pattern, "im").exec(text)?.[1] ?? 0);
  }

  /** Returns the bytes that the disk has written for all processes, throttled or not. */
  diskWrittenBytes(): number {
    const fields = Deno.readTextFileSync(`/sys/dev/block/${this.disk}/stat`).trim().split(/\s+/);
    return Number(fields[WRITTEN_SECTORS]) * SECTOR_BYTES;
  }

  /** Lifts the limit, returns the processes to this process's cgroup, and removes the cgroup. */
  [Symbol.dispose](): void {
    this.setLimit(null);
    this.cgroup[Symbol.dispose]();
  }
}
