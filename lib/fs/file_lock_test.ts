import { relative } from "node:path";
import { spawn } from "../../tests/support/processes/spawn.ts";
import { assert, assertEquals, assertThrows } from "../testing/assert.ts";
import { constants } from "node:os";
import { lockFailure, lockFile, lockWithRuntime } from "./file_lock.ts";

/** A script that tries to lock a file, prints the outcome, and waits until it is stopped. */
const LOCKER = `
  import { lockFile } from "${new URL("./file_lock.ts", import.meta.url)}";
  const lock = lockFile(Deno.args[0]);
  await Deno.stdout.write(new TextEncoder().encode(lock === null ? "rejected" : "locked"));
  await Deno.stdin.read(new Uint8Array(1));
`;

async function withPath(run: (path: string) => void | Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await run(`${directory}/.lock`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Tries to lock `path` from another process and passes the outcome to `run`. */
async function otherProcess(
  path: string,
  run: (outcome: string, kill: () => Promise<void>) => void | Promise<void>,
): Promise<void> {
  await Deno.writeTextFile(`${path}.ts`, LOCKER);
  const deno = [Deno.execPath(), "run", "--quiet", "--no-lock", "--allow-ffi", "--allow-read"];
  const process = spawn([...deno, `${path}.ts`, path], { stdin: "piped", stderr: "inherit" });
  const output = process.stdout.getReader();
  const kill = async () => {
    process.kill("SIGKILL");
    await process.status;
  };
  try {
    const { value } = await output.read();
    await run(new TextDecoder().decode(value), kill);
  } finally {
    await process.stdin.close().catch(() => {}); // The process may have exited already.
    await output.cancel();
    await process.status;
  }
}

Deno.test("lockFile(): a file cannot be locked again until the lock is released", () =>
  withPath((path) => {
    const lock = lockFile(path);
    assert(lock !== null);
    assertEquals(lockFile(path), null);
    lock.release();
    lock.release();
    const again = lockFile(path);
    assert(again !== null);
    lock.release(); // Releasing the first lock again must not release the second.
    assertEquals(lockFile(path), null);
    again.release();
  }));

Deno.test("lockFile(): a lock covers all names of a file, and failed attempts do not drop it", () =>
  withPath(async (path) => {
    const directory = path.replace(/\/[^/]*$/, "");
    const byLink = `${directory}-link`;
    await Deno.symlink(directory, byLink);
    try {
      const lock = lockFile(path)!;
      await Deno.link(path, `${directory}/other-name`);
      const names = [
        relative(Deno.cwd(), path),
        `${directory}/./.lock`,
        `${byLink}/.lock`,
        `${directory}/other-name`,
      ];
      for (const name of names) assertEquals(lockFile(name), null, name);
      await otherProcess(path, (outcome) => assertEquals(outcome, "rejected"));
      lock.release();
      const again = lockFile(`${byLink}/.lock`)!;
      assertEquals(lockFile(path), null);
      again.release();
    } finally {
      await Deno.remove(byLink);
    }
  }));

Deno.test("lockFile(): the lock stays held after its file is deleted", () =>
  withPath((path) => {
    const lock = lockFile(path)!;
    Deno.removeSync(path);
    assertEquals(lockFile(path), null);
    lock.release();
    lockFile(path)!.release();
  }));

Deno.test("lockFile(): leaves the lock file empty", () =>
  withPath((path) => {
    Deno.writeTextFileSync(path, "old content");
    lockFile(path)!.release();
    assertEquals(Deno.readFileSync(path).length, 0);
  }));

Deno.test("lockFile(): throws if the directory does not exist", () =>
  withPath((path) => {
    assertThrows(() => lockFile(`${path}/none/.lock`), Error, "/none/.lock");
  }));

Deno.test("lockFile(): another process can lock the file only after it is released", () =>
  withPath(async (path) => {
    const lock = lockFile(path)!;
    await otherProcess(path, (outcome) => assertEquals(outcome, "rejected"));
    lock.release();
    await otherProcess(path, async (outcome, kill) => {
      assertEquals(outcome, "locked");
      assertEquals(lockFile(path), null);
      await kill();
      const ours = lockFile(path);
      assert(ours !== null, "killing the process released its lock");
      ours.release();
    });
  }));

Deno.test("lockFailure() distinguishes a held lock from a file system without locks", () => {
  const { EAGAIN, EACCES, ENOLCK } = constants.errno;
  assertEquals([lockFailure("/a", EAGAIN), lockFailure("/a", EACCES)], [null, null]);
  assertEquals(lockFailure("/a", ENOLCK)?.message.split(";")[0], "failed to lock /a (ENOLCK)");
});

Deno.test("lockWithRuntime() excludes a second holder until the first releases", () => {
  const path = Deno.makeTempFileSync();
  const first = lockWithRuntime(path)!;
  assertEquals(lockWithRuntime(path), null);
  first.release();
  lockWithRuntime(path)!.release();
  Deno.removeSync(path);
});
