/** What is on the device, and when: files, the names that directories have for them, whole disks. */
import { assertEquals } from "../testing/assert.ts";
import { isOutOfDescriptors, joinPath, systemFiles, tellsSyncErrors } from "./files.ts";
import { MemoryFiles } from "../testing/memory_files.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

async function withFolder(run: (folder: string) => void | Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    await run(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("files: one that is closed while it is being synced is synced to the end", () =>
  withFolder(async (folder) => {
    const file = systemFiles.openWrite(joinPath(folder, "a"));
    file.writeAt(bytes("a"), 0);
    const synced = [file.syncData(), file.syncData()];
    file.close();
    await Promise.all(synced);
  }));

Deno.test("files: a directory is synced, and one that is gone needs it no more", () =>
  withFolder(async (folder) => {
    for (const path of [folder, joinPath(folder, "gone")]) {
      systemFiles.syncDirectory(path);
      await systemFiles.syncDirectoryInBackground(path);
    }
  }));

Deno.test({
  name: "files: the whole disk is synced where the system says whether that went well",
  ignore: !systemFiles.canSyncDisk, // On other systems than Linux, and with old kernels.
  fn: () => withFolder((folder) => systemFiles.syncDisk(folder)),
});

Deno.test("files: Linux says so from version 5.8 on", () => {
  const releases = ["4.19.0-26-amd64", "5.7.19", "5.8.0", "5.15.0-1", "6.1.0"];
  assertEquals(releases.map(tellsSyncErrors), [false, false, true, true, true]);
});

/** Writes to a file while it is synced, when nothing more can be opened. */
const WITHOUT_DESCRIPTORS = `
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
  name: "files: without a descriptor to spare, a file is written while it is being synced",
  ignore: Deno.build.os !== "linux", // Elsewhere the runtime needs one, and the write is tried again.
  fn: () =>
    withFolder(async (folder) => {
      const script = joinPath(folder, "script.ts");
      await Deno.writeTextFile(script, WITHOUT_DESCRIPTORS);
      const module = new URL("./files.ts", import.meta.url).href;
      const config = new URL("../../deno.json", import.meta.url).pathname;
      // What it covers it could not write down.
      const limited = `unset DENO_COVERAGE_DIR && ulimit -n 100 && exec "$0" "$@"`;
      const run = ["run", "--no-check", "--allow-all", `--config=${config}`, script, module];
      const { stdout, stderr } = await new Deno.Command("sh", {
        args: ["-c", limited, Deno.execPath(), ...run, joinPath(folder, "a")],
      }).output();
      const said = new TextDecoder();
      assertEquals([said.decode(stdout), said.decode(stderr)], ["true\n10\n", ""]);
    }),
});

Deno.test("isOutOfDescriptors(): a file that the runtime holds for its sync is busy for lack of them", () => {
  assertEquals(isOutOfDescriptors(new Deno.errors.Busy("file busy")), true);
});

Deno.test("memory files: names that were not synced can be lost, and renames undone", () => {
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
