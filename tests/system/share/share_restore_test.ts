/** Share groups after a restore from a snapshot or from the object store, and on a read-only cluster. */
import { run } from "../../../cli/testing/run.ts";
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { readStoredImage } from "../../../cluster/metadata/stored_image.ts";
import { SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { AlterShareGroupOffsets } from "../../../protocol/messages/91_alter_share_group_offsets.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import {
  type Configs,
  createTopic,
  describeTopics,
  TestBroker,
} from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, produceBatch, readValues } from "../../support/wire_records.ts";
import { Site, succeeded } from "../remote_restore/fixture.ts";
import { ACCEPT, configureGroup, ONE_STATE_PARTITION, RELEASE, WireMember } from "./wire_member.ts";

const SMALL: Configs = { ...ONE_STATE_PARTITION, "offsets.topic.num.partitions": "1" };

const GROUP_CONFIGS: Configs = {
  "consumer.session.timeout.ms": "50000",
  "errors.deadletterqueue.topic.name": "dlq.t",
  "share.delivery.count.limit": "3",
  "streams.num.standby.replicas": "1",
};

const ALICE_PROPERTIES = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username="alice" password="alice-secret";`;

function groupConfigsIn(image: MetadataImage): Configs {
  return Object.fromEntries(configsOf(image, ConfigResourceType.GROUP, "g"));
}

/** Creates the group `g` if necessary, and sets its start offset for the topic. */
async function resetGroup(client: WireClient, topicName: string, startOffset = 0): Promise<void> {
  const topics = [{ topicName, partitions: [{ partitionIndex: 0, startOffset }] }];
  await waitUntil(async () => {
    await client.request(FindCoordinator, 6, { coordinatorKeys: ["g"] });
    const { errorCode, responses } = await client.request(AlterShareGroupOffsets, 0, {
      groupId: "g",
      topics,
    });
    return errorCode === 0 && responses[0].partitions[0].errorCode === 0;
  });
}

async function memberOf(node: TestBroker, topic: string): Promise<WireMember> {
  const client = await node.connect();
  const [{ topicId }] = await describeTopics(client, topic);
  return new WireMember(client, topicId, topic);
}

/** A fetch ends at a segment boundary, so it may take several. */
async function assertAcquires(node: TestBroker, topic: string, ranges: readonly string[]) {
  const member = await memberOf(node, topic);
  const acquired: string[] = [];
  while (acquired.length < ranges.length && acquired.every((each, i) => each === ranges[i])) {
    acquired.push(...await member.ranges());
  }
  assertEquals(acquired, ranges);
  await member.close();
}

Deno.test("share groups: a snapshot keeps their progress, except in an open transaction that it omits", async () => {
  await using node = await TestBroker.start({
    ...SMALL,
    "transaction.partition.verification.enable": "false",
  });
  await using directory = await TemporaryDirectory.create();
  const client = await node.connect();
  await createTopic(client, "t");
  await resetGroup(client, "t");
  await produceBatch(client, "t", batchOf(["released", "accepted"]));
  await produceBatch(client, "t", batchOf(["before the open one"]));
  const open = batchOf(["open"], {
    transactional: true,
    producerId: 1,
    producerEpoch: 0,
    baseSequence: 0,
  });
  node.broker["services"].replicas.find("t", 0)!.append(open, "client", 1, {
    guard: null,
    markerVersion: 0,
  });
  const member = await memberOf(node, "t");
  assertEquals(await member.ranges(), ["0-3#1"]);
  assertEquals(await member.close([[0, 3, RELEASE, ACCEPT, ACCEPT, ACCEPT]]), "NONE");

  const snapshot = directory.join("snapshot");
  const data = directory.join("data");
  const source = ["-b", `127.0.0.1:${node.port}`, "--log-dirs", node.directory];
  succeeded(await run("snapshot", "create", "--all-topics", "--to", snapshot, ...source));
  succeeded(await run("snapshot", "restore", snapshot, "--to", data));
  await using restored = await TestBroker.start({ "log.dirs": data });
  await produceBatch(await restored.connect(), "t", batchOf(["new"]));
  await assertAcquires(restored, "t", ["0-0#2", "3-3#1"]);
});

Deno.test("group configs: are restored from a snapshot together with __consumer_offsets", async () => {
  await using directory = await TemporaryDirectory.create();
  const logDirs = directory.join("source");
  const create = async (name: string, ...options: string[]) =>
    succeeded(
      await run(
        "snapshot",
        "create",
        "--to",
        directory.join(name),
        "--log-dirs",
        logDirs,
        ...options,
      ),
    );
  {
    await using node = await TestBroker.start({ ...SMALL, "log.dirs": logDirs });
    const client = await node.connect();
    await createTopic(client, "t");
    await resetGroup(client, "t");
    await configureGroup(node.broker, client, GROUP_CONFIGS);
    await create("online", "--all-topics", "-b", `127.0.0.1:${node.port}`);
  }
  await create("offline", "--all-topics");
  let count = 0;
  const restore = async (name: string, ...options: string[]) => {
    const data = directory.join(`data-${count++}`);
    const output = succeeded(
      await run("snapshot", "restore", directory.join(name), "--to", data, ...options),
    );
    const image = readStoredImage(systemFiles, `${data}/__cluster_metadata-0`);
    return { configs: groupConfigsIn(image), warns: output.includes("no group configs") };
  };
  assertEquals(await restore("online"), { configs: GROUP_CONFIGS, warns: false });
  assertEquals(await restore("offline"), { configs: GROUP_CONFIGS, warns: false });
  assertEquals(await restore("online", "--topics", "t"), { configs: {}, warns: false });

  // Earlier releases did not write the field.
  const path = directory.join("offline/snapshot.json");
  const { groups: _, ...earlier } = JSON.parse(await Deno.readTextFile(path));
  await Deno.writeTextFile(path, JSON.stringify(earlier));
  assertEquals(await restore("offline"), { configs: {}, warns: true });
});

Deno.test("group configs: a snapshot omits them with a warning if the user may not read them", async () => {
  await using secured = await SecuredBroker.start(SMALL);
  await using directory = await TemporaryDirectory.create();
  const { node, admin } = secured;
  await createTopic(admin, "t");
  await resetGroup(admin, "t");
  await configureGroup(node.broker, admin, GROUP_CONFIGS);
  await secured.allow({ type: "TOPIC", name: "*", operation: "ALL" });
  const login = directory.join("alice.properties");
  await Deno.writeTextFile(login, ALICE_PROPERTIES);
  const source = ["-b", `127.0.0.1:${node.port}`, "--log-dirs", node.directory];
  const options = ["--all-topics", "--to", directory.join("snapshot"), "--command-config", login];
  const result = await run("snapshot", "create", ...options, ...source);
  succeeded(result);
  assertStringIncludes(result.err, "omits the group configs");
});

Deno.test("share groups: work on a read-only cluster, and are restored from the object store", async () => {
  await using site = await Site.create();
  const tiering = {
    ...SMALL,
    "remote.log.storage.system.enable": "true",
    ...site.storeConfigs,
    "takhin.remote.lag.ms": "0",
    "remote.log.manager.task.interval.ms": "50",
  };
  {
    await using node = await TestBroker.start({
      ...tiering,
      "share.coordinator.state.topic.prune.interval.ms": "50",
      "share.coordinator.cold.partition.snapshot.interval.ms": "50",
    });
    const client = await node.connect();
    await configureGroup(node.broker, client, GROUP_CONFIGS);
    for (const [topic, isTiered] of [["tiered", "true"], ["local", "false"]]) {
      await createTopic(client, topic, {
        configs: { "remote.storage.enable": isTiered, "retention.ms": "-1" },
      });
      await resetGroup(client, topic);
      await produceBatch(client, topic, batchOf(["a", "b", "c"]));
      const member = await memberOf(node, topic);
      assertEquals(await member.ranges(), ["0-2#1"]);
      assertEquals(await member.acknowledge([[0, 0, ACCEPT]]), "NONE");
      assertEquals(await member.close([[1, 2, RELEASE, ACCEPT]]), "NONE");
    }
    const logOf = (topic: string) => node.broker["services"].replicas.find(topic, 0)!.log;
    await waitUntil(() => logOf(SHARE_GROUP_STATE_TOPIC).logStartOffset > 0);
    await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("local"));
    const names = ["tiered", "__consumer_offsets", SHARE_GROUP_STATE_TOPIC];
    await site.untilUploaded(
      Object.fromEntries(names.map((name) => [name, logOf(name).logEndOffset])),
    );
  }
  {
    await using reader = await TestBroker.start({ ...tiering, "takhin.remote.read.only": "true" });
    const client = await reader.connect();
    await waitUntil(async () => (await readValues(client, "tiered")).length === 3);
    await resetGroup(client, "tiered", 1);
    const member = await memberOf(reader, "tiered");
    assertEquals(await member.ranges(), ["1-2#1"]);
    assertEquals(await member.close([[1, 2, ACCEPT]]), "NONE");
  }
  assertStringIncludes(
    succeeded(await site.restore("new", "--apply")),
    "Reset group g on local-0 from offset 1 to 0.",
  );
  await using restored = await TestBroker.start({
    ...tiering,
    "log.dirs": site.directory.join("new"),
  });
  const client = await restored.connect();
  for (const [topic, ranges] of [["tiered", ["1-1#2", "3-3#1"]], ["local", ["0-0#1"]]] as const) {
    await waitUntil(async () =>
      (await produceBatch(client, topic, batchOf(["new"]))).errorCode === 0
    );
    await assertAcquires(restored, topic, ranges);
  }
  await resetGroup(client, "tiered");
  assertEquals(groupConfigsIn(restored.broker["services"].image), GROUP_CONFIGS);
});
