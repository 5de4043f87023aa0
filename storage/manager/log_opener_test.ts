import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { MalformedFileError } from "../text_formats.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { InconsistentTopicIdError, type LogToRecover } from "./log_opener.ts";
import { CorruptLogError } from "../recovery/corruption.ts";
import { batchOfSize } from "../testing/batches.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";
import { ONLY_REPLICA } from "../recovery/recovery_table.ts";

const LOG = "00000000000000000000.log";

/** Creates a node with one log per topic, assigned round-robin. Each has four 100-byte batches. */
function filled(topics: readonly string[], paths = ["/data"]): TestManager {
  const node = new TestManager(undefined, paths);
  node.manager.start();
  for (const topic of topics) {
    const log = node.open(topic);
    for (let i = 0; i < 4; i++) log.appendAsLeader(batchOfSize(100), 0, "client");
    node.endIteration();
  }
  return node;
}

/** Returns the logs that the node would open at startup. */
function logsOf({ manager }: TestManager): LogToRecover[] {
  return manager.partitionDirectories.current().map(({ name, directory }) => ({
    ...ONLY_REPLICA,
    partition: { topic: name.slice(0, -2), partition: 0 },
    topicId: TEST_TOPIC_ID,
    config: DEFAULT_LOG_CONFIG,
    directory,
  }));
}

function flip(node: TestManager, path: string, at: number): void {
  const bytes = node.files.readFile(path);
  bytes[at] ^= 1;
  node.files.put(path, bytes);
}

const messages = (node: TestManager) =>
  node.lines.map(({ level, message, fields }) => [
    level,
    message,
    fields?.directory ?? fields?.log,
    fields?.logs,
  ]);

/** Opens a recovered log and asserts that it is not scanned again. */
function openWithoutScan(node: TestManager, topic: string) {
  const reads: string[] = [];
  node.files.failure = (operation, path) => {
    if (operation === "read" && path.endsWith(".log")) reads.push(path);
    return null;
  };
  const log = node.open(topic);
  node.files.failure = () => null;
  assert(reads.length <= 2, "only the end of the log is read");
  return log;
}

Deno.test("startup: logs in all directories are recovered, then opened without another scan", async () => {
  const node = filled(["a", "b", "c"], ["/one", "/two"]).crashed();
  const path = `/one/a-0/${LOG}`;
  node.files.put(path, node.files.readFile(path).subarray(0, 250));
  await node.manager.recover(logsOf(node));
  assertEquals(["a", "b", "c"].map((topic) => openWithoutScan(node, topic).logEndOffset), [
    2,
    4,
    4,
  ]);
  assertEquals(messages(node), [
    ["info", "recovering logs after an unclean shutdown", "/one", 2],
    ["info", "recovering logs after an unclean shutdown", "/two", 1],
    ["info", "logs recovered", "/two", 1],
    ["info", "logs recovered", "/one", 2],
    [
      "warn",
      "recovery: truncated 50 invalid bytes from segment 0; the log end offset is 2",
      "a-0",
      undefined,
    ],
  ]);
});

Deno.test("startup: after a clean shutdown, only a log with a missing index is recovered", async () => {
  const node = await filled(["a", "b"]).restarted();
  await node.manager.recover(logsOf(node));
  assertEquals(["a", "b"].map((topic) => openWithoutScan(node, topic).logEndOffset), [4, 4]);
  assertEquals(node.lines, []);
  const restarted = await node.restarted();
  restarted.files.remove(`/data/b-0/${LOG.replace("log", "index")}`);
  await restarted.manager.recover(logsOf(restarted));
  assertEquals(openWithoutScan(restarted, "b").logEndOffset, 4);
  assert(restarted.files.exists(`/data/b-0/${LOG.replace("log", "index")}`));
  assertEquals(messages(restarted).slice(1), [
    ["info", "recovering logs whose indexes or producer snapshots are missing", "/data", 1],
    ["info", "logs recovered", "/data", 1],
  ]);
});

