/** A node in the environment of the systemd unit. `tests/guest/server.ts` runs the unit itself. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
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
