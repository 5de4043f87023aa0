import { assert, assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import {
  type DiskOperation,
  FileSystemError,
  MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../log/log.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../log/log_config.ts";
import { textBatch } from "../testing/batches.ts";
import { TEST_TOPIC_ID, valuesIn } from "../testing/test_log.ts";
import {
  CHECKPOINT_MS,
  HIGH_WATERMARK_MS,
  INITIAL_DELAY_MS,
  START_CHECKPOINT_MS,
  TestManager,
} from "../testing/test_manager.ts";

const REMEDIES: Readonly<Record<string, string>> = {
  EACCES: "give the node's user read and write permission on the directory and its files",
  EROFS: "mount the file system read-write or repair the disk",
};

const at = (topic: string, partition = 0) => ({ topic, partition });

/** A node with logs in two directories: `a` and `c` in the first, `b` in the second. */
class Node {
  readonly test: TestManager;
  readonly a: PartitionLog;
  readonly b: PartitionLog;
  readonly c: PartitionLog;
  readonly notified: string[] = [];

  constructor(config: Partial<LogConfig> = {}) {
    this.test = new TestManager(new MemoryFiles(), ["/one", "/two"]);
    const { manager } = this.test;
    manager.start();
    [this.a, this.b, this.c] = ["a", "b", "c"].map((topic) => this.test.open(topic, 0, config));
    manager.onOffline(({ name }) => void this.notified.push(name));
    manager.onDirectoryOffline(({ path }) => void this.notified.push(path));
    for (const log of [this.a, this.b, this.c]) {
      for (const text of ["x", "y", "z"]) this.test.append(log, text);
      log.raiseHighWatermark(3);
    }
  }

  append(log: PartitionLog): void {
    log.appendAsLeader(textBatch(["more"]), 0, "client");
  }

  get files(): MemoryFiles {
    return this.test.files;
  }

  /** Lets background work finish. */
  async settle(): Promise<void> {
    await new Promise<void>((resolve) => inNextIteration(resolve));
    this.test.endIteration();
  }
}

const valuesOf = (log: PartitionLog) =>
  valuesIn(log.read(log.logStartOffset, 1 << 20, Infinity, true));

const lastOf = (log: PartitionLog) =>
  valuesIn(log.read(log.logEndOffset - 1, 1 << 20, Infinity, true)).at(-1);

const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;

/** Rolls a segment after every batch, so nothing stays in memory. */
const SMALL: Partial<LogConfig> = { segmentBytes: 100 };

interface Failure {
  readonly operation: DiskOperation;
  readonly pathPart: string;
  readonly code: string;
  readonly config?: Partial<LogConfig>;
  readonly work: (node: Node) => unknown;
}

/** Every kind of disk operation, and the failure to inject into it. */
const FAILURES: Record<string, Failure> = {
  "flushing at the end of an event loop iteration": {
    operation: "write",
    pathPart: "/a-0/",
    code: "EIO",
    work: (node) => node.append(node.a),
  },
  "fsyncing records": {
    operation: "sync",
    pathPart: "/a-0/",
    code: "EIO",
    work: (node) => node.a.sync().catch(() => {}),
  },
  "creating a segment": {
    operation: "open",
    pathPart: "/a-0/00000000000000000003.log",
    code: "EROFS",
    config: SMALL,
    work: (node) => errorOf(() => node.append(node.a)),
  },
  "recording a leader epoch": {
    operation: "write",
    pathPart: "/a-0/leader-epoch",
    code: "EIO",
    config: SMALL,
    work: async (node) => {
      node.a.appendAsLeader(textBatch(["x"]), 5, "client");
      await node.settle();
    },
  },
  "fsyncing a rolled segment": {
    operation: "sync",
    pathPart: "/a-0/",
    code: "EIO",
    config: SMALL,
    work: (node) => node.append(node.a),
  },
  "deleting records": {
    operation: "rename",
    pathPart: "/a-0/",
    code: "EACCES",
    config: SMALL,
    work: (node) => errorOf(() => node.a.raiseLogStart(2)),
  },
  "removing deleted segment files": {
    operation: "remove",
    pathPart: ".deleted",
    code: "EIO",
    config: SMALL,
    work: (node) => {
      node.a.raiseLogStart(2);
      node.test.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs);
    },
  },
  "deleting a partition": {
    operation: "rename",
    pathPart: "/a-0",
    code: "ENOENT",
    work: (node) => node.test.manager.delete(at("a")),
  },
  "removing a partition directory": {
    operation: "remove",
    pathPart: "-delete",
    code: "EIO",
    work: (node) => {
      node.test.manager.delete(at("a"));
      node.test.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs);
    },
  },
  "retention": {
    operation: "rename",
    pathPart: "/a-0/",
    code: "EIO",
    config: { ...SMALL, retentionMs: 0 },
    work: (node) => node.test.clock.advance(INITIAL_DELAY_MS),
  },
  "checkpointing high watermarks": {
    operation: "write",
    pathPart: "/one/replication-offset-checkpoint",
    code: "EIO",
    work: (node) => node.test.clock.advance(HIGH_WATERMARK_MS),
  },
  "checkpointing recovery points": {
    operation: "write",
    pathPart: "/one/recovery-point-offset-checkpoint",
    code: "EIO",
    work: (node) => node.test.clock.advance(CHECKPOINT_MS),
  },
  "checkpointing log start offsets": {
    operation: "write",
    pathPart: "/one/log-start-offset-checkpoint",
    code: "EIO",
    work: (node) => {
      node.a.raiseLogStart(1);
      node.test.clock.advance(START_CHECKPOINT_MS);
    },
  },
  "checkpointing cleaner offsets": {
    operation: "sync",
    pathPart: "/one/cleaner-offset-checkpoint",
    code: "EIO",
    work: ({ a, test: { manager } }) => {
      manager.directories[0].setCleanedOffset(a, 1);
      manager.io.checkpoint("cleanedOffsets");
    },
  },
  "creating a partition": {
    operation: "open",
    pathPart: "/one/d-0/",
    code: "EIO",
    work: (node) =>
      errorOf(() =>
        node.test.manager.open(
          at("d"),
          TEST_TOPIC_ID,
          DEFAULT_LOG_CONFIG,
          node.test.manager.directories[0],
        )
      ),
  },
};

