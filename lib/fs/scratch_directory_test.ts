import { assertEquals, assertRejects, assertThrows } from "../testing/assert.ts";
import { systemFiles } from "./files.ts";
import {
  createScratchDirectory,
  isScratchPath,
  releaseScratchDirectory,
} from "./scratch_directory.ts";

function scratch(): Disposable & { readonly path: string } {
  const path = createScratchDirectory();
  return {
    path,
    [Symbol.dispose]() {
      releaseScratchDirectory(path);
      Deno.removeSync(path, { recursive: true });
    },
  };
}

Deno.test("isScratchPath() is true only inside a scratch directory, until it is released", () => {
  using directory = scratch();
  const { path } = directory;
  const inside = [path, `${path}/`, `${path}/a/b`];
  const outside = [`${path}2`, `${path}2/a`, `${path}/..`, `${path}/../other/a`, "data"];
  assertEquals([...inside, ...outside].filter(isScratchPath), inside);
  releaseScratchDirectory(path);
  assertEquals(inside.filter(isScratchPath), []);
});

Deno.test({
  name: "systemFiles: skips fsync only in a scratch directory",
  // Linux rejects an fsync of /dev/null, which reveals whether the call was made.
  ignore: Deno.build.os !== "linux",
  async fn() {
    using directory = scratch();
    const path = `${directory.path}/null`;
    Deno.symlinkSync("/dev/null", path);
    const skipping = systemFiles.openExisting(path);
    releaseScratchDirectory(directory.path);
    const syncing = systemFiles.openExisting(path);
    try {
      skipping.sync();
      await skipping.syncData();
      assertThrows(() => syncing.sync());
      await assertRejects(() => syncing.syncData());
    } finally {
      skipping.close();
      syncing.close();
    }
  },
});
