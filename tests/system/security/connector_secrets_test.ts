/** Without an authorizer, neither clients nor `dump-log` reveal stored passwords. */
import { run } from "../../../cli/testing/run.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { REPAIR_REPLICA_ID } from "../../../cluster/repair/replica_copies.ts";
import { CONNECT_CONFIGS_TOPIC, CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { ShareFetch } from "../../../protocol/messages/78_share_fetch.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { basic, Credentials, plainJaas } from "../../support/credentials.ts";
import { SASL_ONLY } from "../../support/secured_broker.ts";
import { createTopic } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";

const PASSWORD = "connector-password";
const SEGMENT = `${"0".repeat(20)}.log`;
const DENIED = "TOPIC_AUTHORIZATION_FAILED";

/** The first listener has no authentication, and the second lets the node store a JAAS config. */
async function startWithConnector(): Promise<ConnectNode> {
  const connect = await ConnectNode.start({
    ...SASL_ONLY,
    "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "PLAINTEXT",
    "initial.users": "carol:carol-password",
  });
  const config = {
    "connector.class": "HttpSink",
    "topics": "orders",
    "http.url": "https://127.0.0.1:1/",
    "http.authorization.type": "static",
    "http.headers.authorization": `Bearer ${PASSWORD}`,
  };
  await connect.apiAs(basic("carol", "carol-password"))
    .call("POST", "/connectors", { name: "sink", config, initial_state: "STOPPED" });
  return connect;
}

async function fetchError(client: WireClient, topicId: string, replicaId: number): Promise<string> {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }];
  const { errorCode, responses } = await client.request(Fetch, 15, {
    replicaState: { replicaId },
    topics: [{ topicId, partitions }],
  });
  return errorName(errorCode || responses[0].partitions[0].errorCode);
}

async function fetchesAreDenied({ node }: ConnectNode): Promise<void> {
  for (const topic of CONNECT_TOPICS) {
    const topicId = node.broker.serviceHost.topics.get(topic)!.id;
    // A single node has no other broker, so it believes no client ID.
    for (const clientId of ["app", "node-1", "node-2"]) {
      const client = await node.connect(clientId);
      for (const replicaId of [-1, -2, 2, REPAIR_REPLICA_ID]) {
        assertEquals(await fetchError(client, topicId, replicaId), DENIED, `${topic} ${replicaId}`);
      }
      const { responses } = await client.request(ShareFetch, 1, {
        ...{ groupId: "share", memberId: clientId, shareSessionEpoch: 0, maxRecords: 10 },
        topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }],
      });
      assertEquals(errorName(responses[0].partitions[0].errorCode), DENIED, topic);
    }
  }
}

async function commandsAreDenied({ node, httpUrl }: ConnectNode): Promise<void> {
  const address = `-b127.0.0.1:${node.port}`;
  for (const command of ["consume", "export"]) {
    const { code, out, err } = await run(command, CONNECT_CONFIGS_TOPIC, address);
    assertEquals([code, out], [1, ""], err);
    assertStringIncludes(err, DENIED);
  }
  const topic = `${httpUrl}/api/v1/topics/${CONNECT_CONFIGS_TOPIC}`;
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };
  const search = await (await fetch(`${topic}/searches`, post)).json();
  const searched = await waitFor(async () => {
    const result = await (await fetch(`${httpUrl}/api/v1/searches/${search.id}`)).json();
    return result.state === "running" ? null : JSON.stringify(result);
  }, "the end of the search");
  const responses = [await fetch(`${topic}/records`), await fetch(`${topic}/export`, post)];
  for (const text of [searched, ...await Promise.all(responses.map((each) => each.text()))]) {
    assert(text.includes("internal to Kafka Connect") && !text.includes(PASSWORD), text);
  }
}

async function patternsSkipTopics({ node }: ConnectNode): Promise<void> {
  using cluster = new ClusterClient({ bootstrapServers: `127.0.0.1:${node.port}` });
  const { topics } = await cluster.metadata([...CONNECT_TOPICS]);
  assertEquals(topics.map(({ isInternal }) => isInternal), [true, true, true]);

  const client = await node.connect();
  const visible = await createTopic(client, "__takhin_visible");
  await client.request(FindCoordinator, 3, { key: "pattern" });
  let memberEpoch = 0;
  const assigned = await waitFor(async () => {
    const response = await client.request(ConsumerGroupHeartbeat, 1, {
      ...{ groupId: "pattern", memberId: "m", memberEpoch, rebalanceTimeoutMs: 60_000 },
      ...{ subscribedTopicRegex: "__takhin_.*", topicPartitions: [] },
    });
    if (response.errorCode === ErrorCode.NONE) memberEpoch = response.memberEpoch;
    return response.assignment?.topicPartitions.length ? response.assignment : null;
  }, "an assignment");
  assertEquals(assigned.topicPartitions.map(({ topicId }) => topicId), [visible]);
}

async function ownersAreListed({ node, files }: ConnectNode): Promise<void> {
  await Deno.writeTextFile(files.join("password"), "new");
  const flags = ["--password-file", files.join("password"), "--dry-run"];
  const { out } = await run("user", "add", "carol", ...flags, `-b127.0.0.1:${node.port}`);
  assertStringIncludes(out, "Connectors that this stops: sink\n");
}

async function dumpsHideSecrets({ node, files }: ConnectNode): Promise<void> {
  using credentials = new Credentials(node.broker);
  const jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
  await credentials.setConfig(jaas, plainJaas({ dave: "jaas-password" }));
  await credentials.createKey("key");
  const sources = {
    [`${CONNECT_CONFIGS_TOPIC}-0/${SEGMENT}`]: "connector-sink",
    [`__cluster_metadata-0/${SEGMENT}`]: jaas,
    "bootstrap.checkpoint": "carol",
  };
  for (const [source, shown] of Object.entries(sources)) {
    const path = `${node.directory}/${source}`;
    await Deno.copyFile(path, files.join(SEGMENT));
    const dumps = await run("dump-log", "--records", path, files.join(SEGMENT));
    const [original, copy] = dumps.out.split(/^Dumping /m).slice(1);
    assertStringIncludes(original, shown);
    assertEquals(/(connector|jaas)-password|\\"hash\\"/.exec(dumps.out), null);
    assertEquals(/"(salt|storedKey|serverKey)":"(?!\(hidden\))/.exec(original), null);
    // Without its directory, a record is printed as text or base64, so compare what is hidden.
    const hidden = (dump: string) => dump.match(/^\| offset: \d+(?=.*\(hidden\))/gm)!;
    assert(new Set(hidden(copy)).size > 0, source);
    if (!source.startsWith(CONNECT_CONFIGS_TOPIC)) assertEquals(hidden(copy), hidden(original));
  }
}

Deno.test("without an authorizer, a connector's password stays secret", async (t) => {
  await using connect = await startWithConnector();
  await t.step("no kind of fetch reads Connect's topics", () => fetchesAreDenied(connect));
  await t.step("consume, export and search are denied", () => commandsAreDenied(connect));
  await t.step("pattern subscriptions skip the topics", () => patternsSkipTopics(connect));
  await t.step("user add still lists the user's connectors", () => ownersAreListed(connect));
  await t.step("dump-log hides secrets, also in a copied file", () => dumpsHideSecrets(connect));
});
