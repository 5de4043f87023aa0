/**
 * Follows docs/operate/many-cores.md without systemd. Each machine is a directory and a boot ID. Its brokers run in
 * this process, from the files that the guide's commands create.
 */
import { run } from "../../../cli/testing/run.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import type { Broker } from "../../../server/broker.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { freePort, HOST } from "../processes/ports.ts";
import { mustRun } from "../processes/run.ts";
import { PROJECT } from "../processes/spawn.ts";
import type { TemporaryDirectory } from "../temporary_directory.ts";
import { blocksUnder } from "./code_blocks.ts";

export const RECIPE = "docs/operate/many-cores.md";

const [, CLUSTER] = blocksUnder("docs/operate/cluster.md", "On three machines");
const [INSTALL] = blocksUnder(RECIPE, "1. Install the template");
const [SHARED_KEYS, COPY_FILES] = blocksUnder(RECIPE, "2. Configure the brokers");

/** Runs steps 1 and 2 with `root` as the root directory. */
export async function installMachine(root: string, machine: number): Promise<void> {
  const adapt = (text: string) =>
    text.replace(/(?<!@)kafka-1/g, `kafka-${machine}`).replace("node.id=1", `node.id=${machine}`)
      .replace("11 12", `${machine}1 ${machine}2`).replaceAll("/etc/", `${root}/etc/`);
  const script = `
    sudo() { [ "$1" = systemctl ] || "$@"; }
    mkdir -p /etc/takhin /etc/systemd/system
    echo '${CLUSTER}${SHARED_KEYS}' >/etc/takhin/server.properties
    ${INSTALL}${COPY_FILES}`;
  await mustRun(["sh", "-ec", adapt(script)], { cwd: PROJECT });
}

/** Returns the words of a setting of the installed template. As in systemd, an empty value resets a list and its mode. */
export function instanceSetting(root: string, id: number, key: string): string[] {
  const path = `${root}/etc/systemd/system/takhin@.service`;
  const text = Deno.readTextFileSync(path) + Deno.readTextFileSync(`${path}.d/00-instance.conf`);
  const values = text.replaceAll("%i", `${id}`).replace(/^(\w+Directory)=$/gm, "$&\n$1Mode=").match(
    new RegExp(`(?<=^${key}=).*`, "gm"),
  )!;
  return values.slice(values.lastIndexOf("") + 1).flatMap((value) => value.split(" "));
}

/** The first digit of a node ID is its machine. */
export const machineOf = (id: number): number => Number(`${id}`[0]);

export class ManyCoreMachines implements Disposable {
  readonly brokers = new Map<number, Broker>();
  private readonly disks = new Map<number, MemoryFiles>();
  private readonly ports = new Map<string, number>();

  constructor(private readonly directory: TemporaryDirectory) {}

  root(machine: number): string {
    return this.directory.join(`kafka-${machine}`);
  }

  /** Two brokers that use the same port on one machine also conflict here. */
  private address(machine: number | string, port: string): string {
    return `${HOST}:${this.ports.getOrInsertComputed(`${machine}:${port}`, freePort)}`;
  }

  /** Starts or restarts a node. `edit` changes the text of its configuration. */
  async start(id: number, edit = (text: string) => text): Promise<void> {
    await this.brokers.get(id)?.close();
    const machine = machineOf(id);
    const root = this.root(machine);
    const file = id === machine
      ? "/etc/takhin/server.properties"
      : instanceSetting(root, id, "ExecStart").at(-1);
    const entries = edit(await Deno.readTextFile(root + file))
      .replace(/(?:0\.0\.0\.0|127\.0\.0\.1):(\d+)/g, (_, port) => this.address(machine, port))
      .replace(/kafka-(\d)\.example\.org:(\d+)/g, (_, host, port) => this.address(host, port))
      .replaceAll("/var/", `${root}/var/`).split("\n").filter(Boolean).map((line) =>
        line.split("=")
      );
    const config = Object.fromEntries(entries);
    assert(Object.keys(config).length === entries.length, `${file} repeats a key`);
    // The lock file needs a real directory, and only these are writable under the unit.
    for (const name of id === machine ? ["takhin"] : instanceSetting(root, id, "StateDirectory")) {
      await Deno.mkdir(`${root}/var/lib/${name}`, { recursive: true });
    }
    const broker = await startBroker({
      config: { ...config, "takhin.shutdown.redirect.ms": "0" },
      files: this.disks.getOrInsertComputed(id, () => new MemoryFiles()),
      bootId: `${machine}0000000-0000-4000-8000-000000000000`,
      httpAddress: this.address(machine, "8080"),
      mounts: [{ ...CONSOLE, http2: undefined }],
    });
    this.brokers.set(id, broker);
  }

  /** Runs lines of `takhin` commands on machine 2, and returns the output of the last. */
  async run(script: string): Promise<string> {
    let output = "";
    for (const line of script.trim().split("\n")) {
      const { code, out, err } = await run(
        ...line.split(" ").slice(1),
        "-b",
        this.address(2, "9092"),
      );
      assertEquals(code, 0, `${line}: ${err}`);
      output = out;
    }
    return output;
  }

  crash(machine: number): void {
    for (const [id, broker] of this.brokers) {
      if (machineOf(id) !== machine) continue;
      broker.abandon();
      this.brokers.delete(id);
    }
  }

  [Symbol.dispose](): void {
    for (const broker of this.brokers.values()) broker.abandon();
  }
}
