/** A node without an identity file, whose data disk is sometimes not mounted. */
import { run } from "../../../cli/testing/run.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { DataMissingError } from "../../../server/missing_directories.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { mustRun, outputOf } from "../../support/processes/run.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { whyMountUnavailable } from "../../support/small_disk.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { succeeded } from "../remote_restore/fixture.ts";

const options = { ignore: Deno.build.os !== "linux" };

/** Simulates a disk at "my disk", whose files are in "detached" while it is not mounted. */
class Machine implements AsyncDisposable {
  readonly logger = new LogRecorder();
  private isMounted = true;

  private constructor(readonly root: TemporaryDirectory) {}

  static async create(): Promise<Machine> {
    const root = await TemporaryDirectory.create();
    for (const name of ["my disk", "detached"]) await Deno.mkdir(root.join(name));
    return new Machine(root);
  }

  toggleMount(): void {
    this.isMounted = !this.isMounted;
    const [disk, detached, other] = ["my disk", "detached", "x"].map((each) =>
      this.root.join(each)
    );
    for (const [from, to] of [[disk, other], [detached, disk], [other, detached]]) {
      Deno.renameSync(from, to);
    }
  }

  /** Starts and stops a node, and returns its cluster ID. */
  async start(data = "my disk/data", state = "state"): Promise<string> {
    const disk = Deno.realPathSync(this.root.join("my disk")).replaceAll(" ", "\\040");
    const mounts = ["/", ...this.isMounted ? [disk] : []].map((path) => `1 1 0:1 / ${path} rw\n`);
    await using broker = await startBroker({
      config: { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": this.root.join(data) },
      logger: this.logger,
      stateDirectory: this.root.join(state),
      readProcFile: (path) => path === "/proc/self/mountinfo" ? mounts.join("") : null,
    });
    return broker.clusterId;
  }

  async shell(script: string): Promise<string> {
    return (await outputOf(["sh", "-ec", script], { cwd: this.root.path })).trim();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.root[Symbol.asyncDispose]();
  }
}

Deno.test(
  "unmounted disk: no node starts until it is mounted, or the record is deleted",
  options,
  async () => {
    await using machine = await Machine.create();
    machine.toggleMount();
    await machine.start("my disk/hidden");
    machine.toggleMount();
    await machine.shell("ln -s 'my disk' link");
    const paths = ["my disk/data", "my disk/hidden", "link/other"];
    const clusterIds = [];
    for (const path of paths) clusterIds.push(await machine.start(path));
    machine.toggleMount();
    for (const path of paths) {
      await assertRejects(
        () => machine.start(path),
        DataMissingError,
        "my disk, which is not mounted",
      );
    }
    assertEquals(await machine.shell("ls 'my disk'"), "hidden");
    machine.toggleMount();
    for (const [i, path] of paths.entries()) assertEquals(await machine.start(path), clusterIds[i]);
    machine.toggleMount();
    const { message } = await assertRejects(() => machine.start(), DataMissingError);
    await Deno.remove(message.split("delete ")[1], { recursive: true });
    for (const path of paths) await machine.start(path);
  },
);

Deno.test(
  "unmounted disk: a directory may be deleted, restored or moved on purpose",
  options,
  async () => {
    await using machine = await Machine.create();
    const records = () => machine.shell("find . -path './state/*' -type f | wc -l");
    await machine.start("system");
    assertEquals(await machine.shell("ls"), "detached\nmy disk\nsystem");
    for (const path of ["my disk/first", "my disk/data", "my disk/data"]) {
      await machine.shell("rm -rf 'my disk'/*");
      await machine.start(path);
      assertEquals(await records(), "1");
    }
    const [data, snapshot] = ["my disk/data", "snapshot"].map((each) => machine.root.join(each));
    succeeded(
      await run("snapshot", "create", "--all-topics", "--log-dirs", data, "--to", snapshot),
    );
    const replacements = [
      () => machine.shell("cp -a detached/data 'my disk'"),
      async () => succeeded(await run("snapshot", "restore", snapshot, "--to", data)),
    ];
    for (const replace of replacements) {
      machine.toggleMount();
      await replace();
      await machine.start();
      assertEquals(await records(), "0");
      await machine.shell("rm -r 'my disk'/data");
      machine.toggleMount();
      await machine.start();
    }
  },
);

Deno.test(
  "unmounted disk: a node starts with a warning if it has no usable home directory",
  options,
  async () => {
    await using machine = await Machine.create();
    await machine.shell("touch file");
    await machine.start("system", "file/state");
    const warnings = () =>
      machine.logger.of("failed to record the mount point of the data directory");
    assertEquals(warnings().length, 0);
    await machine.start("my disk/data", "file/state");
    assertEquals(warnings().length, 1);
  },
);

Deno.test("unmounted disk: `start` and `config check` notice a real mount", {
  ignore: await whyMountUnavailable() !== null,
}, async () => {
  await using root = await TemporaryDirectory.create();
  const disk = root.join("disk");
  const environment = { HOME: root.join("home"), XDG_STATE_HOME: "" };
  await Deno.mkdir(disk);
  await mustRun(["mount", "-t", "tmpfs", "tmpfs", disk]);
  try {
    await using _node = await NodeProcess.start({ dataDirectory: disk, environment });
  } finally {
    await mustRun(["umount", disk]);
  }
  for (const command of [["start", "--port=0"], ["config", "check"]]) {
    const { code, stderr } = await runProgram([...command, `--set=log.dirs=${disk}`], {
      environment,
    });
    assertEquals(code, 2);
    assertStringIncludes(stderr, `log.dirs: the data of ${disk} is on the disk at ${disk}`);
  }
});
