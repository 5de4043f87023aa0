/** Mirrors single Kafka brokers: the current release, also with crashes, and the oldest supported one. */
import { deleteRecords } from "../../../client/admin/topics.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { type RunningNode, startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { addTopic } from "../../support/topics.ts";
import { installKafkaRelease } from "../install/mod.ts";
import type { Report } from "../report.ts";
import { ZOOKEEPER_RELEASE, ZooKeeperSite } from "../zookeeper_mode.ts";
import { Side } from "./side.ts";

const CONFIGS = { "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1" };
const HOUR_MS = 3_600_000;

export async function startNode(directory: string): Promise<RunningNode> {
  return await startTakhin(await createSite(directory, CONFIGS));
}

const trim = ({ client }: Side, topic: string, offset: number): Promise<void> =>
  deleteRecords(client, topic, [{ partition: 0, offset }]);

const waitForOffset = (
  { client }: Side,
  topic: string,
  timestamp: number,
  offset: number,
): Promise<void> =>
  until(
    async () => await listOffset(client, topic, 0, timestamp) === offset,
    `offset ${offset} of ${topic}`,
  );

/** Moves a log that starts inside a batch, and a group. */
async function promoteOrders(source: Side, target: Side): Promise<void> {
  await addTopic(source.client, "orders");
  await source.produce("orders", "abc");
  await trim(source, "orders", 1);
  await source.commit("orders", 2);
  await target.run(`mirror start --source ${source.bootstrap} --include orders`);
  await source.produce("orders", "de");
  await target.run("mirror status --wait");
  await target.run("mirror promote --all-topics");
  await target.produce("orders", "fg");
  assertEquals(await target.read("orders"), "1b2c3d4e5f6g");
  assertEquals(await target.committed(), [2]);
}

export async function single(report: Report, directory: string): Promise<void> {
  await using kafka = await startKafka(await createSite(`${directory}/kafka`, CONFIGS));
  await using takhin = await startNode(`${directory}/takhin`);
  using source = new Side(kafka.bootstrap);
  using target = new Side(takhin.bootstrap);
  await report.check(
    "a promoted topic has Kafka's record and group offsets",
    () => promoteOrders(source, target),
  );
}

export async function faults(report: Report, directory: string): Promise<void> {
  const site = await createSite(`${directory}/kafka`, {
    ...CONFIGS,
    // Without a checkpoint, a crash reverts DeleteRecords.
    "log.flush.start.offset.checkpoint.interval.ms": String(HOUR_MS),
    "log.initial.task.delay.ms": String(HOUR_MS),
  });
  await using kafka = await startKafka(site);
  await using takhin = await startNode(`${directory}/takhin`);
  using source = new Side(kafka.bootstrap);
  using target = new Side(takhin.bootstrap);
  for (const topic of ["refilled", "shortened", "trimmed", "recreated", "rolled"]) {
    await addTopic(source.client, topic, {
      configs: topic === "rolled" ? { "segment.ms": "1" } : {},
    });
    for (const letters of ["ab", "cd"]) await source.produce(topic, letters);
  }
  await target.run(`mirror start --source ${source.bootstrap}`);
  await target.run("mirror status --wait");
  await trim(source, "trimmed", 3);
  await waitForOffset(target, "trimmed", EARLIEST, 3);

  // The mirror must not see the shortened log before it is refilled.
  takhin.signal("SIGSTOP");
  await kafka.kill();
  for (const topic of ["refilled", "shortened"]) {
    const segment = `${site.data}/${topic}-0/${"0".repeat(20)}.log`;
    await Deno.truncate(segment, (await Deno.stat(segment)).size - 1);
  }
  await using _restarted = await startKafka(site);
  await source.run("topic delete recreated");
  await addTopic(source.client, "recreated");
  for (const letters of ["wx", "yz"]) await source.produce("refilled", letters);
  await source.produce("recreated", "uvwxyz");
  for (const topic of ["trimmed", "rolled"]) await source.produce(topic, "e");
  takhin.signal("SIGCONT");
  await checkAfterCrash(report, source, target);
}

