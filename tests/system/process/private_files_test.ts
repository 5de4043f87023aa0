/** Other users of the machine cannot read a node's records and secrets. */
import { run } from "../../../cli/testing/run.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { outputOf } from "../../support/processes/run.ts";
import { Site, succeeded } from "../remote_restore/fixture.ts";

const options = { ignore: Deno.build.os !== "linux" };

async function shell({ directory }: Site, script: string): Promise<string> {
  return (await outputOf(["sh", "-ec", script], { cwd: directory.path })).trim();
}

async function populate(site: Site): Promise<void> {
  await using cluster = await site.start("data", 1, { "initial.users": "admin:a long password" });
  const { create, produce } = site.clientOf(cluster);
  await create("orders", ["-p", "1"], "remote.storage.enable=true");
  await produce("orders", ["first"]);
  await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("orders"));
  await site.untilUploaded({ orders: 1 });
}

Deno.test("new data, snapshots, restores and directory stores are private", options, async () => {
  await using site = await Site.create();
  const path = (name: string) => site.directory.join(name);
  await populate(site);
  await shell(site, "mkdir -m 777 open-snapshot open-restored");
  for (const prefix of ["", "open-"]) {
    const snapshot = path(`${prefix}snapshot`);
    const source = ["--log-dirs", path("data/node-1")];
    succeeded(await run("snapshot", "create", "--all-topics", ...source, "--to", snapshot));
    succeeded(await run("snapshot", "restore", snapshot, "--to", path(`${prefix}restored`)));
  }
  succeeded(await site.restore("remote", "--apply", "--force"));
  assertEquals(await shell(site, "find data/node-1 snapshot restored remote -perm /077"), "");
  assertEquals(await shell(site, "find open-* -perm /077"), "open-restored\nopen-snapshot");
  assertEquals(await shell(site, "stat -c %a store; find store -perm /007"), "700");
});

Deno.test(
  "a node makes the world-readable data of an earlier release private",
  options,
  async () => {
    await using site = await Site.create();
    await populate(site);
    await shell(site, "cd data/node-1; touch notes; chmod -R go+rX .; chmod 1777 .");
    await using _cluster = await site.start("data", 1);
    const modes = "cd data/node-1; stat -c %a . notes orders-0 __cluster_metadata-0 bootstrap*";
    assertEquals((await shell(site, modes)).split("\n"), [
      "1777",
      "644",
      "700",
      "700",
      "600",
      "600",
    ]);
  },
);

Deno.test("a node keeps the access that only a group has, as with fsGroup", options, async () => {
  await using site = await Site.create();
  await populate(site);
  await shell(site, "cd data/node-1; chmod 2775 .; chmod 2770 orders-0");
  await using _cluster = await site.start("data", 1);
  assertEquals(await shell(site, "cd data/node-1; stat -c %a . orders-0"), "2775\n2770");
});
