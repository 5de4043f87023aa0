import {
  assert,
  assertEquals,
  assertNotEquals,
  assertRejects,
  assertThrows,
} from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { spawn } from "../../../tests/support/processes/spawn.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import type { Change } from "../model/stores.ts";
import { loadLmdb } from "./lmdb.ts";
import { LmdbBackend } from "./lmdb_backend.ts";
import { openLmdbStorage } from "./lmdb_storage.ts";
import { StateDirectory } from "./state_directory.ts";
import { at, bytes, DEFINITION, text } from "./testing/fixtures.ts";

const open = (path: string, bootId: string | null = "boot", application = "shop") =>
  openLmdbStorage(path, application, { clock: new ManualClock(), bootId });

async function writeTasks(
  path: string,
  taskIds: readonly string[],
  bootId: string | null = "boot",
): Promise<string> {
  const storage = await open(path, bootId);
  for (const taskId of taskIds) (await storage.open(taskId, DEFINITION)).commit(at(5));
  await storage.close();
  return storage.processId;
}

async function localTasks(path: string, bootId: string | null = "boot"): Promise<string[]> {
  const storage = await open(path, bootId);
  const taskIds = [...storage.localTasks().keys()].sort();
  await storage.close();
  return taskIds;
}

const namesIn = (path: string) => Array.from(Deno.readDirSync(path), ({ name }) => name).sort();

Deno.test("lmdb state: the process ID and cleanly closed tasks survive a reboot", async () => {
  await using directory = await TemporaryDirectory.create();
  const taskIds = ["../a/b", "A", "a", "x".repeat(300)];
  const processId = await writeTasks(directory.path, taskIds);
  const storage = await open(directory.path, "next boot");
  assertEquals(storage.processId, processId);
  assertEquals(storage.localTasks(), new Map(taskIds.map((taskId) => [taskId, 5])));
  await storage.close();
  assertEquals(namesIn(directory.path), ["shop-state"]);
});

Deno.test("lmdb state: a task that was not closed survives only within a known boot", async () => {
  const cases = [["1", "1", ["0"]], ["1", "2", []], ["1", null, []], [null, null, []]] as const;
  for (const [before, after, expected] of cases) {
    await using directory = await TemporaryDirectory.create();
    await writeTasks(directory.path, ["0"], before);
    await new StateDirectory(directory.path, "shop", before).markOpen("0");
    assertEquals(await localTasks(directory.path, after), [...expected]);
  }
});

Deno.test("lmdb state: a task whose database is truncated or missing is discarded", async () => {
  await using directory = await TemporaryDirectory.create();
  await writeTasks(directory.path, ["intact", "missing", "truncated"]);
  const files = new StateDirectory(directory.path, "shop", null);
  await Deno.remove(files.databasePath("missing"));
  await Deno.truncate(files.databasePath("truncated"), 100);
  assertEquals(await localTasks(directory.path), ["intact"]);
});

Deno.test("lmdb state: other files and other applications in the directory are left alone", async () => {
  await using directory = await TemporaryDirectory.create();
  const processId = await writeTasks(directory.path, ["0"]);
  const foreign = ["notes.txt", "task-0-0123456789abcdef.json", "task-0.mdb"];
  for (const name of foreign) {
    await Deno.writeTextFile(directory.join("shop-state", name), '{"taskId":"0"}');
  }
  const shop = await open(directory.path);
  const billing = await open(directory.path, "boot", "billing");
  assertNotEquals(billing.processId, processId);
  assertEquals(billing.localTasks(), new Map());
  await billing.removeUnused(0);
  await billing.close();
  assertEquals(shop.localTasks(), new Map([["0", 5]]));
  await shop.removeUnused(0);
  await shop.close();
  assertEquals(
    namesIn(directory.join("shop-state")),
    ["instance.mdb", "instance.mdb-lock", "process-id", ...foreign].sort(),
  );
});