async function checkAfterCrash(report: Report, source: Side, target: Side): Promise<void> {
  const diverged = { refilled: "0a1b2w3x4y5z", shortened: "0a1b", recreated: "0u1v2w3x4y5z" };
  for (const [topic, onSource] of Object.entries(diverged)) {
    await report.check(
      `a ${topic} source log fails the topic, which keeps its records`,
      async () => {
        assertEquals(await source.read(topic), onSource);
        const reason = await target.waitForState(topic, "failed");
        assertEquals(await target.read(topic), "0a1b2c3d");
        return reason;
      },
    );
  }
  await report.check("the copy continues if the source's start offset moves backward", async () => {
    assertEquals(await source.read("trimmed"), "0a1b2c3d4e");
    await waitForOffset(target, "trimmed", LATEST, 5);
    assertEquals(await target.read("trimmed"), "3d4e");
    await target.run("mirror verify --topics trimmed");
  });
  await report.check("the copy continues if the source rolls a segment at our end", async () => {
    await waitForOffset(target, "rolled", LATEST, 5);
    assertEquals(await target.read("rolled"), "0a1b2c3d4e");
  });
  await report.check(
    "a diverged topic fails verify, and cannot be rolled back after --force",
    async () => {
      await target.run("mirror verify --topics refilled", 1);
      await target.run("mirror promote --topics refilled --force");
      await target.produce("refilled", "e");
      await target.run("mirror rollback --topics refilled --execute", 1);
      assertEquals(await source.read("refilled"), diverged.refilled);
    },
  );
}

export async function zookeeper(report: Report, directory: string): Promise<void> {
  await installKafkaRelease(ZOOKEEPER_RELEASE, (line) => report.note(line));
  const site = new ZooKeeperSite(directory);
  using source = new Side(`${HOST}:${freePort()}`);
  await using _zooKeeper = await site.startZooKeeper();
  await using kafka = await site.startBroker(1, source.bootstrap, {
    ...CONFIGS,
    "log.retention.hours": "1000",
  });
  await using takhin = await startNode(`${directory}/takhin`);
  using target = new Side(takhin.bootstrap);
  const selection = `--source ${source.bootstrap} --include old`;
  await report.checkInOrder({
    async "2.8.2: a promoted topic has the offsets and the inherited retention"() {
      await promoteOrders(source, target);
      assertMatch(
        await target.run("topic describe orders"),
        new RegExp(`retention\\.ms=${1000 * HOUR_MS}`),
      );
    },
    async "2.8.2: the rollback copies records and group offsets"() {
      await target.commit("orders", 6);
      await target.run("mirror rollback --all-topics --execute");
      assertEquals(await source.read("orders"), "1b2c3d4e5f6g");
      assertEquals(await source.committed(), [6]);
    },
    async "2.8.2: v1 batches are a blocker, even if the topic's format is current"() {
      await addTopic(source.client, "old", { configs: { "message.format.version": "0.10.2" } });
      await source.produce("old", "ab");
      await source.run("topic alter old --config message.format.version=2.8");
      const { blockers } = JSON.parse(await target.run(`mirror check ${selection} --json`, 1));
      assertEquals(blockers.map(({ resource }: { resource: string }) => resource), ["old"]);
      await target.run(`mirror start ${selection}`, 1);
      return blockers[0].message;
    },
    async "2.8.2: DeleteRecords removes the blocker"() {
      await source.produce("old", "cd");
      await trim(source, "old", 2);
      await target.run(`mirror start ${selection}`);
      await target.run("mirror status --wait");
      await target.run("mirror verify --topics old");
    },
    async "2.8.2: a later v1 batch fails the topic with its offset"() {
      await source.run("topic alter old --config message.format.version=0.10.2");
      // The broker applies the config asynchronously.
      await kafka.waitForLine(/Record format version has been downgraded/);
      await source.produce("old", "e");
      assertMatch(await target.waitForState("old", "failed"), /offset 4\b/);
      assertEquals(await target.read("old"), "2c3d");
    },
  });
}
