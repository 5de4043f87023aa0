/** A node in the environment of the systemd unit. `tests/guest/server.ts` runs the unit itself. */
import { readProcFile } from "../../../lib/os/proc_file.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { installMachine, instanceSetting } from "../../support/guides/many_cores_guide.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { mustRun } from "../../support/processes/run.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const UNIT = Deno.readTextFileSync(new URL("../../../deploy/takhin.service", import.meta.url));
const valuesOf = (key: string): string[] => UNIT.match(new RegExp(`(?<=^${key}=).*`, "gm"))!;

/** Maps each expected error message to a script that deletes or corrupts files. */
const FAULTS = {
  "takhin-identity/directory.id": "rm -r *",
  "is corrupt": "sed -i s/PLAINTEXT/plaintext/ __cluster_metadata-0/*.log",
  "meta.properties": "rm -f meta.properties.*; echo nonsense >meta.properties",
};

const onLinux = { ignore: Deno.build.os !== "linux" };

Deno.test(
  "the unit retries a failed start, unless data is missing or corrupt",
  onLinux,
  async () => {
    await using directory = await TemporaryDirectory.create();
    const paths = valuesOf("StateDirectory").map((name) => directory.join(name));
    const options = { dataDirectory: paths[0], environment: { STATE_DIRECTORY: paths.join(":") } };
    const assertFails = async (
      message: string,
      code: number,
      environment = options.environment,
    ) => {
      await using node = NodeProcess.launch({ ...options, environment });
      assertEquals(await node.exitCode, code, message);
      assertStringIncludes(await node.stderr, message);
    };
    await using first = await NodeProcess.start(options);
    await first.logged("found no data; creating a new cluster");
    await assertFails("in use by another process", 2);
    assertEquals(await first.stop(), 0);
    await Deno.rename(paths[0], directory.join("intact"));
    for (const [message, fault] of Object.entries(FAULTS)) {
      const script = `rm -rf takhin; cp -a intact takhin; cd takhin; ${fault}`;
      await mustRun(["sh", "-ec", script], { cwd: directory.path });
      await assertFails(message, Number(valuesOf("RestartPreventExitStatus")));
    }
    // The unit of an earlier release gets the code that it knows.
    await assertFails("meta.properties", 2, { STATE_DIRECTORY: paths[0] });
  },
);

Deno.test(
  "an instance of the template has separate directories, and registers its machine",
  onLinux,
  async () => {
    await using directory = await TemporaryDirectory.create();
    await installMachine(directory.path, 1);
    const shared = ["StateDirectory", "LogsDirectory"].flatMap((key) => {
      const [own, other] = [11, 12].map((id) => instanceSetting(directory.path, id, key));
      assertEquals(own.length, valuesOf(key).length, key);
      assertEquals(instanceSetting(directory.path, 11, `${key}Mode`), valuesOf(`${key}Mode`));
      return own.filter((name) => [...other, ...valuesOf(key)].includes(name));
    });
    assertEquals(shared, ["takhin-remote"]);
    assertEquals(
      instanceSetting(directory.path, 11, "ExecStart").join(" "),
      valuesOf("ExecStart")[0].replace("server.", "broker-11."),
    );

    const paths = instanceSetting(directory.path, 11, "StateDirectory").map((name) =>
      directory.join(name)
    );
    const environment = { STATE_DIRECTORY: paths.join(":") };
    await using _ = await NodeProcess.start({ dataDirectory: paths[0], environment });
    assert(Deno.statSync(`${paths[2]}/directory.id`).isFile);
    const log = await Deno.readFile(`${paths[0]}/__cluster_metadata-0/${"0".repeat(20)}.log`);
    const bootId = readProcFile("/proc/sys/kernel/random/boot_id")!.replace("-", "");
    assert(log.toHex().includes(`${bootId.slice(0, 12)}8`), "no registration has the boot ID");
  },
);
