import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { spawn } from "../../tests/support/processes/spawn.ts";
import { assertEquals } from "../testing/assert.ts";
import { DirectoryStore } from "./directory_store.ts";
import { openStore } from "./open_store.ts";
import { assertFails, listAll, STORE_CASES, streamed, utf8 } from "./testing/store_suite.ts";

function test(name: string, run: (root: string) => Promise<void>): void {
  Deno.test(`directory store: ${name}`, async () => {
    const parent = await Deno.makeTempDir({ prefix: "takhin_store_" });
    try {
      await run(`${parent}/not yet/created`);
    } finally {
      await Deno.remove(parent, { recursive: true });
    }
  });
}

const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();

const IMPORT = `import { DirectoryStore } from "${import.meta.resolve("./directory_store.ts")}";`;

function startProcess(code: string): Deno.ChildProcess {
  const args = ["eval", "--no-check", `${IMPORT}${code}`];
  return spawn([Deno.execPath(), ...args], { stdin: "piped", stderr: "inherit" });
}

for (const [name, run] of Object.entries(STORE_CASES)) {
  test(name, (root) =>
    run({
      connect: (observer) => new DirectoryStore(root, observer),
      seed(keys) {
        for (const key of keys) {
          Deno.mkdirSync(dirname(`${root}/${key}`), { recursive: true });
          Deno.writeTextFileSync(`${root}/${key}`, "x");
        }
      },
    }));
}

test("openStore() decodes a file URL, and emptied directories are removed", async (root) => {
  const store = await openStore({ url: pathToFileURL(root).href, endpoint: null, region: null });
  await store.put("t/a/0/x", utf8("x"));
  assertEquals(Deno.readTextFileSync(`${root}/t/a/0/x`), "x");
  await store.delete(["t/a", "t/a/0/x/y"]);
  assertEquals(await listAll(store), ["t/a/0/x"]);
  await store.delete(["t/a/0/x"]);
  assertEquals(namesIn(root), [".staging"]);
  Deno.mkdirSync(`${root}/left/by/a/crash`, { recursive: true });
  assertEquals(await listAll(store, "", true), []);
});

test("a path that is not a directory is reported as misconfigured", async (root) => {
  Deno.mkdirSync(dirname(root));
  Deno.writeTextFileSync(root, "");
  await assertFails(new DirectoryStore(root).put("a", utf8("x")), "misconfigured", root);
});

test("a temporary file is hidden, and is removed only after its writer is killed", async (root) => {
  await using writer = startProcess(`
    async function* read() {
      yield new Uint8Array(1);
      console.log("writing");
      await Deno.stdin.read(new Uint8Array(1));
    }
    await new DirectoryStore(${JSON.stringify(root)}).put("torn", { size: 2, crc32c: 0, read });`);
  const output = writer.stdout.getReader();
  await output.read();
  const store = new DirectoryStore(root);
  await store.put("a", streamed(utf8("x")));
  assertEquals(await listAll(store), ["a"]);
  assertEquals(namesIn(`${root}/.staging`).length, 2);
  await assertFails(store.get(".staging/lock"), "misconfigured", "reserved");

  writer.kill("SIGKILL");
  await Promise.all([writer.status, output.cancel(), writer.stdin.close()]);
  await store.put("b", utf8("x"));
  assertEquals(namesIn(`${root}/.staging`), ["lock"]);
});

test("compare-and-swap loses no update between processes and threads", async (root) => {
  const increment = `
    const store = new DirectoryStore(${JSON.stringify(root)});
    for (let done = 0; done < 15;) {
      const { bytes: [count], version } = await store.get("counter");
      await store.put("counter", Uint8Array.of(count + 1), { condition: { version } })
        .then(() => done++, (error) => { if (error.failure !== "conflict") throw error; });
    }`;
  const store = new DirectoryStore(root);
  await store.put("counter", Uint8Array.of(0));
  const worker = `data:text/javascript,${encodeURIComponent(`${IMPORT}${increment};close()`)}`;
  const code = `new Worker(${JSON.stringify(worker)}, { type: "module" });${increment}`;
  await Promise.all([startProcess(code), startProcess(code)].map(async (child) => {
    await child.stdin.close();
    assertEquals((await child.output()).code, 0);
  }));
  assertEquals((await store.get("counter"))?.bytes, Uint8Array.of(60));
});

test("a temporary file of another program is not removed", async (root) => {
  Deno.mkdirSync(`${root}/.staging`, { recursive: true });
  Deno.writeTextFileSync(`${root}/.staging/job.tmp`, "x");
  await new DirectoryStore(root).put("a", utf8("x"));
  assertEquals(namesIn(`${root}/.staging`), ["job.tmp", "lock"]);
});