Deno.test("startup: a corrupt log fails to open without affecting other logs", async () => {
  const node = filled(["a", "b", "c"]).crashed();
  flip(node, `/data/b-0/${LOG}`, 170);
  node.files.putText("/data/c-0/partition.metadata", "version: 0\ntopic_id");
  await node.manager.recover(logsOf(node));
  assertEquals(openWithoutScan(node, "a").logEndOffset, 4);
  assertThrows(() => node.open("b"), CorruptLogError, `/data/b-0/${LOG}`);
  assertThrows(() => node.open("c"), MalformedFileError, "/data/c-0/partition.metadata");
});

Deno.test("startup: a directory with an unopened log is not marked clean, so the corruption is detected again", async () => {
  const node = filled(["a", "b"], ["/one", "/two"]).crashed();
  flip(node, `/two/b-0/${LOG}`, 170);
  await node.manager.recover(logsOf(node));
  node.open("a");
  const open = (node: TestManager) =>
    node.manager.open(
      { topic: "b", partition: 0 },
      TEST_TOPIC_ID,
      DEFAULT_LOG_CONFIG,
      node.manager.directories[1],
    );
  assertThrows(() => open(node), CorruptLogError);
  node.manager.start();
  const restarted = await node.restarted();
  assertEquals(restarted.manager.directories.map(({ state }) => state.clean), [true, false]);
  assertThrows(() => open(restarted), CorruptLogError);
});

Deno.test("startup: a corrupt log's directory is kept as a stray when its topic is deleted", () => {
  const node = filled(["a"]).crashed();
  flip(node, `/data/a-0/${LOG}`, 170);
  assertThrows(() => node.open("a"), CorruptLogError);
  node.manager.delete({ topic: "a", partition: 0 });
  const [stray] = node.directoryNames();
  assert(stray.startsWith("a-0.") && stray.endsWith("-stray"), stray);
  assertEquals(node.open("a").logEndOffset, 0);
});

Deno.test("startup: aborted recovery leaves every log recoverable", async () => {
  const node = filled(["a", "b"]).crashed();
  const path = `/data/b-0/${LOG}`;
  node.files.put(path, node.files.readFile(path).subarray(0, 250));
  node.manager.stopRecovery();
  await assertRejects(() => node.manager.recover(logsOf(node)), JobAbortedError);
  node.manager.abandon();
  const restarted = node.crashed();
  assertEquals(restarted.manager.directories[0].state.clean, false);
  await restarted.manager.recover(logsOf(restarted));
  assertEquals(["a", "b"].map((topic) => restarted.open(topic).logEndOffset), [4, 2]);
});

Deno.test("startup: a recovered log is not opened for another topic of the same name", async () => {
  const node = filled(["a"]).crashed();
  const [log] = logsOf(node);
  await node.manager.recover([log]);
  const open = () => node.manager.open(log.partition, "AAAAAAAAAAAAAAAAAAAB9w", log.config);
  assertThrows(open, InconsistentTopicIdError, TEST_TOPIC_ID);
});

Deno.test("startup: a replicated log is truncated at a segment that a power failure has shortened", async () => {
  for (const [isReplicated, endOffset] of [[true, 2], [false, 5]] as const) {
    const running = filled(["a"]);
    const log = running.manager.get({ topic: "a", partition: 0 })!;
    log.config = { ...log.config, segmentBytes: 400 };
    log.appendAsLeader(batchOfSize(100), 0, "client");
    running.endIteration();
    const node = running.crashed();
    const path = `/data/a-0/${LOG}`;
    node.files.put(path, node.files.readFile(path).subarray(0, 200));
    await node.manager.recover(logsOf(node).map((each) => ({ ...each, isReplicated })));
    assertEquals(node.open("a").logEndOffset, endOffset);
  }
});
