import { systemClock } from "../async/clock.ts";
import { assert, assertEquals, assertThrows } from "../testing/assert.ts";
import { FileSystemError, type MemoryFiles } from "../testing/memory_files.ts";
import { WindowsDisk } from "../testing/windows_files.ts";
import { finishRenames, removeWhenClosed, retryWhileBusy } from "./busy_files.ts";

const NAMES = ["a.index", "a.log", "inner/b"];
const pathsIn = (directory: string) => NAMES.map((name) => `/data/${directory}/${name}`);

Deno.test("a directory with an open file is renamed completely or not at all, wherever a crash occurs", () => {
  const { files, memory, denied } = new WindowsDisk();
  for (const path of pathsIn("old")) memory.putText(path, "x");
  const file = files.openRead("/data/old/a.log");
  const crashes: MemoryFiles[] = [];
  memory.failure = () => {
    crashes.push(memory.copy());
    return null;
  };
  files.rename("/data/old", "/data/new");
  memory.failure = () => null;
  assertEquals([memory.paths, denied], [pathsIn("new"), ["/data/old/a.log"]]);
  assertEquals(file.readAt(new Uint8Array(1), 0), 1);
  assert(crashes.length > NAMES.length);
  for (const crashed of crashes) {
    finishRenames(crashed, "/data");
    const [{ name }, ...others] = crashed.list("/data");
    assertEquals([crashed.paths, others], [pathsIn(name), []]);
  }
});

Deno.test("an operation on a busy file is retried, and a disk error is not", async () => {
  const codes = ["EBUSY", "EBUSY", null, "ENOTEMPTY", null, "EIO", null];
  const run = () => {
    const code = codes.shift();
    if (code) throw new FileSystemError(code, "/a");
  };
  retryWhileBusy(run);
  await removeWhenClosed(
    { ...systemClock, schedule: (_, next) => systemClock.schedule(0, next) },
    () => Promise.try(run),
  );
  assertThrows(() => retryWhileBusy(run), FileSystemError, "EIO");
  assertEquals(codes, [null]);
});

Deno.test("a directory whose files cannot be moved leaves no pending rename", () => {
  const { files, memory } = new WindowsDisk();
  memory.putText("/data/old/a.log", "x");
  memory.putText("/data/takhin-pending-renames/desktop.ini", "x");
  memory.failure = (operation, path) =>
    operation === "rename" ? new FileSystemError("EPERM", path) : null;
  assertThrows(() => files.rename("/data/old", "/data/new"), FileSystemError, "EPERM");
  assertEquals([memory.paths, memory.list("/data").length], [["/data/old/a.log"], 1]);
});
