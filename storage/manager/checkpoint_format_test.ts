import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { settle } from "../testing/settle.ts";
import { TestManager } from "../testing/test_manager.ts";
import { checkpointBytes, readCheckpoint } from "./checkpoint_format.ts";
import { VERIFY_INTERVAL_MS } from "./periodic_work.ts";

const LOG_START = "/data/log-start-offset-checkpoint";
const MARKER = "/data/.kafka_cleanshutdown";

Deno.test("checkpoint: no flipped bit or truncation yields offsets or goes unreported", () => {
  const bytes = checkpointBytes(
    ["t 0 110", "u 12 7"],
    { sequence: 9, hasOpenLogs: false },
    LOG_START,
  );
  const files = new MemoryFiles();
  files.createDirectory("/data");
  for (let at = 0; at < bytes.length; at++) {
    const flipped = Array.from({ length: 8 }, (_, bit) => bytes.with(at, bytes[at] ^ (1 << bit)));
    for (const content of [...flipped, bytes.slice(0, Math.max(at, 1))]) {
      files.writeFile(LOG_START, content);
      const { offsets, problem } = readCheckpoint(files, LOG_START);
      assert(offsets.size === 0 && problem !== null, files.readText(LOG_START));
    }
  }
});

Deno.test("checkpoint: two directories share no trailer entry, because Kafka's cleaner would exit", () => {
  const topics = ["/a", "/b"].flatMap((directory) => {
    const bytes = checkpointBytes([], { sequence: 1, hasOpenLogs: false }, directory + LOG_START);
    return new TextDecoder().decode(bytes).match(/^\S+(?= )/gm)!;
  });
  assertEquals(new Set(topics).size, 4);
});

/** Writes `count` records, of which the last is uncommitted, and checkpoints the log. */
async function fill(node: TestManager, count: number, startOffset: number): Promise<void> {
  const log = node.open("t");
  for (let i = 0; i < count; i++) node.append(log, `${i}`);
  log.raiseHighWatermark(count - 1);
  log.raiseLogStart(startOffset);
  node.manager.directories[0].setCleanedOffset(log, startOffset);
  await node.manager.start();
}

/** Returns a running node, and its disk from when an earlier topic of the same name had higher offsets. */
async function recreatedTopic(): Promise<{ node: TestManager; older: MemoryFiles }> {
  const first = new TestManager();
  await fill(first, 20, 15);
  const node = await first.restarted();
  const older = node.files.copy();
  node.manager.delete(node.open("t").partition);
  await fill(node, 10, 3);
  await settle();
  return { node, older };
}

type Damage = (node: TestManager, path: string, older: MemoryFiles) => void;

const DAMAGES: Readonly<Record<string, Damage>> = {
  "has a flipped bit": ({ files }, path) =>
    files.writeFile(path, files.readFile(path).map((byte, at) => at === 8 ? byte ^ 4 : byte)),
  "is zeroed": ({ files }, path) => files.writeFile(path, files.readFile(path).map(() => 0)),
  "is emptied": ({ files }, path) => files.putText(path, ""),
  "is deleted": ({ files }, path) => files.remove(path),
  "is outdated": ({ files }, path, older) =>
    older.exists(path) ? files.writeFile(path, older.readFile(path)) : files.remove(path),
  "returns EIO": (node, path) => {
    node.failOn("read", path);
    const { failure } = node.files;
    node.files.failure = (operation, each) => each === path ? failure(operation, each) : null;
  },
};

function filesOf({ files }: TestManager): string[] {
  return files.list("/data").filter(({ isDirectory }) => !isDirectory).map(({ name }) =>
    `/data/${name}`
  );
}

for (const [name, damage] of Object.entries(DAMAGES)) {
  Deno.test(`checkpoint: a log keeps its range and commits nothing if a directory file ${name}`, async () => {
    const { node, older } = await recreatedTopic();
    for (const stopped of [node.crashed(), await node.restarted()]) {
      for (const path of filesOf(stopped)) {
        const damaged = stopped.crashed();
        damage(damaged, path, older);
        const restarted = new TestManager(damaged.files);
        const { recoveryPoints, cleanedOffsets } = restarted.manager.directories[0].state;
        assert(
          [...recoveryPoints.values(), ...cleanedOffsets.values()].every(({ offset }) =>
            offset <= 10
          ),
          path,
        );
        const log = restarted.open("t");
        assertEquals(
          [log.logStartOffset, log.logEndOffset, log.highWatermark < 10],
          [3, 10, true],
          path,
        );
      }
    }
  });

  Deno.test(`checkpoint: a running node rewrites a file that ${name}`, async () => {
    const { node, older } = await recreatedTopic();
    for (const path of filesOf(node)) {
      damage(node, path, older);
      for (let ms = 0; ms < 2 * VERIFY_INTERVAL_MS; ms += 1000) {
        node.clock.advance(1000);
        await settle();
      }
      node.files.failure = () => null;
      assert(node.lines.some(({ fields }) => fields?.path === path), path);
      const { sequence, problem } = readCheckpoint(node.files, path);
      assert(problem === null && sequence > readCheckpoint(older, path).sequence, path);
    }
  });
}

Deno.test("checkpoint: the clean-shutdown marker of an earlier run is ignored after a crash", async () => {
  const { node: { files }, older } = await recreatedTopic();
  files.writeFile(MARKER, older.readFile(MARKER));
  assertEquals(new TestManager(files.copy()).manager.directories[0].state.clean, false);
});

Deno.test("checkpoint: a file without a checksum overrides the copy only if Kafka has shut down last", async () => {
  const { files } = await (await recreatedTopic()).node.restarted();
  files.putText(LOG_START, "0\n1\nt 0 5\n");
  assertEquals(new TestManager(files.copy()).open("t").logStartOffset, 3);
  files.putText("/data/replication-offset-checkpoint", "0\n1\nt 0 9\n");
  const restarted = new TestManager(files);
  assertEquals([
    restarted.open("t").logStartOffset,
    restarted.manager.directories[0].state.problems,
  ], [5, []]);
});
