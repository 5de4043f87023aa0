/** A node in the environment of the systemd unit. `tests/guest/server.ts` runs the unit itself. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const UNIT = new URL("../../../deploy/takhin.service", import.meta.url);

// systemd separates paths with colons, which those of Windows contain.
Deno.test("start: the unit's node exits if its data is missing", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using directory = await TemporaryDirectory.create();
  const names = (await Deno.readTextFile(UNIT)).match(/(?<=^StateDirectory=).*/gm)!;
  const environment = { STATE_DIRECTORY: names.map((name) => directory.join(name)).join(":") };
  const options = { dataDirectory: directory.join("takhin"), environment };
  await using first = await NodeProcess.start(options);
  await first.logged("found no data; creating a new cluster");
  assertEquals(await first.stop(), 0);
  await Deno.rename(options.dataDirectory, directory.join("unmounted"));
  await using second = NodeProcess.launch(options);
  assertEquals(await second.exitCode, 2);
  assertStringIncludes(
    await second.stderr,
    `delete ${directory.path}/takhin-identity/directory.id`,
  );
});