for (const [name, { operation, pathPart, code, config, work }] of Object.entries(FAILURES)) {
  Deno.test(`directory failure: ${name}`, async () => {
    const node = new Node(config);
    node.test.failOn(operation, pathPart, code);
    await work(node);
    node.test.endIteration();
    await node.settle();
    const { manager, lines, released } = node.test;
    assertEquals(manager.directories.map(({ isOffline }) => isOffline), [true, false]);
    const errors = lines.filter(({ level }) => level === "error");
    const remedy = REMEDIES[code] ?? "repair the disk or free up space";
    assertEquals(errors.map(({ message, fields }) => [message, fields?.directory]), [
      [`log directory is offline; ${remedy}, then restart the node`, "/one"],
    ]);
    assertMatch(String(errors[0].fields?.error), new RegExp(`^${code}: /one/`));
    assertEquals(node.notified.at(-1), "/one");
    assert(node.notified.includes("c-0"), "listeners are notified of the directory's other logs");
    assertEquals(released, ["/one"]);
    assertEquals(errorOf(() => node.append(node.c)), "KAFKA_STORAGE_ERROR");
    assertEquals(errorOf(() => valuesOf(node.c)), "KAFKA_STORAGE_ERROR");
    node.append(node.b);
    node.test.endIteration();
    assertEquals(lastOf(node.b), "more");
  });
}

Deno.test("directory failure: the directory is no longer accessed, and its files are closed", async () => {
  const node = new Node(SMALL);
  node.a.raiseLogStart(1);
  node.test.manager.delete(at("c"));
  valuesOf(node.a);
  node.append(node.a);
  node.test.failOn("write", "/one/a-0/", "EIO");
  node.test.endIteration();
  const touched: string[] = [];
  node.files.failure = (operation, path) => {
    if (path.startsWith("/one/")) touched.push(`${operation} ${path}`);
    return null;
  };
  node.test.clock.advance(24 * 60 * 60 * 1000);
  await node.settle();
  assertEquals(touched, []);
  await node.test.manager.close(5);
  assertEquals(touched, []);
  assertEquals(node.files.openHandles, 0);
  assertEquals(node.files.exists("/one/.kafka_cleanshutdown"), false);
  assertEquals(node.files.exists("/two/.kafka_cleanshutdown"), true);
});

Deno.test("directory failure: listeners are notified at the end of the event loop iteration", () => {
  const node = new Node(SMALL);
  node.test.failOn("open", "/a-0/00000000000000000003.log");
  errorOf(() => node.append(node.a));
  assertEquals([node.c.isOffline, node.notified], [true, []]);
  node.test.endIteration();
  assertEquals(node.notified, ["a-0", "c-0", "/one"]);
  errorOf(() => node.append(node.a));
  node.test.endIteration();
  assertEquals(node.notified.length, 3, "listeners are notified once");
});

