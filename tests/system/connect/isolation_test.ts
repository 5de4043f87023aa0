/** Connect reveals no files, secrets or records that the operator did not grant (docs/security/connect.md). */
import {
  CONNECT_CONFIGS_TOPIC,
  CONNECT_OFFSETS_TOPIC,
  CONNECT_STATUS_TOPIC,
} from "../../../config/internal_topics.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { DeleteAcls } from "../../../protocol/messages/31_delete_acls.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { ConnectApi, POLL } from "../../support/connect/connect_api.ts";
import {
  appendLines,
  committedRecords,
  ConnectNode,
  FAST_START,
  fileSink,
  fileSource,
  waitForLines,
} from "../../support/connect/connect_node.ts";
import { basic } from "../../support/credentials.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { createTopic } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { produceBatch } from "../../support/wire_records.ts";

const SECRET = "s3cret-from-a-file";
const PASSWORD = "s3cret-in-the-config";
const PRIVATE_VALUE = "missing-directory";

const TRANSFORMS = "org.apache.kafka.connect.transforms";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

async function produce(client: WireClient, name: string, value: string): Promise<number> {
  const record = { key: encoder.encode("k"), value: encoder.encode(value), timestamp: Date.now() };
  return (await produceBatch(client, name, buildBatch([record]), { version: 9 })).errorCode;
}

/** Every file of the node is below `root`, which both `file.dirs` and `secret.dirs` allow. */
class Fixture {
  constructor(readonly broker: SecuredBroker, readonly root: TemporaryDirectory) {}

  api(user: string, path = "/connect"): ConnectApi {
    return new ConnectApi(this.broker.node.broker.httpUrl + path, basic(user, `${user}-secret`));
  }

  get secret(): string {
    return `\${dir:${this.root.path}:secret}`;
  }

  async rejection(config: Readonly<Record<string, string>>): Promise<string> {
    const { status, body } = await this.api("alice")
      .send<{ message: string }>("PUT", "/connectors/rejected/config", config);
    assertEquals(status, 400, JSON.stringify(config));
    return body.message;
  }
}

