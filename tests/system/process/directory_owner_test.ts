/** Offline commands that root runs on another user's directories. Only root can set that up. */
import { run } from "../../../cli/testing/run.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { outputOf } from "../../support/processes/run.ts";
import { Site, succeeded } from "../remote_restore/fixture.ts";

const OWNER = "4711:4712";
const options = { ignore: Deno.build.os !== "linux" || Deno.uid() !== 0 };

/** Returns a stopped node whose files belong to `OWNER`, and helpers for them. */
async function stoppedNode(site: Site) {
  {
    await using cluster = await site.start("data", 1);
    const { create, produce } = site.clientOf(cluster);
    await create("orders", ["-p", "1"], "remote.storage.enable=true", "segment.ms=1");
    for (const record of ["first", "second", "third"]) await produce("orders", [record]);
    await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("orders"));
    await site.untilUploaded({ orders: 3 });
  }
  const shell = (script: string) => outputOf(["sh", "-ec", script], { cwd: site.directory.path });
  await shell(`mkdir empty; chown -R ${OWNER} .`);
  const assertOwner = async (paths: string, owner = OWNER) =>
    assertEquals(await shell(`find ${paths} -printf '%U:%G %p\\n' | sed '/^${owner} /d'`), "");
  return { data: site.directory.join("data/node-1"), shell, assertOwner };
}

Deno.test("root leaves its repairs and recoveries to the directory's owner", options, async () => {
  await using site = await Site.create();
  const { data, shell, assertOwner } = await stoppedNode(site);
  await shell(`mkdir outside; touch outside/file; ln -s "$PWD/outside" ${data}/orders-0/link`);
  for (const [record, path] of [["first", data], ["second", `${data}/orders-0`]]) {
    await shell(`sed -i s/${record}/${record.toUpperCase()}/ ${data}/orders-0/*.log`);
    assertStringIncludes(succeeded(await run("log", "repair", path, "--apply")), "Saved corrupt");
    await assertOwner("data");
  }
  // Recovery accepts a single voter only if its metadata log is corrupt.
  await shell(`sed -i s/orders/ORDERS/ ${data}/__cluster_metadata-0/*.log`);
  for (const flags of [[], ["--apply"]]) {
    await shell(`rm ${data}/.lock`);
    succeeded(await run("cluster", "recover", data, ...flags));
    await assertOwner("data");
  }
  await shell(`chown 5000 ${data}; rm ${data}/.lock`);
  await run("cluster", "recover", data);
  await assertOwner(`${data}/.lock`);
  // A mistyped path must not give root's other files away.
  assertEquals((await run("cluster", "recover", site.directory.path)).code, 1);
  assertEquals((await run("log", "repair", site.directory.path, "--apply")).code, 2);
  await assertOwner("outside", "0:0");
});

Deno.test("root leaves restored files to the directory's owner", options, async () => {
  await using site = await Site.create();
  const { data, shell, assertOwner } = await stoppedNode(site);
  const snapshot = site.directory.join("snapshot");
  await shell(`rm ${data}/.lock`);
  succeeded(await run("snapshot", "create", "--all-topics", "--log-dirs", data, "--to", snapshot));
  await assertOwner("data");
  await shell("rm -r data; touch empty/.lock");
  for (const [target, snapshotOwner] of [["empty", "0:0"], ["new/nested", "5000:5000"]]) {
    await shell(`chown -R ${snapshotOwner} snapshot`);
    succeeded(await run("snapshot", "restore", snapshot, "--to", site.directory.join(target)));
    await assertOwner("snapshot", snapshotOwner);
  }
  succeeded(await site.restore("remote/nested", "--apply", "--force"));
  await assertOwner("empty new remote store");
  await shell("mkdir root");
  const restored = await run("snapshot", "restore", snapshot, "--to", site.directory.join("root"));
  assertStringIncludes(succeeded(restored), "The files belong to root");
});
