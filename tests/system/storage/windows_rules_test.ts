/** A node on a file system that ignores case and restricts operations on open files. */
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { WindowsDisk } from "../../../lib/testing/windows_files.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { FileSystem } from "../../../lib/fs/files.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { produceBatch } from "../../support/wire_records.ts";

const CONFIGS = {
  "log.dirs": "/a",
  "log.segment.delete.delay.ms": "0",
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "20",
  "log.cleaner.backoff.ms": "20",
  "log.cleaner.dedupe.buffer.size": "2097152",
};

function start(files: FileSystem, configs: Record<string, string> = {}): Promise<TestBroker> {
  const lock = (path: string) => {
    files.openWrite(path).close();
    return { release() {} };
  };
  return TestBroker.start({ ...CONFIGS, ...configs }, { files, lock });
}

/** Returns the record's offset. */
async function write(client: WireClient, topic: string, ageMs = 0): Promise<number> {
  const record = {
    key: new Uint8Array(1),
    value: new Uint8Array(9),
    timestamp: Date.now() - ageMs,
  };
  const { errorCode, baseOffset } = await produceBatch(client, topic, buildBatch([record]));
  assertEquals(errorCode, ErrorCode.NONE);
  return baseOffset;
}

async function deleteTopic(client: WireClient, name: string): Promise<void> {
  const request = { topics: [{ name }], timeoutMs: 10_000 };
  const { responses } = await client.request(DeleteTopics, 6, request);
  assertEquals(responses[0].errorCode, ErrorCode.NONE);
}

Deno.test("Windows rules: retention, compaction, a replica move and a deletion work on open files", async () => {
  const { files, memory, denied } = new WindowsDisk();
  await using node = await start(files, { "log.dirs": "/a,/b" });
  const client = await node.connect();
  const segments = (topic: string) =>
    memory.paths.filter((path) => path.includes(`/${topic}-0`) && path.endsWith(".log"));
  for (const policy of ["delete", "compact"]) {
    const configs = { "cleanup.policy": policy, "segment.ms": "1", "retention.bytes": "1" };
    await createTopic(client, policy, { configs });
    for (let i = 6; i > 0; i--) await write(client, policy, i * 1000);
    await waitUntil(() => segments(policy).length < 4, `the ${policy} policy`);
  }
  const path = memory.exists("/a/compact-0") ? "/b" : "/a";
  const topics = [{ name: "compact", partitions: [0] }];
  await client.request(AlterReplicaLogDirs, 2, { dirs: [{ path, topics }] });
  await waitUntil(() => memory.exists(`${path}/compact-0`), "the move");
  await deleteTopic(client, "delete");
  await waitUntil(() => segments("delete").length === 0, "the removal");
  await createTopic(client, "delete");
  await node.restart({ crash: true });
  const next = await node.connect();
  assertEquals([await write(next, "delete"), await write(next, "compact")], [0, 6]);
  assert(denied.length > 0);
  assertEquals(node.logger.lines.filter(({ level }) => level === "error"), []);
});

Deno.test("case-insensitive names: a topic that differs only in case is rejected", async () => {
  await using node = await start(new WindowsDisk().files);
  const client = await node.connect();
  await createTopic(client, "orders");
  await assertRejects(() => createTopic(client, "Orders"), Error, "case-insensitive");
});

Deno.test("case-insensitive names: a topic that the controller allowed leaves the other's log intact", async () => {
  const disk = new WindowsDisk();
  // The metadata directory appears case-sensitive, like that of a controller on another machine.
  const exists = (path: string) => (path.startsWith("/m/") ? disk.memory : disk.files).exists(path);
  const files: FileSystem = Object.create(disk.files, { exists: { value: exists } });
  await using node = await start(files, { "metadata.log.dir": "/m" });
  let client = await node.connect();
  await createTopic(client, "orders");
  assertEquals(await write(client, "orders"), 0);
  await createTopic(client, "Orders");
  await createTopic(client, "ORDERS");
  await deleteTopic(client, "Orders");
  await node.restart();
  client = await node.connect();
  await deleteTopic(client, "ORDERS");
  await node.restart();
  assertEquals(await write(await node.connect(), "orders"), 1);
});
