/** Runs the commands of docs/security/secure-a-cluster.md. */
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { forMachine, guideBlocks, GuideReader } from "../../support/guides/security_guide.ts";

const ONE_NODE = "Secure one node";
const THREE_NODES = "Secure three nodes";

/** Steps 3 and 4 for one node. `hasClientConfig` skips the file that step 3 starts with. */
async function assertAliceIsRestricted(
  reader: GuideReader,
  hasClientConfig = false,
): Promise<void> {
  const blocks = await guideBlocks(ONE_NODE, "3. Create a user and ACLs");
  await reader.follow(blocks.slice(hasClientConfig ? 1 : 0));
  const output = await reader.follow(await guideBlocks(ONE_NODE, "4. Verify"));
  assertStringIncludes(output, "hello\n");
  assertStringIncludes(output, "orders");
  assert(!output.includes("payroll"), output);
}

Deno.test("security guide: one node", async () => {
  await using reader = await GuideReader.create();
  await reader.follow(await guideBlocks(ONE_NODE, "1. Create certificates"));
  await reader.follow(await guideBlocks(ONE_NODE, "2. Start the node"));
  await reader.nodes[0].logged("takhin is ready");
  await assertAliceIsRestricted(reader);
});

Deno.test("security guide: the same file with --nodes 3, which stores no secret with the data", async () => {
  await using reader = await GuideReader.create();
  const key = new Uint8Array(32).fill(7).toBase64();
  await reader.follow(await guideBlocks(ONE_NODE, "1. Create certificates"));
  const flags = ["--nodes", "3", "--set", `takhin.encryption.keys=k=${key}`];
  await reader.follow(await guideBlocks(ONE_NODE, "2. Start the node"), 1, flags);
  await reader.nodes[0].logged("the cluster is ready");
  await assertAliceIsRestricted(reader);

  const output = await reader.shell(`
    takhin topic create secret --config takhin.encryption=true --command-config admin.properties
    echo encrypted | takhin produce secret --command-config admin.properties
    takhin consume secret --command-config admin.properties`);
  assertStringIncludes(output, "encrypted\n");
  const files = await reader.shell("cat data/node-?.properties");
  assertStringIncludes(files, "initial.users=${secret");
  for (const secret of ["change-me", key.slice(0, 40), "password="]) {
    assert(!files.includes(secret), `${secret} is in ${files}`);
  }
  assertEquals(await reader.nodes[0].stop(), 0);
});

/** Follows the three-node recipe, with `edit` applied to the nodes' configuration file. */
async function followThreeNodes(reader: GuideReader, edit = (file: string) => file): Promise<void> {
  await reader.follow(await guideBlocks(THREE_NODES, "1. Create certificates"));
  const [file, commands] = await guideBlocks(THREE_NODES, "2. Start the nodes");
  for (const id of [1, 2, 3]) await reader.follow([forMachine(edit(file), id), commands], id);
  await Promise.all(reader.nodes.map((node) => node.logged("takhin is ready")));
  const status = await reader.follow(await guideBlocks(THREE_NODES, "3. Verify"));
  assertEquals(status.match(/localhost:\d+/g)?.length, 3, status);
}

Deno.test("security guide: three nodes", async () => {
  await using reader = await GuideReader.create();
  await followThreeNodes(reader);
  await assertAliceIsRestricted(reader, true);
});

Deno.test("security guide: three nodes that authenticate to each other with a password", async () => {
  const page = await Deno.readTextFile(
    new URL("../../../docs/security/inter-node-authentication.md", import.meta.url),
  );
  const [, lines] = /^## Use a password\n[^]*?```properties\n([^`]*)```/m.exec(page)!;
  await using reader = await GuideReader.create();
  await followThreeNodes(reader, (file) =>
    file
      .replace("CONTROLLER:SSL,INTERNAL:SSL", "CONTROLLER:SASL_SSL,INTERNAL:SASL_SSL")
      .replace(/^super\.users=.*$/m, "super.users=User:admin;User:node")
      .replace(/(^.*ssl\.client\.auth.*\n){2}/m, lines));
  await reader.shell(`
    takhin topic create replicated --command-config admin.properties
    echo hello | takhin produce replicated --command-config admin.properties`);
});
