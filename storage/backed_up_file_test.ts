import { assertEquals } from "../lib/testing/assert.ts";
import { MemoryFiles } from "../lib/testing/memory_files.ts";
import { restoreOrBackUp } from "./backed_up_file.ts";
import {
  acceptConfiguredIds,
  META_PROPERTIES,
  readMetaProperties,
  writeMetaProperties,
} from "./manager/meta_properties.ts";

const PATH = "/data/meta.properties";
const PROPERTIES = { clusterId: "cluster", nodeId: 3, directoryId: "dTUmRe_tSbeOeVGLK5nQPg" };

const repair = (files: MemoryFiles): Promise<boolean> =>
  restoreOrBackUp(files, PATH, META_PROPERTIES, new AbortController().signal);

async function backedUp(): Promise<MemoryFiles> {
  const files = new MemoryFiles();
  files.createDirectory("/data/orders-0");
  writeMetaProperties(files, "/data", PROPERTIES, 0);
  assertEquals(await repair(files), false);
  return files;
}

Deno.test("a file and its backup restore each other after damage at any position", async () => {
  const intact = await backedUp();
  for (const path of intact.paths) {
    const bytes = intact.readFile(path);
    const variants = [...bytes.keys()].flatMap((at) => [
      bytes.with(at, bytes[at] ^ (1 << at % 8)),
      bytes.slice(0, at),
      bytes.slice().fill(0, at),
    ]);
    for (const variant of [null, ...variants]) {
      const files = intact.copy();
      if (variant === null) files.remove(path);
      else files.put(path, variant);
      assertEquals(readMetaProperties(files, "/data"), PROPERTIES);
      assertEquals([await repair(files), files.readFile(path)], [path === PATH, bytes]);
    }
  }
});

Deno.test("a backup does not apply to a directory that was wiped or formatted again", async () => {
  const files = await backedUp();
  for (const path of [PATH, "/data/orders-0"]) files.remove(path);
  assertEquals(readMetaProperties(files, "/data"), null);
  const other = { ...PROPERTIES, directoryId: "wKNRWo4DhcPg8WH6I9Erew" };
  writeMetaProperties(files, "/data", other, 0);
  assertEquals([await repair(files), readMetaProperties(files, "/data")], [false, other]);
});

Deno.test("a node ID that differs in one bit is an edit only if the configuration has it", async () => {
  for (const nodeId of [2, 3, null]) {
    const files = await backedUp();
    writeMetaProperties(files, "/data", { ...PROPERTIES, nodeId: 2 }, 0);
    acceptConfiguredIds(files, "/data", { nodeId, clusterId: PROPERTIES.clusterId });
    assertEquals(await repair(files), nodeId !== 2);
    assertEquals(readMetaProperties(files, "/data")!.nodeId, nodeId ?? 3);
  }
});
