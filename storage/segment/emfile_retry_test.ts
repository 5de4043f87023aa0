import { assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { OpenFiles } from "./open_files.ts";

const PATHS = ["/data/a", "/data/b", "/data/c"];

/** Creates a file system that allows at most `descriptorsMax` open files. */
function filesWith(descriptorsMax: number): MemoryFiles {
  const files = new MemoryFiles();
  for (const path of PATHS) files.putText(path, path);
  files.failure = (operation, path) => {
    const isNeeded = operation === "open" || path.endsWith(".tmp");
    return isNeeded && files.openHandles >= descriptorsMax
      ? new FileSystemError("EMFILE", path)
      : null;
  };
  return files;
}

const owners = PATHS.map(() => ({}));

Deno.test("EMFILE retry: closes the least recently used file", () => {
  const files = filesWith(2);
  const open = new OpenFiles(files, 1000);
  PATHS.forEach((path, i) => open.use(owners[i], path));
  assertEquals(owners.map((owner) => open.has(owner)), [false, true, true]);
  const created = open.retryingFiles.openWrite("/data/d");
  assertEquals(owners.map((owner) => open.has(owner)), [false, false, true]);
  created.close();
  assertEquals(files.openHandles, 1);
});

Deno.test("EMFILE retry: throws if all open files are pinned", () => {
  const open = new OpenFiles(filesWith(2), 1000);
  open.pin(owners[0], PATHS[0]);
  open.pin(owners[1], PATHS[1]);
  const { code } = assertThrows(() => open.use(owners[2], PATHS[2]), FileSystemError);
  assertEquals([code, open.count], ["EMFILE", 2]);
  open.unpin(owners[0]);
  open.use(owners[2], PATHS[2]);
  assertEquals(owners.map((owner) => open.has(owner)), [false, true, true]);
});

Deno.test("EMFILE retry: other errors are thrown immediately and close no file", async () => {
  const files = filesWith(1000);
  const open = new OpenFiles(files, 1000);
  open.use(owners[0], PATHS[0]);
  files.failure = (_, path) => path === PATHS[1] ? new FileSystemError("EIO", path) : null;
  assertThrows(() => open.retryingFiles.openRead(PATHS[1]), FileSystemError, "EIO");
  await assertRejects(
    () => open.retryingFiles.removeInBackground(PATHS[1]),
    FileSystemError,
    "EIO",
  );
  assertEquals(open.count, 1);
});

Deno.test("EMFILE retry: also applies to background removal", async () => {
  const files = filesWith(1000);
  const open = new OpenFiles(files, 1000);
  open.use(owners[0], PATHS[0]);
  files.failure = (operation, path) =>
    operation === "remove" && files.openHandles > 0 ? new FileSystemError("ENFILE", path) : null;
  await open.retryingFiles.removeInBackground(PATHS[1]);
  assertEquals([files.exists(PATHS[1]), open.count], [false, 0]);
});