Deno.test("directory failure: records with an fsync in flight are not acknowledged", async () => {
  const node = new Node({ flushMessages: 1 });
  await node.settle();
  const flushed: string[] = [];
  node.test.manager.onFlushed(({ name }) => void flushed.push(name));
  node.append(node.b);
  node.append(node.c);
  node.test.endIteration();
  node.test.failOn("write", "/one/replication", "EIO");
  node.test.clock.advance(HIGH_WATERMARK_MS);
  await node.settle();
  assertEquals(flushed, ["b-0"]);
});

Deno.test("directory failure: a read in progress returns no more data", async () => {
  const node = new Node(SMALL);
  const slice = node.a.read(0, 1 << 20, Infinity, true)!;
  node.test.failOn("write", "/one/replication", "EIO");
  node.test.clock.advance(HIGH_WATERMARK_MS);
  await node.settle();
  assertEquals(slice.copyTo(new Uint8Array(slice.byteLength), 0), 0);
});

Deno.test("directory failure: a failed read takes the directory offline", () => {
  for (const read of [valuesOf, (log: PartitionLog) => log.findByTimestamp(1)]) {
    const restarted = new TestManager(new Node().files.copy(), ["/one", "/two"]);
    const log = restarted.open("a");
    restarted.failOn("read", "/a-0/");
    assertEquals(errorOf(() => read(log)), "KAFKA_STORAGE_ERROR");
    assertEquals(restarted.manager.directories.map(({ isOffline }) => isOffline), [true, false]);
  }
});

Deno.test("directory failure: a failed read while sending a response takes the directory offline", () => {
  const node = new Node(SMALL);
  const restarted = new TestManager(node.files.copy(), ["/one", "/two"]);
  const slice = restarted.open("a").read(0, 1 << 20, Infinity, true)!;
  restarted.failOn("read", "/a-0/");
  assertThrows(() => slice.copyTo(new Uint8Array(10), 0), FileSystemError);
  assertEquals(restarted.manager.directories[0].isOffline, true);
});

Deno.test("directory failure: a new log goes to the next directory if the first one fails", () => {
  const node = new Node();
  node.test.open("d");
  node.test.failOn("open", "/one/e-0/", "EIO");
  const log = node.test.open("e");
  assertEquals(log.directory, "/two/e-0");
  assertEquals(node.test.manager.directories[0].isOffline, true);
  node.test.failOn("open", "/two/f-0/", "EIO");
  assertEquals(errorOf(() => node.test.open("f")), "KAFKA_STORAGE_ERROR");
  assertEquals(node.test.manager.directories[1].isOffline, true);
});

Deno.test("directory failure: deleting a partition leaves its offline directory untouched", async () => {
  const node = new Node();
  node.test.failOn("write", "/one/replication", "EIO");
  node.test.clock.advance(HIGH_WATERMARK_MS);
  await node.settle();
  node.test.manager.delete(at("a"));
  node.test.endIteration();
  assert(node.files.exists("/one/a-0"));
  assertEquals(
    node.test.open("a").directory,
    "/two/a-0",
    "a topic with the same name is created in another directory",
  );
});

Deno.test("directory failure: an error other than a disk failure takes only one log offline", () => {
  const node = new Node();
  node.append(node.a);
  node.test.failOn("write", "/a-0/", "");
  node.test.endIteration();
  assertEquals([node.a.isOffline, node.c.isOffline], [true, false]);
  assertEquals(node.test.manager.directories[0].isOffline, false);
  node.test.endIteration();
  assertEquals(node.notified, ["a-0"]);
});

Deno.test("directory failure: running out of file descriptors is not a disk failure", async () => {
  const node = new Node();
  node.test.failOn("write", "/one/replication", "EMFILE");
  node.test.clock.advance(HIGH_WATERMARK_MS);
  await node.settle();
  assertEquals(node.test.manager.directories[0].isOffline, false);
  assertEquals(node.test.lines.at(-1)?.message, "log directory operation failed");
  node.files.failure = () => null;
  node.test.clock.advance(HIGH_WATERMARK_MS);
  await node.settle();
  assertMatch(node.files.readText("/one/replication-offset-checkpoint"), /a 0 3/);
});

Deno.test("directory failure: after a repair, only the failed directory is recovered, with all acknowledged records", async () => {
  const node = new Node();
  node.append(node.a);
  node.test.failOn("write", "/a-0/", "EIO");
  node.test.endIteration();
  node.append(node.b);
  node.test.endIteration();
  const { manager } = node.test;
  await manager.close(7);
  const restarted = new TestManager(node.files.copy(), ["/one", "/two"]);
  assertEquals(restarted.manager.directories.map(({ state }) => state.clean), [false, true]);
  const values = ["a", "b", "c"].map((topic) => valuesOf(restarted.open(topic)));
  assertEquals(values, [["x", "y", "z"], ["x", "y", "z", "more"], ["x", "y", "z"]]);
});