async function clusterAclsDoNotCreateTopics({ broker }: Fixture): Promise<void> {
  const topics = [{ name: CONNECT_CONFIGS_TOPIC, numPartitions: 1, replicationFactor: 1 }];
  const bob = await broker.as("bob");
  const response = await bob.request(CreateTopics, 7, { topics, timeoutMs: 10_000 });
  assertEquals(response.topics[0].errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await createTopic(bob, "in");
}

async function nodeFilesAreProtected(fixture: Fixture): Promise<void> {
  const { root } = fixture;
  await Deno.symlink(root.join("data"), root.join("link"));
  for (const file of ["data/meta.properties", "link/meta.properties", "keys", "plugins/a.js"]) {
    assertStringIncludes(await fixture.rejection(fileSink(file, "in")), "belongs to the node");
  }
  const source = fileSource("a", "in");
  for (const file of ["data/meta.properties", "keys"]) {
    const message = await fixture.rejection({ ...source, a: `\${dir:${root.path}:${file}}` });
    assertStringIncludes(message, "is not a readable file");
  }
}

async function deadLettersHideSecrets(fixture: Fixture): Promise<void> {
  const { broker, secret } = fixture;
  const config = {
    ...fileSink("out", "in"),
    "password": PASSWORD,
    "value.converter": "JsonConverter",
    "transforms": "field",
    "transforms.field.type": `${TRANSFORMS}.ExtractField$Value`,
    "transforms.field.field": secret,
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": "dead",
    "errors.deadletterqueue.context.headers.enable": "true",
  };
  await produce(broker.admin, "in", '{"schema":{"type":"struct","fields":[]},"payload":{}}');
  await fixture.api("alice").put("dead-letters", config);
  await fixture.api("alice").waitForTask("dead-letters", "RUNNING");
  using client = broker.node.broker.serviceHost.internalClient("test");
  const letter = await waitFor(
    async () => (await committedRecords(client, "dead"))[0],
    "a dead letter",
    POLL,
  );
  const headers = letter.headers.map(([, value]) => decoder.decode(value!)).join();
  assertStringIncludes(headers, "[hidden]");
  assert(!headers.includes(SECRET), headers);
  const internal = { ...config, "errors.deadletterqueue.topic.name": CONNECT_OFFSETS_TOPIC };
  assertStringIncludes(await fixture.rejection(internal), "internal to Kafka Connect");
}

async function tracesNeedAlterConfigs(fixture: Fixture): Promise<void> {
  const { broker } = fixture;
  await createTopic(broker.admin, "private");
  await broker.allow({
    user: "bob",
    type: "GROUP",
    name: "connect-failed",
    operation: "DESCRIBE_CONFIGS",
  });
  await fixture.api("alice").put("failed", fileSink(`${PRIVATE_VALUE}/out`, "private"));
  const { trace } = await fixture.api("alice").waitForTask("failed", "FAILED");
  assertStringIncludes(trace!, PRIVATE_VALUE);
  for (
    const path of [
      "/connect/connectors/failed/status",
      "/connect/connectors/failed/tasks/0/status",
      "/connect/connectors?expand=status&expand=progress",
      "/api/v1/connectors",
      "/api/v1/connectors/failed",
      "/health",
    ]
  ) {
    const text = JSON.stringify((await fixture.api("bob", "").send("GET", path)).body);
    assert(/FAILED|connectTaskFailed/.test(text), `${path}: ${text}`);
    assert(!text.includes(PRIVATE_VALUE), `${path}: ${text}`);
  }
}

async function revokedAclStopsTask(fixture: Fixture): Promise<void> {
  const { broker, root } = fixture;
  const alice = fixture.api("alice");
  await createTopic(broker.admin, "revoked");
  await produce(broker.admin, "revoked", "before");
  await alice.put("failed", fileSink("revoked", "revoked"));
  await waitForLines(root.join("revoked"), (lines) => lines.length === 1);
  await broker.admin.request(DeleteAcls, 3, {
    filters: [{
      resourceTypeFilter: ResourceType.TOPIC,
      resourceNameFilter: "revoked",
      patternTypeFilter: PatternType.LITERAL,
      principalFilter: null,
      hostFilter: null,
      operation: AclOperation.ALL,
      permissionType: PermissionType.ALLOW,
    }],
  });
  assertStringIncludes((await alice.waitForTask("failed", "FAILED")).trace!, "runs as User:alice");
}

async function plainRestartRevivesConnector(fixture: Fixture): Promise<void> {
  const { root } = fixture;
  const alice = fixture.api("alice");
  await Deno.rename(root.join("secret"), root.join("moved"));
  await alice.call("POST", "/connectors/dead-letters/tasks/0/restart");
  await alice.waitForTask("dead-letters", "FAILED");
  const { connector } = await alice.status("dead-letters");
  assertEquals(connector.state, "FAILED");
  assertStringIncludes(connector.trace!, "Failed to resolve");
  assertEquals((await alice.status("failed")).connector.state, "RUNNING");
  await Deno.rename(root.join("moved"), root.join("secret"));
  await alice.call("POST", "/connectors/dead-letters/restart");
  await alice.waitForTask("dead-letters", "RUNNING");
}

async function clusterAclsDoNotDeleteTopics({ broker }: Fixture): Promise<void> {
  const bob = await broker.as("bob");
  const topicId = broker.node.broker.serviceHost.topics.get(CONNECT_CONFIGS_TOPIC)!.id;
  const topics = [{ name: null, topicId }, { name: CONNECT_OFFSETS_TOPIC }, { name: "private" }];
  const { responses } = await bob.request(DeleteTopics, 6, { topics, timeoutMs: 10_000 });
  const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  assertEquals(responses.map(({ errorCode }) => errorCode).sort(), [0, denied, denied]);
}

async function configsAreEncrypted({ broker, root }: Fixture): Promise<void> {
  const segment = root.join("data", `${CONNECT_CONFIGS_TOPIC}-0`, `${"0".repeat(20)}.log`);
  const stored = decoder.decode(await Deno.readFile(segment));
  assert(stored.length > 0 && !stored.includes(PASSWORD));
  assert(!JSON.stringify(broker.node.logger.lines).includes("s3cret"));
}

Deno.test("connect isolation: a node with an authorizer", async (t) => {
  await using root = await TemporaryDirectory.create();
  await Deno.mkdir(root.join("plugins"));
  await Deno.writeTextFile(root.join("secret"), SECRET);
  await Deno.writeTextFile(root.join("keys"), `a=${new Uint8Array(32).toBase64()}`, {
    mode: 0o600,
  });
  await using broker = await SecuredBroker.start({
    ...FAST_START,
    "log.dirs": root.join("data"),
    "takhin.encryption.keys.file": root.join("keys"),
    "takhin.http.address": "127.0.0.1:0",
    "takhin.connect.file.dirs": root.path,
    "takhin.connect.secret.dirs": root.path,
    "takhin.connect.plugin.dirs": root.join("plugins"),
  }, { mounts: HTTP_SERVICES });
  await broker.allow(
    { type: "GROUP", name: "*", operation: "ALL" },
    ...["in", "dead", "private", "revoked"].map((name) => ({ name, operation: "ALL" as const })),
    { user: "bob", type: "GROUP", name: "*", operation: "READ" },
    ...(["CREATE", "DELETE", "DESCRIBE"] as const)
      .map((operation) => ({
        user: "bob",
        type: "CLUSTER" as const,
        name: "kafka-cluster",
        operation,
      })),
  );
  const fixture = new Fixture(broker, root);
  const steps = {
    "Create on the cluster does not cover the internal topics": clusterAclsDoNotCreateTopics,
    "the node's data, keys and plugins are not accessible": nodeFilesAreProtected,
    "dead-letter headers contain no secrets": deadLettersHideSecrets,
    "without AlterConfigs, no status quotes the error": tracesNeedAlterConfigs,
    "removing an ACL fails a running task": revokedAclStopsTask,
    "a connector that cannot start is FAILED until it is restarted": plainRestartRevivesConnector,
    "the configs are encrypted on disk, and the log has no secrets": configsAreEncrypted,
    "Delete on the cluster does not cover the internal topics": clusterAclsDoNotDeleteTopics,
  };
  for (const [name, step] of Object.entries(steps)) await t.step(name, () => step(fixture));
});

Deno.test("connect isolation: a node without an authorizer", async (t) => {
  await using connect = await ConnectNode.start();
  await appendLines(connect.files.join("in"), "a");
  await connect.api.put("source", fileSource("in", "lines"));
  await connect.api.waitForTask("source", "RUNNING");

  await t.step("a Kafka client cannot write a connector config", async () => {
    const errorCode = await produce(await connect.node.connect(), CONNECT_CONFIGS_TOPIC, "{}");
    assertEquals(errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  });

  await t.step("takhin.connect.enable=false rejects every request", async () => {
    await connect.node.restart({ configs: { "takhin.connect.enable": "false" } });
    const { status, body } = await connect.api.send<{ message: string }>("GET", "/connectors");
    assertEquals(status, 403);
    assertStringIncludes(body.message, "takhin.connect.enable");
    assertEquals((await connect.node.broker.serviceHost.connect.taskReports()).tasks, []);
  });

  await t.step("the status of a task on a disabled broker names the config", async () => {
    using client = connect.client();
    const isExplained = async () =>
      (await committedRecords(client, CONNECT_STATUS_TOPIC))
        .some(({ value }) =>
          value && decoder.decode(value).includes("takhin.connect.enable=false")
        );
    await waitUntil(isExplained);
  });
});