Deno.test("lmdb state: a second instance in the same process is rejected until the first closes", async () => {
  await using directory = await TemporaryDirectory.create();
  const first = await open(directory.path);
  for (const path of [directory.path, directory.join("shop-state", "..")]) {
    await assertRejects(() => open(path), Error, 'is locked by another instance of "shop"');
  }
  const store = (await first.open("0", DEFINITION)).keyValue("table");
  await first.close();
  assertThrows(() => store.get(bytes("k")), Error, "closed");
  assertThrows(() => [...store.range(null, null)], Error, "closed");
  await assertRejects(() => first.open("0", DEFINITION), Error, "closed");
  await (await open(directory.path)).close();
});

Deno.test("lmdb state: a commit that fails halfway writes nothing", async () => {
  await using directory = await TemporaryDirectory.create();
  const database = (await loadLmdb()).open(directory.join("task.mdb"));
  const backend = new LmdbBackend(database, DEFINITION, new ManualClock(), () => database.close());
  function* failing(): Generator<Change> {
    yield { key: bytes("k"), value: bytes("v"), timestamp: 0 };
    throw new Error("disk full");
  }
  assertThrows(() => backend.commit(new Map([["table", failing()]]), at(1)), Error, "disk full");
  assertEquals([backend.entries("table").has(bytes("k")), backend.positions.size], [false, 0]);
  await backend.close();
});

Deno.test("lmdb state: the error for a missing package says how to install it", async () => {
  const load = () => Promise.reject(new Error("Cannot find package"));
  await assertRejects(() => loadLmdb(load), Error, 'Run "npm install lmdb"');
});

/** Returns the last position that the process reported as committed. */
async function killWhileCommitting(path: string): Promise<number> {
  const args = ["run", "--allow-all", import.meta.resolve("./testing/committer.ts"), path];
  await using child = spawn([Deno.execPath(), ...args], { stderr: "inherit" });
  let output = "";
  for await (const chunk of child.stdout) {
    if (output === "") {
      await assertRejects(() => open(path), Error, "is locked");
      child.kill("SIGKILL");
    }
    output += text(chunk);
  }
  const { success, signal } = await child.status;
  // Windows reports only an exit code.
  assertEquals([success, signal], [false, Deno.build.os === "windows" ? null : "SIGKILL"]);
  return Number(output.trim().split("\n").at(-1));
}

Deno.test({
  name: "lmdb state: after kill -9 the lock is free and the state is that of a commit",
  ignore: Deno.build.os !== "linux",
  async fn() {
    await using directory = await TemporaryDirectory.create();
    // The tests' permissions do not include /proc.
    const { stdout } = await new Deno.Command("cat", { args: ["/proc/sys/kernel/random/boot_id"] })
      .output();
    await killWhileCommitting(directory.path);
    const reported = await killWhileCommitting(directory.path);
    const storage = await open(directory.path, text(stdout).trim());
    const state = await storage.open("0", { ...DEFINITION, ageMsMax: Infinity });
    const position = state.positions.get("changelog-0")!;
    assert(position === reported || position === reported + 1, `${position} after ${reported}`);
    const windows = state.window("windows");
    const entries = [
      ...state.keyValue("table").range(null, null),
      ...windows.scan(0, Infinity),
      ...windows.fetch(bytes("199"), 0, Infinity),
    ];
    assertEquals(entries.map(({ value }) => text(value)), Array(401).fill(`${position}`));
    await storage.close();
  },
});

Deno.test("lmdb state: a task without stores has no files", async () => {
  await using directory = await TemporaryDirectory.create();
  const storage = await open(directory.path);
  const before = namesIn(`${directory.path}/shop-state`);
  await (await storage.open("stateless", { ...DEFINITION, stores: [] })).close();
  assertEquals(namesIn(`${directory.path}/shop-state`), before);
  await storage.close();
});

Deno.test("lmdb state: a directory that is a file, or is deleted while in use, is explained", async () => {
  await using directory = await TemporaryDirectory.create();
  const message = "Failed to use the state directory";
  await Deno.writeTextFile(`${directory.path}/file`, "");
  await assertRejects(() => open(`${directory.path}/file`), Error, message);
  const storage = await open(directory.path);
  await storage.open("task", DEFINITION);
  await Deno.remove(`${directory.path}/shop-state`, { recursive: true });
  await assertRejects(() => storage.close(), Error, message);
});
