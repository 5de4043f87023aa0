/** A node with its own host, file system, wall clock and fsync, so that a fault affects nothing else. */
import { statfsSync } from "node:fs";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { FileDamage, pick } from "../../tests/support/damage/file_damage.ts";
import { numberedFiles } from "../../tests/support/damage/log_files.ts";
import type { Host } from "../../tests/support/network/namespace_network.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { BrokerKind } from "../brokers/broker.ts";
import { type Cgroup, createCpuLimit } from "../brokers/cgroup.ts";
import { withOutputFile } from "../programs.ts";

/** Each node has a network namespace, so these ports are always free. */
export const BROKER_PORT = 9092;
export const CONTROLLER_PORT = 9093;

const FILLER_CHUNK_BYTES = 1 << 20;
/** The part of the free space that is filled by writing, because the node writes concurrently. */
const FILLER_WRITTEN_BYTES = 8 << 20;

/** Mounts a new ext4 file system on a loop device, which the kernel releases after the unmount. */
async function mountExt4(image: string, bytes: number, directory: string): Promise<void> {
  await Deno.mkdir(directory, { recursive: true });
  await mustRun(["mkfs.ext4", "-q", "-m", "0", image, `${Math.ceil(bytes / 1024)}k`]);
  await mustRun(["mount", "-o", "loop", image, directory]);
}

/** Builds `interpose.c` in a directory, and returns the library's path. */
export async function compileInterposer(directory: string): Promise<string> {
  const library = joinPath(directory, "interpose.so");
  const source = joinPath(PROJECT, "bench/faults/interpose.c");
  await mustRun(["cc", "-O2", "-shared", "-fPIC", "-o", library, source, "-ldl"]);
  return library;
}

export interface NodeSetup {
  readonly id: number;
  /** Its configs must put the log directory at `logDirectoryIn(directory)`. */
  readonly kind: BrokerKind;
  readonly host: Host;
  /** Receives the node's output, and contains the mount point. */
  readonly directory: string;
  /** The path of the disk image to create. */
  readonly image: string;
  readonly diskBytes: number;
  /** The path that `compileInterposer` returned. */
  readonly interposer: string;
}

const mountPointIn = (directory: string): string => joinPath(directory, "disk");

/** It is not the root of the file system, because Kafka rejects `lost+found`. */
export const logDirectoryIn = (directory: string): string =>
  joinPath(mountPointIn(directory), "data");

export class FaultyNode implements AsyncDisposable {
  readonly id: number;
  readonly host: Host;
  /** How often the process has exited without being killed. */
  exits = 0;
  private process: RunningProgram | null = null;
  private cpuLimit: Cgroup | null = null;
  private readonly mountPoint: string;
  private readonly logDirectory: string;
  private readonly controlPath: string;
  private readonly fillerPath: string;
  private readonly damagedPaths = new Set<string>();
  /** Also runs if the benchmark is interrupted. */
  private readonly release = (): void => {
    this.process?.signal("SIGKILL");
    new Deno.Command("umount", { args: ["--lazy", this.mountPoint], stderr: "inherit" })
      .outputSync();
  };

  private constructor(private readonly setup: NodeSetup) {
    this.id = setup.id;
    this.host = setup.host;
    this.mountPoint = mountPointIn(setup.directory);
    this.logDirectory = logDirectoryIn(setup.directory);
    this.controlPath = joinPath(setup.directory, "fault-control");
    this.fillerPath = joinPath(this.mountPoint, "filler");
    addEventListener("unload", this.release);
    this.interpose({});
  }

  /** Mounts and formats the node's disk. */
  static async create(setup: NodeSetup): Promise<FaultyNode> {
    await mountExt4(setup.image, setup.diskBytes, mountPointIn(setup.directory));
    await using onFailure = new AsyncDisposableStack();
    const node = onFailure.use(new FaultyNode(setup));
    await setup.kind.prepare(setup.directory);
    onFailure.move();
    return node;
  }

  /** `HOST:PORT` for clients. */
  get address(): string {
    return `${this.host.address}:${BROKER_PORT}`;
  }

  /** Whether the process has exited without being killed, and has not been restarted. */
  get hasExited(): boolean {
    return this.process?.hasExited ?? false;
  }

  /** Launches the node unless it is running. It does not wait until the node is ready. */
  start(): void {
    if (this.process?.hasExited === false) return;
    if (this.hasExited) this.exits++;
    const { kind, directory, host, interposer } = this.setup;
    const command = [...host.wrapper, ...kind.command(directory, BROKER_PORT, host.address)];
    const env = {
      ...kind.spawnOptions?.env,
      LD_PRELOAD: interposer,
      FAULT_CONTROL: this.controlPath,
    };
    const options = { ...kind.spawnOptions, env };
    this.process = new RunningProgram(kind.name, withOutputFile(directory, command), options);
    this.cpuLimit?.add(this.process.pid);
  }

  /** The limit includes child processes, and survives restarts. An existing limit stays unchanged. */
  limitCpu(cores: number): void {
    this.cpuLimit ??= createCpuLimit(cores);
    if (this.process?.hasExited === false) this.cpuLimit.add(this.process.pid);
  }

  liftCpuLimit(): void {
    this.cpuLimit?.[Symbol.dispose]();
    this.cpuLimit = null;
  }

  /** Stops the broker's process, and resolves once it has resumed. */
  async pause(durationMs: number): Promise<void> {
    this.process?.signal("SIGSTOP");
    await sleep(durationMs);
    this.process?.signal("SIGCONT");
  }

  async kill(): Promise<void> {
    if (this.hasExited) this.exits++;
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
    const { bavail, bsize } = statfsSync(this.mountPoint);
    await mustRun(["fallocate", "-l", `${bavail * bsize - FILLER_WRITTEN_BYTES}`, this.fillerPath]);
    using file = await Deno.open(this.fillerPath, { append: true });
    const chunk = new Uint8Array(FILLER_CHUNK_BYTES);
    try {
      for (;;) await file.write(chunk);
    } catch (error) {
      if (!/No space left/.test(String(error))) throw error;
    }
  }

  /** Whether the clock is stepped or fsync is blocked, but no call of the node has run into that. */
  get hasMissedFault(): boolean {
    const control = new Int32Array(Deno.readFileSync(this.controlPath).buffer);
    const [clockStepSeconds, isHung, hasTakenEffect] = control;
    return (clockStepSeconds !== 0 || isHung !== 0) && hasTakenEffect === 0;
  }

  /** Undoes every fault except damage, which the node must repair. It does not start the node. */
  async heal(): Promise<void> {
    this.interpose({});
    if (systemFiles.exists(this.fillerPath)) await Deno.remove(this.fillerPath);
  }

  directoryOf(topic: string): string {
    return joinPath(this.logDirectory, `${topic}-0`);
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
    return `${path.slice(this.logDirectory.length + 1)}: ${change}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.liftCpuLimit();
    await this.kill();
    removeEventListener("unload", this.release);
    this.release();
  }
}
