/**
 * Stands in for a container engine: runs `install.sh` on a private overlay of this machine's root, and
 * then a command as the image's user, in new namespaces. Requires Linux and root.
 *
 * With `TEST_IMAGE_ROOT=DIR`, the overlay is of an image that is already installed in DIR.
 */
import { mustRun, type ProgramResult, runText } from "../../support/processes/run.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { sourceCommand } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

export const canRunSandbox = Deno.build.os === "linux" && Deno.uid() === 0;

/** This name and the alias `kafka` resolve only inside the sandbox. */
export const HOSTNAME = "3f2a9c1d7b40";
const ADDRESS = "10.77.0.2";

const RECIPE = Deno.readTextFileSync(`${PROJECT}deploy/Containerfile`);
const instruction = (name: string): string[] =>
  [...RECIPE.matchAll(new RegExp(`^${name} (.*)$`, "gm"))].map((match) => match[1]);

export const ENTRYPOINT: readonly string[] = JSON.parse(instruction("ENTRYPOINT")[0]);

const SETUP = `
set -eu
mount -t tmpfs tmpfs "$WORK"
cd "$WORK"
mkdir upper work root
mount -t overlay overlay -o "lowerdir=\${TEST_IMAGE_ROOT:-/},upperdir=upper,workdir=work" root
mount -t proc proc root/proc
mount -t tmpfs tmpfs root/tmp
mount --rbind /dev root/dev
hostname ${HOSTNAME}
ip link set lo up
ip address add ${ADDRESS}/32 dev lo
rm -f root/etc/hosts
printf '127.0.0.1 localhost\\n${ADDRESS} ${HOSTNAME} kafka\\n' >root/etc/hosts
if [ -z "\${TEST_IMAGE_ROOT:-}" ]; then
  bin=root/usr/local/libexec/takhin
  mkdir -p $bin/program root/source root/deno/cache
  touch root/deno/deno
  mount --bind -o ro "$PROJECT" root/source
  mount --bind -o ro "$DENO" root/deno/deno
  chmod 777 root/deno/cache
  mkdir root/deno/cache/npm
  mount --bind -o ro "$NPM_CACHE" root/deno/cache/npm
  printf '#!/bin/sh\\nDENO_DIR=/deno/cache exec /deno/deno %s "$@"\\n' "$ARGUMENTS" >$bin/program/takhin
  cp "$PROJECT"/deploy/container/*.sh $bin
  chmod 755 $bin/* $bin/program/takhin
  chroot root /usr/local/libexec/takhin/install.sh
fi
echo installed
exec sleep infinity`;

export class Sandbox implements AsyncDisposable {
  private readonly cleanup = new AsyncDisposableStack();
  private readonly programs: RunningProgram[] = [];
  private root = "";
  private pid = 0;

  private constructor(private readonly environment: Readonly<Record<string, string>>) {}

  static async create(environment: Readonly<Record<string, string>>): Promise<Sandbox> {
    const sandbox = new Sandbox(environment);
    try {
      await sandbox.install();
      return sandbox;
    } catch (error) {
      await sandbox[Symbol.asyncDispose]();
      throw error;
    }
  }

  private async install(): Promise<void> {
    const work = this.cleanup.use(await TemporaryDirectory.create());
    const [deno, ...args] = sourceCommand(PROJECT);
    const env = {
      WORK: work.path,
      PROJECT,
      DENO: deno,
      NPM_CACHE: JSON.parse((await runText([deno, "info", "--json"])).stdout).npmCache,
      ARGUMENTS: [...args.slice(0, -1), "--cached-only", "/source/main.ts"].join(" "),
    };
    // The end of the PID namespace kills every process in it.
    const unshare = ["unshare", "--mount", "--net", "--uts", "--pid", "--kill-child"];
    const holder = new RunningProgram("sandbox", [...unshare, "sh", "-c", SETUP], { env });
    await this.cleanup.use(holder).ready(/^installed$/);
    this.root = work.join("root");
    this.pid = holder.pid;
  }

  private asRoot(command: readonly string[]): string[] {
    const namespaces = ["--mount", "--net", "--uts", `--pid=/proc/${this.pid}/ns/pid_for_children`];
    return ["nsenter", `--target=${this.pid}`, ...namespaces, "chroot", this.root, ...command];
  }

  private asUser(command: readonly string[]): string[] {
    const [user] = instruction("USER");
    const path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    const variables = { PATH: path, HOME: "/var/lib/takhin", HOSTNAME, ...this.environment };
    return this.asRoot([
      ...["setpriv", `--reuid=${user}`, `--regid=${user}`, "--clear-groups", "env", "-i"],
      ...instruction("ENV"),
      ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
      ...command,
    ]);
  }

  start(command: readonly string[]): RunningProgram {
    const program = new RunningProgram("container", this.asUser(command));
    this.programs.push(program);
    return program;
  }

  /** Like `docker exec`, with a shell. */
  exec(script: string): Promise<ProgramResult> {
    return runText(this.asUser(["bash", "-ec", script]));
  }

  /** Like `docker cp`, creates a file that root owns. */
  async copy(path: string, content: Uint8Array, mode: string): Promise<void> {
    const script = `base64 -d >${path}.new && chmod ${mode} ${path}.new && mv ${path}.new ${path}`;
    await mustRun(this.asRoot(["sh", "-c", script]), { input: content.toBase64() });
  }

  /** Returns the value that `host_client.ts` produces and consumes through a published port. */
  async roundTrip(hostPort: number, port: number): Promise<string> {
    const output = await mustRun([
      ...["nsenter", `--target=${this.pid}`, "--net", Deno.execPath(), "run", "--allow-all"],
      ...[`${import.meta.dirname}/host_client.ts`, `${hostPort}`, ADDRESS, `${port}`],
    ]);
    return new TextDecoder().decode(output).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cleanup.disposeAsync();
    await Promise.all(this.programs.map((program) => program.waitForExit()));
  }
}
