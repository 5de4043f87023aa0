/** The only replica starts with the directory of an earlier topic in place of, or next to, its own. */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { partition, TestReplicas, topic } from "../testing/test_replicas.ts";

const DIRECTORY = "/data/t-0";
const STRAY = `${DIRECTORY}.${"a".repeat(32)}-stray`;
const EARLIER = 1;
const CURRENT = 2;
const COUNTS = [0, 1, 3, 5];

const start = (files: MemoryFiles | undefined, id: number) =>
  new TestReplicas(files).start(topic("t", id), partition(0, id));

/** Returns the disk of a node whose checkpoints cover `count` records of topic `id`. */
async function diskWith(id: number, count: number, isClean: boolean): Promise<MemoryFiles> {
  const node = start(undefined, id);
  await node.logs.manager.start();
  for (let i = 0; i < count; i++) node.append("t", "a");
  await node.logs.manager.close(7);
  if (!isClean) node.files.remove("/data/.kafka_cleanshutdown");
  return node.files;
}

function replaceLog(files: MemoryFiles, source: MemoryFiles, target: string): void {
  files.remove(DIRECTORY);
  for (const path of source.paths.filter((path) => path.startsWith(`${DIRECTORY}/`))) {
    files.put(path.replace(DIRECTORY, target), source.readFile(path));
  }
}

/** Returns the next offset, and whether the log reports that records are lost. */
function stateOf(files: MemoryFiles): [number, boolean] {
  const { log } = start(files, CURRENT).replicas.require("t", 0);
  return [log.logEndOffset, log.integrity!.takeLostStart() === 0];
}

for (const isClean of [true, false]) {
  const shutdown = isClean ? "a clean shutdown" : "a crash";

  Deno.test(`vanished logs: a topic that was re-created after ${shutdown} starts empty`, async () => {
    for (const count of COUNTS) {
      assertEquals(stateOf(await diskWith(EARLIER, count, isClean)), [0, false], `${count}`);
    }
  });

  Deno.test(`vanished logs: an earlier topic's log does not hide a loss after ${shutdown}`, async () => {
    for (const target of [DIRECTORY, STRAY]) {
      for (const count of COUNTS.slice(1)) {
        // A crashed log may extend past its checkpoints, so a longer one could be theirs.
        for (const earlier of COUNTS.filter((it) => isClean ? it !== count : it < count)) {
          const files = await diskWith(CURRENT, count, isClean);
          replaceLog(files, await diskWith(EARLIER, earlier, true), target);
          assertEquals(stateOf(files), [count, true], `${target}: ${earlier} for ${count}`);
        }
      }
    }
  });
}

Deno.test("vanished logs: a closed log that has lost its topic ID is reported as lost", async () => {
  const files = await diskWith(CURRENT, 3, true);
  for (const path of files.paths) {
    if (/^\/data\/t-0\/.*\.(metadata|takhin\.deleted)$/.test(path)) files.remove(path);
  }
  assertEquals(stateOf(files), [3, true]);
});

Deno.test("vanished logs: the inventory identifies a log without partition.metadata", async () => {
  const files = await diskWith(CURRENT, 3, true);
  files.remove(`${DIRECTORY}/partition.metadata`);
  assertEquals(start(files, CURRENT).values("t"), ["a", "a", "a"]);
});
