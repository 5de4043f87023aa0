/** APIs 3 and 75: topics by name and id, unknown topics, invalid names, flags and cursors. */
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { DescribeTopicPartitions } from "../../../../protocol/messages/75_describe_topic_partitions.ts";
import { type Target, UNKNOWN_ID } from "../target.ts";
import { until } from "../dynamic_configs.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";

const INVALID_NAMES = ["", ".", "..", "a b", "ä", "a/b", "n".repeat(249), "n".repeat(250)];

export async function testMetadata(target: Target): Promise<void> {
  await createTopic(target, "meta-1");
  await createTopic(target, "meta-3", { partitions: 3 });
  const id = await target.topicId("meta-3");
  const noCreation = { allowAutoTopicCreation: false };
  const byName = (...names: string[]) => ({ topics: names.map((name) => ({ name })) });

  await target.sendAllVersions(
    "all topics",
    Metadata,
    (version) => version === 0 ? { topics: [] } : { topics: null },
  );
  await target.sendAllVersions(
    "no topics",
    Metadata,
    (version) => version === 0 ? null : { topics: [] },
  );
  await target.sendAllVersions("one topic", Metadata, byName("meta-3"));
  await target.sendAllVersions("two topics", Metadata, byName("meta-1", "meta-3"));
  await target.sendAllVersions("one twice", Metadata, byName("meta-1", "meta-1"));
  await target.sendAllVersions("unknown, no creation", Metadata, {
    ...byName("meta-none"),
    ...noCreation,
  });
  await target.sendAllVersions("known and unknown, no creation", Metadata, {
    ...byName("meta-none", "meta-1"),
    ...noCreation,
  });
  for (const name of INVALID_NAMES) {
    await target.sendAllVersions(
      `name ${JSON.stringify(name.slice(0, 9))} of ${name.length}`,
      Metadata,
      {
        ...byName(name),
        ...noCreation,
      },
    );
  }
  for (const name of [".", "a b", "n".repeat(250)]) {
    await target.sendAllVersions(
      `create ${JSON.stringify(name.slice(0, 9))}`,
      Metadata,
      byName(name),
    );
  }
  await testTopicIds(target, id);
  for (const cluster of [true, false]) {
    for (const topic of [true, false]) {
      await target.sendAllVersions(`authorized operations ${cluster} ${topic}`, Metadata, {
        ...byName("meta-1", "meta-none"),
        ...noCreation,
        includeClusterAuthorizedOperations: cluster,
        includeTopicAuthorizedOperations: topic,
      });
    }
  }
  // Versions below 4 cannot disable automatic topic creation.
  await target.sendAllVersions("creates", Metadata, (version) => byName(`meta-auto-${version}`));
  const created = Array.from({ length: 14 }, (_, version) => `meta-auto-${version}`);
  for (const name of created) await until(async () => await target.topicId(name) !== ZERO_UUID);
  await deleteTopics(target, created);
  await testTopicPartitions(target);
  await deleteTopics(target, ["meta-1", "meta-3"]);
}

async function testTopicIds(target: Target, id: string): Promise<void> {
  const topicCases: [string, { topicId?: string; name: string | null }[]][] = [
    ["by id", [{ topicId: id, name: null }]],
    ["by id twice", [{ topicId: id, name: null }, { topicId: id, name: null }]],
    ["by unknown id", [{ topicId: UNKNOWN_ID, name: null }]],
    ["by id and name", [{ topicId: id, name: "meta-3" }]],
    ["by id and wrong name", [{ topicId: id, name: "meta-1" }]],
    ["by neither", [{ topicId: ZERO_UUID, name: null }]],
    ["one by id, one by name", [{ topicId: id, name: null }, { name: "meta-1" }]],
  ];
  for (const [label, topics] of topicCases) {
    await target.sendAllVersions(
      label,
      Metadata,
      (version) => version < 10 ? null : { topics, allowAutoTopicCreation: false },
    );
  }
}

async function testTopicPartitions(target: Target): Promise<void> {
  const send = (label: string, names: string[], rest: object = {}) =>
    target.sendAllVersions(label, DescribeTopicPartitions, {
      topics: names.map((name) => ({ name })),
      ...rest,
    });
  await send("all", []);
  await send("one", ["meta-3"]);
  await send("two, unsorted", ["meta-3", "meta-1"]);
  await send("unknown", ["meta-none"]);
  await send("known and unknown", ["meta-none", "meta-1"]);
  await send("one twice", ["meta-1", "meta-1"]);
  for (const name of INVALID_NAMES) await send(`name ${name.slice(0, 9)}${name.length}`, [name]);
  for (const responsePartitionLimit of [-1, 0, 1, 2, 3, 4, 5, 3000]) {
    await send(`limit ${responsePartitionLimit}`, ["meta-1", "meta-3"], { responsePartitionLimit });
    await send(`limit ${responsePartitionLimit} of all`, [], { responsePartitionLimit });
  }
  const cursors: [topicName: string, partitionIndex: number][] = [
    ["meta-1", 0],
    ["meta-1", 1],
    ["meta-3", 0],
    ["meta-3", 2],
    ["meta-3", 3],
    ["meta-3", -1],
    ["meta-2", 0],
    ["a", 0],
    ["z", 0],
    ["", 0],
  ];
  for (const [topicName, partitionIndex] of cursors) {
    const cursor = { topicName, partitionIndex };
    await send(`cursor ${topicName} ${partitionIndex}`, ["meta-1", "meta-3"], { cursor });
    await send(`cursor ${topicName} ${partitionIndex}, all`, [], { cursor });
    await send(`cursor ${topicName} ${partitionIndex}, limit 1`, ["meta-1", "meta-3"], {
      cursor,
      responsePartitionLimit: 1,
    });
  }
}
