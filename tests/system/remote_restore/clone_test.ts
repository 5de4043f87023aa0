/** Real files, because a copy of a data directory differs from its original only in its inodes. */
import { cpSync, renameSync } from "node:fs";
import { TAKEOVER_KEY } from "../../../cluster/image/incarnation.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { STORE_KEY } from "../../../storage/remote/layout.ts";
import { Site } from "./fixture.ts";

Deno.test("a copy of a stopped node needs a takeover, but the node on a new path and port does not", async () => {
  await using site = await Site.create();
  const path = (name: string) => site.directory.join(name);
  const owner = async () => (await site.store.get(STORE_KEY))!.version;
  const isRejected = () => site.logged.some((line) => line.includes(`${TAKEOVER_KEY}=1`));
  const claims = async (data: string, configs = {}) => {
    const before = await owner();
    site.logged.length = 0;
    await using _ = await site.start(data, 1, configs);
    await waitUntil(async () => await owner() !== before || isRejected(), "the claim");
    return await owner() !== before;
  };
  {
    await using _ = await site.start("original", 1);
    await site.untilCheckpoint(() => true);
  }
  cpSync(path("original"), path("clone"), { recursive: true });
  assertEquals([await claims("clone"), await claims("clone")], [false, false]);
  renameSync(path("original"), path("moved"));
  assertEquals(await claims("moved"), true);
  assertEquals(await claims("clone", { [TAKEOVER_KEY]: "1" }), true);
});
