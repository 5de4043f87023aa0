/**
 * APIs 19, 34, 35, 37 and 44: cordoned log directories, which accept no new replicas (KIP-1066).
 */
import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DescribeConfigs } from "../../../../protocol/messages/32_describe_configs.ts";
import { AlterReplicaLogDirs } from "../../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../../../protocol/messages/35_describe_log_dirs.ts";
import { CreatePartitions } from "../../../../protocol/messages/37_create_partitions.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { NODE, until } from "../dynamic_configs.ts";
import { type Target, versionsOf } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";

const BROKER = 4;
const SET = 0;
const DELETE = 1;

const KEY = "cordoned.log.dirs";
const TOPIC_NAME = "cordoning";

export async function testCordoning(target: Target): Promise<void> {
  await createTopic(target, TOPIC_NAME);
  await testState(target, "before");
  const variants = { all: "*", "by path": await logDir(target) };
  for (const [way, value] of Object.entries(variants)) {
    await cordon(target, way, value);
    await untilCreation(target, ErrorCode.INVALID_REPLICATION_FACTOR);
    await testState(target, way);
    await cordon(target, `${way}, uncordoned`, null);
    await untilCreation(target, ErrorCode.NONE);
    await testState(target, `${way}, uncordoned`);
  }
  await deleteTopics(target, [TOPIC_NAME]);
}

/** Returns the configured path of the broker's only log directory. */
async function logDir(target: Target): Promise<string> {
  const { results } = await target.get(DescribeConfigs, 4, {
    resources: [{ resourceType: BROKER, resourceName: NODE, configurationKeys: ["log.dirs"] }],
  });
  return results[0].configs[0].value!;
}

async function cordon(target: Target, label: string, value: string | null): Promise<void> {
  const configOperation = value === null ? DELETE : SET;
  const configs = [{ name: KEY, configOperation, value }];
  await target.send(label, IncrementalAlterConfigs, 1, {
    resources: [{ resourceType: BROKER, resourceName: NODE, configs }],
  });
}

const NEW_TOPIC = { name: "cordoning-new", numPartitions: 1, replicationFactor: 1 };

async function untilCreation(target: Target, code: number): Promise<void> {
  await until(async () => {
    const body = { topics: [NEW_TOPIC], validateOnly: true };
    return (await target.get(CreateTopics, 7, body)).topics[0].errorCode === code;
  });
}

async function testState(target: Target, state: string): Promise<void> {
  const creation = (topic: object) => ({
    topics: [{ ...NEW_TOPIC, ...topic }],
    validateOnly: true,
  });
  await target.sendAllVersions(`${state}: topic`, CreateTopics, creation({}));
  await target.sendAllVersions(
    `${state}: topic by assignment`,
    CreateTopics,
    creation({
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: [1] }],
    }),
  );
  await target.sendAllVersions(
    `${state}: move a replica to its current directory`,
    AlterReplicaLogDirs,
    {
      dirs: [{ path: await logDir(target), topics: [{ name: TOPIC_NAME, partitions: [0, 9] }] }],
    },
  );
  await target.sendAllVersions(`${state}: more partitions`, CreatePartitions, {
    topics: [{ name: TOPIC_NAME, count: 3, assignments: null }],
    validateOnly: true,
  });
  await target.sendAllVersions(`${state}: more by assignment`, CreatePartitions, {
    topics: [{ name: TOPIC_NAME, count: 2, assignments: [{ brokerIds: [1] }] }],
    validateOnly: true,
  });
  for (const version of versionsOf(DescribeLogDirs as never)) {
    const response = await target.get(DescribeLogDirs, version, { topics: [] });
    // Paths and disk space differ between the brokers.
    const cordoned = response.results.map(({ errorCode, isCordoned }) => ({
      errorCode,
      isCordoned,
    }));
    await target.save(
      `${DescribeLogDirs.name} v${version} ${state}`,
      "none of the topics",
      cordoned,
    );
  }
}
