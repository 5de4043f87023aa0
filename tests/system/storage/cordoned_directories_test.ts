/** `cordoned.log.dirs` (KIP-1066): directories that get no new replicas. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ConfigResourceType } from "../../../cluster/image/metadata_image.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";

const KEY = "cordoned.log.dirs";

/** Starts a node with two log directories, and connects a client. */
async function startWithTwoDirectories() {
  const second = await Deno.makeTempDir({ prefix: "takhin_" });
  const first = await Deno.makeTempDir({ prefix: "takhin_" });
  const node = await TestBroker.start({ "log.dirs": `${first},${second}` });
  const client = await node.connect();
  return {
    node,
    client,
    first,
    second,
    async [Symbol.asyncDispose]() {
      await node[Symbol.asyncDispose]();
      for (const path of [first, second]) await Deno.remove(path, { recursive: true });
    },
  };
}

async function cordon(client: WireClient, value: string | null): Promise<number> {
  const configOperation = value === null ? 1 : 0;
  const { responses } = await client.request(IncrementalAlterConfigs, 1, {
    resources: [{
      resourceType: ConfigResourceType.BROKER,
      resourceName: "1",
      configs: [{ name: KEY, value, configOperation }],
    }],
  });
  return responses[0].errorCode;
}

/** Returns the replica count and cordoned state of each directory, by path. */
async function directories(client: WireClient) {
  const { results } = await client.request(DescribeLogDirs, 5, { topics: null });
  return Object.fromEntries(results.map(({ logDir, topics, isCordoned }) => [logDir, {
    replicas: topics.flatMap(({ partitions }) => partitions).length,
    isCordoned,
  }]));
}

async function creationCode(client: WireClient, name: string): Promise<number> {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1 }];
  return (await client.request(CreateTopics, 7, { topics })).topics[0].errorCode;
}

Deno.test("cordoned.log.dirs: a directory gets no new replicas until it is uncordoned", async () => {
  await using fixture = await startWithTwoDirectories();
  const { client, first, second } = fixture;
  assertEquals(await cordon(client, first), ErrorCode.NONE);
  await createTopic(client, "a", { partitions: 3 });
  assertEquals(await directories(client), {
    [first]: { replicas: 0, isCordoned: true },
    [second]: { replicas: 3, isCordoned: false },
  });
  assertEquals(await cordon(client, null), ErrorCode.NONE);
  await createTopic(client, "b", { partitions: 3 });
  assertEquals(await directories(client), {
    [first]: { replicas: 3, isCordoned: false },
    [second]: { replicas: 3, isCordoned: false },
  });
});

Deno.test("cordoned.log.dirs: topic creation fails if all directories are cordoned", async () => {
  await using fixture = await startWithTwoDirectories();
  const { client, node, first, second } = fixture;
  assertEquals(await cordon(client, "*"), ErrorCode.NONE);
  assertEquals(await creationCode(client, "a"), ErrorCode.INVALID_REPLICATION_FACTOR);
  await node.restart();
  const again = await node.connect();
  assertEquals(await creationCode(again, "a"), ErrorCode.INVALID_REPLICATION_FACTOR);
  assertEquals(await cordon(again, second), ErrorCode.NONE);
  assertEquals(await creationCode(again, "a"), ErrorCode.NONE);
  assertEquals((await directories(again))[first].replicas, 1);
});

Deno.test("cordoned.log.dirs: the static config applies at startup", async () => {
  await using fixture = await startWithTwoDirectories();
  const { node, first, second } = fixture;
  await node.restart({ configs: { [KEY]: first } });
  const client = await node.connect();
  await createTopic(client, "a");
  assertEquals(await directories(client), {
    [first]: { replicas: 0, isCordoned: true },
    [second]: { replicas: 1, isCordoned: false },
  });
});

Deno.test("cordoned.log.dirs: only the node's own log directories can be cordoned", async () => {
  await using fixture = await startWithTwoDirectories();
  const { client, first } = fixture;
  for (const invalid of ["/elsewhere", `*,${first}`]) {
    assertEquals(await cordon(client, invalid), ErrorCode.INVALID_REQUEST);
  }
});
