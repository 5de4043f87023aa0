/** A node with its own host, file system, wall clock and fsync, so that a fault affects nothing else. */
import { statfsSync } from "node:fs";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { FileDamage, pick } from "../../tests/support/damage/file_damage.ts";
import { numberedFiles } from "../../tests/support/damage/log_files.ts";
import type { Host } from "../../tests/support/network/namespace_network.ts";
import type { NodeSite } from "../../tests/support/processes/node_site.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { type RunningNode, startTakhin } from "../../tests/support/processes/running_node.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";

const DISK_SIZE = "1G";
const FILLER_CHUNK_BYTES = 1 << 20;
/** The part of the free space that is filled by writing, because the node writes concurrently. */
const FILLER_WRITTEN_BYTES = 8 << 20;

/** Mounts a new ext4 file system on a loop device, which the kernel releases after the unmount. */
async function mountExt4(directory: string): Promise<void> {
  const image = `${directory}.img`;
  await Deno.mkdir(directory, { recursive: true });
  await mustRun(["mkfs.ext4", "-q", "-m", "0", image, DISK_SIZE]);
  await mustRun(["mount", "-o", "loop", image, directory]);
}

/** Builds `interpose.c` in a directory, and returns the library's path. */
export async function compileInterposer(directory: string): Promise<string> {
  const library = joinPath(directory, "interpose.so");
  const source = joinPath(PROJECT, "bench/faults/interpose.c");
  await mustRun(["cc", "-O2", "-shared", "-fPIC", "-o", library, source, "-ldl"]);
  return library;
}

export class FaultyNode implements AsyncDisposable {
  /** How often the process has exited without being killed. */
  exits = 0;
  /** The clock steps and hung fsyncs that no call of the node ran into. */
  missedFaults = 0;
  private process: RunningNode | null = null;
  private readonly controlPath: string;
  private readonly fillerPath: string;
  private readonly damagedPaths = new Set<string>();
  /** Also runs if the benchmark is interrupted. */
  private readonly release = (): void => {
    this.process?.signal("SIGKILL");
    new Deno.Command("umount", { args: ["--lazy", this.site.data], stderr: "inherit" })
      .outputSync();
  };

  private constructor(
    readonly id: number,
    readonly site: NodeSite,
    readonly host: Host,
    private readonly library: string,
  ) {
    this.controlPath = `${site.config}.faults`;
    this.fillerPath = joinPath(site.data, "filler");
    addEventListener("unload", this.release);
    this.interpose({});
  }

  static async create(
    id: number,
    site: NodeSite,
    host: Host,
    library: string,
  ): Promise<FaultyNode> {
    await mountExt4(site.data);
    return new FaultyNode(id, site, host, library);
  }

  /** Starts the node unless it is running. */
  async start(): Promise<void> {
    if (this.process?.hasExited === false) return;
    if (this.process !== null) this.exits++;
    const environment = { LD_PRELOAD: this.library, FAULT_CONTROL: this.controlPath };
    this.process = await startTakhin(this.site, environment, this.host.wrapper);
  }

  async kill(): Promise<void> {
    if (this.process?.hasExited) this.exits++;
    await this.process?.kill();
    this.process = null;
  }

  /** The node has mapped the file, so it must not be truncated. */
  interpose({ clockStepSeconds = 0, isHung = false }): void {
    using file = Deno.openSync(this.controlPath, { write: true, create: true });
    file.writeSync(new Uint8Array(Int32Array.of(clockStepSeconds, Number(isHung), 0).buffer));
  }

  async fillDisk(): Promise<void> {
    // Writing all of it would also load the device under the other nodes' file systems.
    const { bavail, bsize } = statfsSync(this.site.data);
    await mustRun(["fallocate", "-l", `${bavail * bsize - FILLER_WRITTEN_BYTES}`, this.fillerPath]);
    using file = await Deno.open(this.fillerPath, { append: true });
    const chunk = new Uint8Array(FILLER_CHUNK_BYTES);
    try {
      for (;;) await file.write(chunk);
    } catch (error) {
      if (!/No space left/.test(String(error))) throw error;
    }
  }

  /** Undoes every fault except damage, which the node must repair. */
  async heal(): Promise<void> {
    const [step, isHung, hasTakenEffect] = new Int32Array(
      Deno.readFileSync(this.controlPath).buffer,
    );
    if ((step || isHung) && !hasTakenEffect) this.missedFaults++;
    this.interpose({});
    if (systemFiles.exists(this.fillerPath)) await Deno.remove(this.fillerPath);
    await this.start();
  }

  directoryOf(topic: string): string {
    return joinPath(this.site.data, `${topic}-0`);
  }

  /** Damages one segment of one of the topics, and describes the change. */
  damage(topics: readonly string[], random: SeededRandom): string {
    const paths = topics
      .flatMap((topic) => numberedFiles(systemFiles, this.directoryOf(topic), ".log"))
      .filter((path) => !this.damagedPaths.has(path) && systemFiles.status(path)?.size);
    const path = pick(random, paths);
    this.damagedPaths.add(path);
    const kind = pick(random, ["flipBit", "zeroPage", "shorten", "deleted"] as const);
    if (kind === "deleted") Deno.removeSync(path);
    const change = kind === "deleted" ? kind : new FileDamage(systemFiles, path, random)[kind]();
    return `${path.slice(this.site.data.length + 1)}: ${change}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    removeEventListener("unload", this.release);
    this.release();
  }
}
