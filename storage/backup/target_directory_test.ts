import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { CompactedLog } from "../testing/cleaning.ts";
import { LogSource, SNAPSHOT_DIRECTORY, takeSnapshot } from "../testing/snapshots.ts";
import { verifySnapshot } from "./verify.ts";
import { contentsOf, fillDirectory, isNodeFile } from "./target_directory.ts";

Deno.test("createSnapshot() removes only its own files after a failure", async () => {
  const { log, test: { files } } = new CompactedLog().segment("a=1");
  const source = new LogSource(() => log);
  source.beforeEnd = () => {
    files.putText(`${SNAPSHOT_DIRECTORY}/keys.txt`, "mine");
    files.putText(`${SNAPSHOT_DIRECTORY}/backup-2024/keys.txt`, "mine");
    throw new RangeError("the broker failed");
  };
  await assertRejects(() => takeSnapshot(files, source), RangeError);
  const names = files.list(SNAPSHOT_DIRECTORY).map(({ name }) => name);
  assertEquals(names.sort(), ["backup-2024", "keys.txt"]);
});

Deno.test("createSnapshot() rejects a directory that another command is writing to", async () => {
  const { log, test: { files } } = new CompactedLog().segment("a=1");
  const take = () => takeSnapshot(files, new LogSource(() => log));
  const results = await Promise.allSettled([take(), take()]);
  assertEquals(results.map(({ status }) => status), ["fulfilled", "rejected"]);
  assertEquals(verifySnapshot(files, SNAPSHOT_DIRECTORY).problems, []);
});

Deno.test("fillDirectory() yields to a process that found the directory empty at the same time", async () => {
  const files = new MemoryFiles();
  files.failure = (operation) => {
    if (operation === "open") files.putText("/target/other.incomplete", "");
    return null;
  };
  const target = {
    files,
    random: new SeededRandom(1),
    directory: "/target",
    isOwn: () => true,
    notEmptyError: () => new RangeError("not empty"),
  };
  await assertRejects(() => fillDirectory(target, () => Promise.resolve()), RangeError);
  assertEquals(files.paths, ["/target/other.incomplete"]);
});

Deno.test("contentsOf() ignores a missing directory, a lock file and lost+found", () => {
  const files = new MemoryFiles();
  assertEquals(contentsOf(files, "/target"), []);
  for (const name of [".lock", "lost+found/1", ".keys"]) files.putText(`/target/${name}`, "");
  assertEquals(contentsOf(files, "/target"), [".keys"]);
});

Deno.test("isNodeFile() accepts the files that a restore writes, but no similar names", () => {
  const own = ["__cluster_metadata-0", "meta.properties", "log-start-offset-checkpoint.tmp"];
  const others = ["__cluster_metadata-1", "meta.properties.old", "my.meta.properties", "orders-0"];
  assertEquals([...own, ...others].filter(isNodeFile), own);
});
