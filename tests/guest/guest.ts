/** A Debian virtual machine with its own disks, which `vm.sh` runs. */
import { fileURLToPath } from "node:url";
import { waitUntil } from "../../lib/testing/wait.ts";
import { shellWord } from "../../lib/text/printable.ts";
import { freePort } from "../support/processes/ports.ts";
import { mustRun, type ProgramResult, runText } from "../support/processes/run.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";

const VM = fileURLToPath(new URL("vm.sh", import.meta.url));

/** Emulation is about 50 times slower than the host. */
export const GUEST_TIMEOUT_MS = 1_500_000;
const POLL_INTERVAL_MS = 5_000;

export class Guest implements AsyncDisposable {
  private readonly options: { env: Record<string, string>; timeoutMs: number };

  private constructor(readonly directory: TemporaryDirectory) {
    const env = { VM_RUN: directory.path, VM_PORT: String(freePort()) };
    this.options = { env, timeoutMs: GUEST_TIMEOUT_MS };
  }

  /** Builds the disk image that all guests start from, unless it is cached. */
  static async build(): Promise<void> {
    await mustRun([VM, "build"], { timeoutMs: GUEST_TIMEOUT_MS });
  }

  /** Extracts the files that stand in for `debian:stable-slim` into a directory of the host. */
  static async extractBaseImage(directory: string): Promise<void> {
    const script = '"$0" base | tar -x --numeric-owner -C "$1"';
    await mustRun(["bash", "-o", "pipefail", "-c", script, VM, directory]);
  }

  /** Returns a guest that is not booted yet. */
  static async create(): Promise<Guest> {
    return new Guest(await TemporaryDirectory.create());
  }

  /** The command that opens a shell in this guest. */
  get loginCommand(): string {
    const { VM_RUN, VM_PORT } = this.options.env;
    return `VM_RUN=${VM_RUN} VM_PORT=${VM_PORT} ${VM} ssh`;
  }

  /** Gives `/dev/vdb` the files of a directory before the first boot, which is much faster than `copy`. */
  async fillDisk(directory: string): Promise<void> {
    const options = ["-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", directory];
    await mustRun(["mke2fs", ...options, this.directory.join("data.img"), "2G"]);
  }

  async boot(): Promise<void> {
    await mustRun([VM, "start"], this.options);
  }

  async cutPower(): Promise<void> {
    await mustRun([VM, "cut"], this.options);
  }

  /** Runs a script as root in `/root`, up to its first failing command. */
  attempt(script: string): Promise<ProgramResult> {
    return runText([VM, "ssh", `set -eo pipefail\n${script}`], this.options);
  }

  /** Runs a script that must succeed, and returns its standard output. */
  async shell(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`exit code ${code} from:\n${script}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Repeats a script until it succeeds. */
  waitFor(script: string): Promise<void> {
    return waitUntil(async () => (await this.attempt(script)).code === 0, script, {
      intervalMs: POLL_INTERVAL_MS,
      timeoutMs: GUEST_TIMEOUT_MS,
    });
  }

  /** Copies files or directories from the host's directory `from` into the guest's directory `to`. */
  async copy(names: readonly string[], to: string, from: string = PROJECT): Promise<void> {
    const extract = shellWord(`mkdir -p ${shellWord(to)} && tar -xof - -C ${shellWord(to)}`);
    const script = `tar -cf - "$@" | "$0" ssh ${extract}`;
    await mustRun(["bash", "-o", "pipefail", "-c", script, VM, ...names], {
      ...this.options,
      cwd: from,
    });
  }

  /** Forwards a loopback port or a Unix socket of the host to one of the guest. */
  async forward(local: number | string, remote: number | string): Promise<void> {
    await mustRun([VM, "forward", String(local), String(remote)], this.options);
  }

  /** Forwards a loopback port of the guest to one of the host. */
  async reverse(remote: number, local: number): Promise<void> {
    await mustRun([VM, "reverse", String(remote), String(local)], this.options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cutPower();
    await this.directory[Symbol.asyncDispose]();
  }
}
