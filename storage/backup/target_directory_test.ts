import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { CompactedLog } from "../testing/cleaning.ts";
import { LogSource, SNAPSHOT_DIRECTORY, takeSnapshot } from "../testing/snapshots.ts";
import { verifySnapshot } from "./verify.ts";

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
