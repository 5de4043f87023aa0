import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { MalformedFileError } from "../text_formats.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { InconsistentTopicIdError, type LogToOpen } from "./log_opener.ts";
import { DamagedLogError } from "../recovery/damage.ts";
import { batchOfSize } from "../testing/batches.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";

const LOG = "00000000000000000000.log";

/** A node with logs of four batches of 100 bytes, in each of its directories in turn. */
function filled(topics: readonly string[], paths = ["/data"]): TestManager {
  const node = new TestManager(undefined, paths);
  node.manager.start();
  for (const topic of topics) {
    const log = node.open(topic);
    for (let i = 0; i < 4; i++) log.appendAsLeader(batchOfSize(100), 0, "client");
    node.endTurn();
  }
  return node;
}

/** What the node would open at its start. */
function logsOf({ manager }: TestManager): LogToOpen[] {
  return manager.folders.current().map(({ name, directory }) => ({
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

/** Opens a log that has been recovered, without reading any of it. */
function openUnread(node: TestManager, topic: string) {
  const unread: string[] = [];
  node.files.failure = (operation, path) => {
    if (operation === "read" && path.endsWith(".log")) unread.push(path);
    return null;
  };
  const log = node.open(topic);
  node.files.failure = () => null;
  assert(unread.length <= 2, "only the end of the log is looked for");
  return log;
}

Deno.test("start: logs are recovered in all directories, then opened as they are", async () => {
  const node = filled(["a", "b", "c"], ["/one", "/two"]).crashed();
  const path = `/one/a-0/${LOG}`;
  node.files.put(path, node.files.readFile(path).subarray(0, 250));
  await node.manager.recover(logsOf(node));
  assertEquals(["a", "b", "c"].map((topic) => openUnread(node, topic).logEndOffset), [2, 4, 4]);
  assertEquals(messages(node), [
    ["info", "recovering logs after an unclean stop", "/one", 2],
    ["info", "recovering logs after an unclean stop", "/two", 1],
    ["info", "logs recovered", "/two", 1],
    ["info", "logs recovered", "/one", 2],
    [
      "warn",
      "recovery: cut 50 bytes that are no whole batch off the end of segment 0; the log ends at 2",
      "a-0",
      undefined,
    ],
  ]);
});

Deno.test("start: after an orderly stop nothing is recovered, but for an index that is missing", async () => {
  const node = await filled(["a", "b"]).restarted();
  await node.manager.recover(logsOf(node));
  assertEquals(["a", "b"].map((topic) => openUnread(node, topic).logEndOffset), [4, 4]);
  assertEquals(node.lines, []);
  const again = await node.restarted();
  again.files.remove(`/data/b-0/${LOG.replace("log", "index")}`);
  await again.manager.recover(logsOf(again));
  assertEquals(openUnread(again, "b").logEndOffset, 4);
  assert(again.files.exists(`/data/b-0/${LOG.replace("log", "index")}`));
  assertEquals(messages(again).slice(1), [
    ["info", "recovering logs whose indexes or producer snapshots are missing", "/data", 1],
    ["info", "logs recovered", "/data", 1],
  ]);
});

Deno.test("start: a damaged log cannot be opened, the others can", async () => {
  const node = filled(["a", "b", "c"]).crashed();
  flip(node, `/data/b-0/${LOG}`, 170);
  node.files.putText("/data/c-0/partition.metadata", "version: 0\ntopic_id");
  await node.manager.recover(logsOf(node));
  assertEquals(openUnread(node, "a").logEndOffset, 4);
  assertThrows(() => node.open("b"), DamagedLogError, `/data/b-0/${LOG}`);
  assertThrows(() => node.open("c"), MalformedFileError, "/data/c-0/partition.metadata");
});

Deno.test("start: a directory with a log that is not open is not clean, so it is found again", async () => {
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
  assertThrows(() => open(node), DamagedLogError);
  node.manager.start();
  const again = await node.restarted();
  assertEquals(again.manager.directories.map(({ state }) => state.clean), [true, false]);
  assertThrows(() => open(again), DamagedLogError);
});

Deno.test("start: the folder of a damaged log is kept aside when its topic is deleted", () => {
  const node = filled(["a"]).crashed();
  flip(node, `/data/a-0/${LOG}`, 170);
  assertThrows(() => node.open("a"), DamagedLogError);
  node.manager.delete({ topic: "a", partition: 0 });
  const [kept] = node.folderNames();
  assert(kept.startsWith("a-0.") && kept.endsWith("-stray"), kept);
  assertEquals(node.open("a").logEndOffset, 0);
});

Deno.test("start: recovery that is stopped leaves everything as recoverable as before", async () => {
  const node = filled(["a", "b"]).crashed();
  const path = `/data/b-0/${LOG}`;
  node.files.put(path, node.files.readFile(path).subarray(0, 250));
  node.manager.stopRecovery();
  await assertRejects(() => node.manager.recover(logsOf(node)), JobAbortedError);
  node.manager.abandon();
  const again = node.crashed();
  assertEquals(again.manager.directories[0].state.clean, false);
  await again.manager.recover(logsOf(again));
  assertEquals(["a", "b"].map((topic) => again.open(topic).logEndOffset), [4, 2]);
});

Deno.test("start: a recovered log is not opened for another topic of the same name", async () => {
  const node = filled(["a"]).crashed();
  const [log] = logsOf(node);
  await node.manager.recover([log]);
  const open = () => node.manager.open(log.partition, "AAAAAAAAAAAAAAAAAAAB9w", log.config);
  assertThrows(open, InconsistentTopicIdError, TEST_TOPIC_ID);
});

Deno.test("start: a replicated log is truncated at a segment that a power failure has shortened", async () => {
  for (const [isReplicated, endOffset] of [[true, 2], [false, 5]] as const) {
    const running = filled(["a"]);
    const log = running.manager.get({ topic: "a", partition: 0 })!;
    log.config = { ...log.config, segmentBytes: 400 };
    log.appendAsLeader(batchOfSize(100), 0, "client");
    running.endTurn();
    const node = running.crashed();
    const path = `/data/a-0/${LOG}`;
    node.files.put(path, node.files.readFile(path).subarray(0, 200));
    await node.manager.recover(logsOf(node).map((each) => ({ ...each, isReplicated })));
    assertEquals(node.open("a").logEndOffset, endOffset);
  }
});
