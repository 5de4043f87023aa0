/**
 * Takhin starts on the data directory of a stopped Apache Kafka 4.3.1 node, with the same identity,
 * the same metadata, and every record that Kafka's consumer read from it.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { describeGroup } from "../../../client/admin/groups.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { encodeMetadataRecord, metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { snapshotBytes } from "../../../raft/log/snapshot.ts";
import {
  listOffsetAt,
  READ_COMMITTED,
  READ_UNCOMMITTED,
  readCommitted,
} from "../../support/committed_records.ts";
import {
  compareAll,
  type Isolation,
  readExpected as readExpectedOf,
  startOn,
  unpackArchive,
} from "../../support/data_directory.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { assertSameRecords, readPartition } from "../../support/records.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { produceRecords } from "../../support/topics.ts";

const TESTDATA = "kafka_4_3_1";

/** The values in the directory's `meta.properties` and metadata log. */
const CLUSTER_ID = "SBPLDKBhRv-bnLLGkySCcg";
const NODE_ID = 1;
const TOPIC_IDS = {
  none: "6mUthycqTxSOvYLbgZdMeA",
  gzip: "Eem-Yh6ZQAmASXpHQbrCwg",
  snappy: "lqEw62DHSgOdTb5Bg2ugug",
  lz4: "qFqnvcujRe2VV1oelrG9-w",
  zstd: "B2kxSrDrTUWtpGNESwSi-A",
  txn: "iPz6PSPSRHuWF_yoA-y8Yw",
  logappend: "N5H5rwbwS9up1mUMhGQyvg",
};
/** A group that had consumed every record when Kafka was stopped. */
const AUDIT_GROUP = "audit";

const FEATURE_LEVELS = {
  "metadata.version": 30,
  "eligible.leader.replicas.version": 1,
  "group.version": 1,
  "share.version": 1,
  "streams.version": 1,
  "transaction.version": 2,
};

const TOPIC_RESOURCE = 2;
const TOPIC_CONFIG_SOURCE = 1;
const SET = 0;

const readExpected = (isolation: Isolation = "read_uncommitted") =>
  readExpectedOf(TESTDATA, isolation);

async function unpackDirectory(directory: TemporaryDirectory): Promise<string> {
  await unpackArchive(`${TESTDATA}/logs.tar.gz`, directory);
  return directory.join("kafka");
}

Deno.test("Kafka directory: the node keeps its identity and metadata", async () => {
  await using directory = await TemporaryDirectory.create();
  const dataDirectory = await unpackDirectory(directory);
  const properties = await Deno.readTextFile(`${dataDirectory}/meta.properties`);
  await using node = await startOn(dataDirectory);
  const ready = await node.logged("takhin is ready");
  assertEquals([ready.clusterId, ready.nodeId], [CLUSTER_ID, NODE_ID]);
  await node.withClient(async (client) => {
    const { clusterId, controllerId, topics } = await client.metadata(null);
    assertEquals([clusterId, controllerId], [CLUSTER_ID, NODE_ID]);
    const ids = new Map(topics.map(({ name, topicId }) => [name!, topicId]));
    for (const [name, id] of Object.entries(TOPIC_IDS)) assertEquals(ids.get(name), id, name);

    const { finalizedFeatures } = await client.request(ApiVersions, {
      clientSoftwareName: "takhin",
      clientSoftwareVersion: "1",
    });
    const levels = finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]);
    const finalized = Object.fromEntries(levels.filter(([name]) => name in FEATURE_LEVELS));
    assertEquals(finalized, FEATURE_LEVELS);

    const { results } = await client.request(DescribeConfigs, {
      resources: [{
        resourceType: TOPIC_RESOURCE,
        resourceName: "logappend",
        configurationKeys: null,
      }],
    });
    const overrides = results[0].configs
      .filter(({ configSource }) => configSource === TOPIC_CONFIG_SOURCE)
      .map(({ name, value }) => [name, value]);
    assertEquals(Object.fromEntries(overrides)["message.timestamp.type"], "LogAppendTime");
  });
  assertEquals(await node.stop(), 0);
  assertEquals(await Deno.readTextFile(`${dataDirectory}/meta.properties`), properties);
});

Deno.test("Kafka directory: a group keeps its offsets and can commit new ones", async () => {
  const ends = new Map(
    (await readExpected()).map(({ topic, partition, end }) => [`${topic}-${partition}`, end]),
  );
  await using directory = await TemporaryDirectory.create();
  const dataDirectory = await unpackDirectory(directory);
  {
    await using node = await startOn(dataDirectory);
    await node.withClient(async (client) => {
      const committed = await committedOffsets(client, AUDIT_GROUP);
      const offsets = Array.from(committed, ([name, { offset }]) => [name, offset] as const);
      assertEquals(new Map(offsets.sort()), new Map([...ends].sort()));
      const group = await describeGroup(client, AUDIT_GROUP);
      assertEquals([group.state, group.members.length], ["Empty", 0]);
      await commitOffsets(client, AUDIT_GROUP, [{ topic: "none", partition: 1, offset: 7 }]);
    });
    assertEquals(await node.stop(), 0);
  }
  await using node = await startOn(dataDirectory);
  await node.withClient(async (client) => {
    const committed = await committedOffsets(client, AUDIT_GROUP);
    assertEquals([committed.size, committed.get("none-1")?.offset], [ends.size, 7]);
  });
  assertEquals(await node.stop(), 0);
});

