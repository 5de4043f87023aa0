/** Tests for syncing files, directories and whole file systems. */
import { fileURLToPath } from "node:url";
import { INITIALIZE_SIGNALS } from "../../tests/support/processes/descriptors.ts";
import { runText } from "../../tests/support/processes/run.ts";
import { assertEquals } from "../testing/assert.ts";
import { canSyncRange } from "./sync_range.ts";
import {
  errorCodeOf,
  isOutOfDescriptors,
  joinPath,
  reportsSyncErrors,
  systemFiles,
} from "./files.ts";
import { MemoryFiles } from "../testing/memory_files.ts";
import { replace } from "../testing/patches.ts";
import { fstatSync } from "node:fs";

const bytes = (text: string) => new TextEncoder().encode(text);

async function withDirectory(run: (directory: string) => void | Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    await run(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/**
 * Counts the calls of `method` on handles of `directory` that have completed when `run` does. The
 * effect of a sync is visible only after a power failure, so the call is observed instead.
 */
async function countSyncs(
  directory: string,
  method: "sync" | "syncData" | "syncDisk",
  run: () => void | Promise<void>,
): Promise<number> {
  const handle = systemFiles.openRead(directory);
  handle.close();
  const prototype = Object.getPrototypeOf(handle);
  const original: () => Promise<void> | undefined = prototype[method];
  const { ino } = Deno.statSync(directory);
  let count = 0;
  const restore = replace(prototype, method, {
    value(this: { fd: number }): void | Promise<void> {
      const record = (): void => {
        if (fstatSync(this.fd).ino === ino) count++;
      };
      return original.call(this)?.then(record) ?? record();
    },
  });
  try {
    await run();
    return count;
  } finally {
    restore();
  }
}

Deno.test("files: closing a file lets in-flight syncs finish", () =>
  withDirectory(async (directory) => {
    const file = systemFiles.openWrite(joinPath(directory, "a"));
    file.writeAt(bytes("a"), 0);
    const synced = [file.syncData(), file.syncData()];
    file.close();
    await Promise.all(synced);
  }));

Deno.test("files: closing a file lets in-flight writebacks finish", () =>
  withDirectory(async (directory) => {
    const path = joinPath(directory, "a");
    const file = systemFiles.openWrite(path);
    const content = new Uint8Array(10_000).fill(7);
    file.writeAt(content, 0);
    const written = [file.writeBack(0, 8192, false), file.writeBack(0, 8192, true)];
    const synced = file.syncData();
    file.close();
    await Promise.all([...written, synced]);
    assertEquals(systemFiles.readFile(path), content);
  }));

Deno.test({
  name: "files: an fsync fails if an earlier writeback of the file has failed",
  ignore: Deno.build.os !== "linux",
  fn: () =>
    withDirectory(async (directory) => {
      const file = systemFiles.openWrite(joinPath(directory, "a"));
      try {
        // The kernel rejects a negative position, unless the whole file is written instead.
        const failed = await file.writeBack(-1, 1, true).then(() => null, errorCodeOf);
        assertEquals(failed, canSyncRange(file.descriptor ?? -1) ? "EIO" : null);
        assertEquals(await file.syncData().then(() => null, errorCodeOf), failed);
      } finally {
        file.close();
      }
    }),
});

Deno.test("files: syncing a directory succeeds even if it does not exist", () =>
  withDirectory(async (directory) => {
    for (const path of [directory, joinPath(directory, "gone")]) {
      const counts = [
        await countSyncs(directory, "sync", () => systemFiles.syncDirectory(path)),
        await countSyncs(directory, "syncData", () => systemFiles.syncDirectoryInBackground(path)),
      ];
      assertEquals(counts, path === directory ? [1, 1] : [0, 0]);
    }
  }));

Deno.test({
  name: "files: syncDisk() succeeds if the system supports it",
  ignore: !systemFiles.canSyncDisk, // Requires Linux 5.8 or later.
  fn: () =>
    withDirectory(async (directory) => {
      assertEquals(
        await countSyncs(directory, "syncDisk", () => systemFiles.syncDisk(directory)),
        1,
      );
      const missing = systemFiles.syncDisk(joinPath(directory, "gone"));
      assertEquals(await missing.then(() => null, errorCodeOf), "ENOENT");
    }),
});

Deno.test("reportsSyncErrors() is true from Linux 5.8", () => {
  const releases = ["4.19.0-26-amd64", "5.7.19", "5.8.0", "5.15.0-1", "6.1.0"];
  assertEquals(releases.map(reportsSyncErrors), [false, false, true, true, true]);
});

/** A script that exhausts its file descriptors, then writes to a file during a sync. */
const WITHOUT_DESCRIPTORS = `
  ${INITIALIZE_SIGNALS}
  const { systemFiles } = await import(Deno.args[0]);
  const open = [systemFiles.openWrite(Deno.args[1])];
  open[0].writeAt(new Uint8Array(1), 0);
  console.log(open[0].descriptor !== null);
  try {
    for (;;) open.push(systemFiles.openRead(Deno.args[1]));
  } catch { /* The limit is reached. */ }
  const synced = open[0].syncData();
  await Promise.resolve();
  open[0].writeAt(new Uint8Array(10), 0);
  await synced;
  console.log(open[0].size());
`;

Deno.test({
  name: "files: a file is writable during a sync even with no spare descriptors",
  // On other systems the runtime needs a spare descriptor, and the write is retried.
  ignore: Deno.build.os !== "linux",
  fn: () =>
    withDirectory(async (directory) => {
      const script = joinPath(directory, "script.ts");
      await Deno.writeTextFile(script, WITHOUT_DESCRIPTORS);
      const module = new URL("./files.ts", import.meta.url).href;
      const config = fileURLToPath(new URL("../../deno.json", import.meta.url));
      const limited = `ulimit -n 100 && exec "$0" "$@"`;
      const run = ["run", "--no-check", "--allow-all", `--config=${config}`, script, module];
      const command = ["sh", "-c", limited, Deno.execPath(), ...run, joinPath(directory, "a")];
      const { stdout, stderr } = await runText(command);
      assertEquals([stdout, stderr], ["true\n10\n", ""]);
    }),
});

Deno.test("isOutOfDescriptors() is true for the runtime's Busy error", () => {
  assertEquals(isOutOfDescriptors(new Deno.errors.Busy("file busy")), true);
});

Deno.test("memory files: unsynced directory entries and renames can be lost", () => {
  const files = new MemoryFiles();
  const names = (of: MemoryFiles, path: string) => of.list(path).map(({ name }) => name);
  files.put("/a/old", bytes("1"));
  files.syncDirectory("/");
  files.put("/a/b/deep", bytes("2"));
  assertEquals(names(files.withSyncedNames(), "/a"), ["old"]);
  files.syncDirectory("/a");
  files.rename("/a/old", "/a/new");
  files.rename("/a/b", "/a/c");
  assertEquals(names(files.withSyncedNames(), "/a"), ["b", "old"]);
  files.syncDirectory("/a");
  const later = files.withSyncedNames();
  assertEquals([names(later, "/a"), names(later, "/a/c")], [["c", "new"], ["deep"]]);
});