Deno.test("Kafka directory: every record is readable, even after new records are appended", async () => {
  const partitions = await readExpected();
  await using directory = await TemporaryDirectory.create();
  const dataDirectory = await unpackDirectory(directory);
  {
    await using node = await startOn(dataDirectory);
    const count = await node.withClient(async (client) => {
      const count = await compareAll(client, partitions);
      for (const { topic, partition, end, records } of partitions) {
        const value = new TextEncoder().encode("written later");
        await produceRecords(
          client,
          topic,
          [{ key: value, value, timestamp: 1_700_000_000_000 }],
          partition,
        );
        records.push(...await readPartition(client, topic, partition, end));
        assertEquals(
          records.at(-1)!.offset,
          end,
          `${topic}-${partition} continues at its end offset`,
        );
        assertEquals(records.at(-1)!.value, value.toBase64());
      }
      return count;
    });
    console.log(`${count} records match the output of Kafka's consumer`);
    assertEquals(count, 19_147);
    assertEquals(await node.stop(), 0);
  }
  await using node = await startOn(dataDirectory);
  await node.withClient((client) =>
    compareAll(client, partitions.map((expected) => ({ ...expected, end: expected.end + 1 })))
  );
});

Deno.test("Kafka directory: transactions are read correctly at both isolation levels", async () => {
  const [expected] = await readExpected("read_committed");
  const { topic, partition, beginning, end, records } = expected;
  const [all] = (await readExpected()).filter((each) => each.topic === topic);
  assertEquals([topic, records.length, all.records.length], ["txn", 988, 1520]);
  await using directory = await TemporaryDirectory.create();
  const dataDirectory = await unpackDirectory(directory);
  const compareBoth = async (client: ClusterClient) => {
    for (const isolation of [READ_UNCOMMITTED, READ_COMMITTED]) {
      const at = (time: number) => listOffsetAt(client, topic, partition, time, isolation);
      assertEquals([await at(-2), await at(-1)], [beginning, end], `isolation ${isolation}`);
    }
    const uncommitted = await readPartition(client, topic, partition, beginning);
    assertSameRecords(uncommitted, all.records, "uncommitted");
    const committed = await readCommitted(client, topic, partition, beginning);
    assertSameRecords(committed.records, records, "committed");
    for (const { offset } of all.records.filter((_, i) => i % 97 === 0)) {
      const rest = records.filter((record) => record.offset >= offset);
      const found = await readCommitted(client, topic, partition, offset);
      assertSameRecords(found.records, rest, `committed from ${offset}`);
    }
    return committed;
  };
  {
    await using node = await startOn(dataDirectory);
    const { abortedCount, requestCount } = await node.withClient(compareBoth);
    console.log(`${abortedCount} aborted transactions in ${requestCount} responses`);
    assertEquals(abortedCount > 0, true);
    assertEquals(await node.stop(), 0);
  }
  // After a crash, the transaction state is rebuilt from the log.
  for await (const { name } of Deno.readDir(`${dataDirectory}/txn-0`)) {
    if (/txnindex$|snapshot$/.test(name)) await Deno.remove(`${dataDirectory}/txn-0/${name}`);
  }
  for (const name of [".kafka_cleanshutdown", "recovery-point-offset-checkpoint"]) {
    await Deno.remove(`${dataDirectory}/${name}`);
  }
  await using node = await startOn(dataDirectory);
  await node.withClient(compareBoth);
  assertEquals(await node.stop(), 0);
});

Deno.test("Kafka directory: compaction resumes from Kafka's checkpoint", async () => {
  const { records } = (await readExpected()).find(({ topic }) => topic === "compacted")!;
  await using directory = await TemporaryDirectory.create();
  const settings = { "log.cleaner.backoff.ms": "20", "log.retention.ms": "-1" };
  await using node = await NodeProcess.start({
    dataDirectory: await unpackDirectory(directory),
    settings: { ...settings, "log.cleaner.min.cleanable.ratio": "0" },
  });
  await node.withClient(async (client) => {
    await client.request(IncrementalAlterConfigs, {
      resources: [{
        resourceType: TOPIC_RESOURCE,
        resourceName: "compacted",
        configs: [{ name: "segment.ms", configOperation: SET, value: "1" }],
      }],
      validateOnly: false,
    });
    const later = new TextEncoder().encode("later");
    await produceRecords(
      client,
      "compacted",
      [{ key: later, value: later, timestamp: Date.now() }],
      0,
    );
    const { from } = await node.logged("log compacted", { log: "compacted-0" });
    assertEquals(from, 8873); // The offset in Kafka's cleaner checkpoint.
    const last = new Map(records.map((record) => [record.key, record]));
    const expected = [...last.values()].sort((a, b) => a.offset - b.offset);
    const remaining = await readPartition(client, "compacted", 0, 0);
    assertEquals(remaining.pop()!.value, later.toBase64());
    assertSameRecords(remaining, expected, "remaining records");
  });
});

Deno.test("Kafka directory: an unsupported feature level is rejected by name", async () => {
  for (const [name, featureLevel] of [["metadata.version", 34], ["group.version", 2]] as const) {
    await using directory = await TemporaryDirectory.create();
    const levels = { ...FEATURE_LEVELS, [name]: featureLevel };
    const records = Object.entries(levels).map(([name, featureLevel]) =>
      encodeMetadataRecord(metadataRecord("FeatureLevelRecord", 0, { name, featureLevel }))
    );
    await Deno.writeFile(directory.join("bootstrap.checkpoint"), snapshotBytes(records, 0));
    const start = NodeProcess.start({ dataDirectory: directory.path });
    await assertRejects(() => start, Error, `does not support level ${featureLevel} of ${name}`);
  }
});
