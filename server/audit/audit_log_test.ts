import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { SaslAuthenticate } from "../../protocol/messages/36_sasl_authenticate.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { AuditLog } from "../../broker/audit/audit_log.ts";
import { fetchRecords } from "../../tests/support/fetch_records.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { AlterUserScramCredentials } from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import { saltPassword, SCRAM_SHA_256 } from "../../security/sasl/scram_keys.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";

/** Makes several authorized changes, and attempts one that is denied. */
async function applyChanges(secured: SecuredBroker): Promise<void> {
  const { admin } = secured;
  await createTopic(admin, "t", { partitions: 2 });
  const configs = [{ name: "retention.ms", configOperation: 0, value: "7777" }];
  const resources = [{ resourceType: 2, resourceName: "t", configs }];
  await admin.request(IncrementalAlterConfigs, 1, { resources });
  const salt = new TextEncoder().encode("salty");
  const saltedPassword = await saltPassword(SCRAM_SHA_256, "secret", salt, 4096);
  const upsertion = { name: "eve", mechanism: 1, iterations: 4096, salt, saltedPassword };
  await admin.request(AlterUserScramCredentials, 0, { upsertions: [upsertion] });
  const alice = await secured.as("alice");
  await alice.request(DeleteTopics, 6, { topics: [{ name: "t" }], timeoutMs: 1000 });
}

Deno.test("audit log: a dedicated file records changes and denials with their principal, but no values", async () => {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const path = `${directory}/audit/audit.log`;
  {
    await using secured = await SecuredBroker.start({ "takhin.audit.log": path });
    await applyChanges(secured);
    assertEquals(secured.node.logger.of("change"), []);
  }
  const lines = (await Deno.readTextFile(path)).trimEnd().split("\n").map((line) => {
    const { time: _, level: _level, host: _host, listener: _listener, ...rest } = JSON.parse(line);
    return rest;
  });
  const by = (name: string, request: string) => ({
    message: "change",
    principal: `User:${name}`,
    request,
  });
  const resource = { resourceType: 2, resourceName: "t" };
  assertEquals(lines.filter(({ message }) => message !== "logged in"), [
    { ...by("admin", "CreateTopics"), topics: [{ name: "t", numPartitions: 2 }] },
    {
      ...by("admin", "IncrementalAlterConfigs"),
      resources: [{ ...resource, configs: [{ name: "retention.ms", configOperation: 0 }] }],
    },
    {
      ...by("admin", "AlterUserScramCredentials"),
      upsertions: [{ name: "eve", mechanism: 1 }],
    },
    {
      message: "access refused",
      principal: "User:alice",
      operation: "DELETE",
      resource: "Topic:t",
      request: "DeleteTopics",
      rule: "DefaultDeny",
    },
    {
      ...by("alice", "DeleteTopics"),
      topics: [{ name: "t" }],
      errors: [ErrorCode.TOPIC_AUTHORIZATION_FAILED],
    },
  ]);
  assertEquals(lines.filter(({ message }) => message === "logged in").length, 2);
  if (Deno.build.os !== "windows") assertEquals((await Deno.stat(path)).mode! & 0o777, 0o600);
  await Deno.remove(directory, { recursive: true });
});

Deno.test("audit log: without an authorizer, changes are not written to the node's log", async () => {
  await using secured = await SecuredBroker.start({
    "authorizer.class.name": "",
    "super.users": "",
  });
  await createTopic(secured.admin, "t");
  assertEquals(secured.node.logger.of("change"), []);
});

Deno.test("audit topic: receives events, including the last ones before shutdown", async () => {
  await using secured = await SecuredBroker.start({ "takhin.audit.topic": "audit" });
  const read = async () => {
    using client = secured.node.broker.serviceHost.internalClient("test");
    const { records } = await fetchRecords(client, "audit", 0, 0);
    return records.map(({ value }) => JSON.parse(new TextDecoder().decode(value!)));
  };
  await secured.as("bob");
  await createTopic(secured.admin, "t");
  await secured.node.restart();
  const lines = await read();
  const events = lines.map(({ message, principal }) => `${message} ${principal}`);
  assertEquals(events, ["logged in User:admin", "logged in User:bob", "change User:admin"]);
});

/** Restarts the node, which writes the backlog, and reads the audit topic. */
async function readTopic({ node }: SecuredBroker): Promise<Record<string, unknown>[]> {
  await node.restart();
  using client = node.broker.serviceHost.internalClient("test");
  const { records } = await fetchRecords(client, "audit", 0, 0);
  return records.map(({ value }) => JSON.parse(new TextDecoder().decode(value!)));
}

Deno.test("audit topic: an authentication failure with a huge username is truncated and blocks nothing", async () => {
  await using secured = await SecuredBroker.start({
    "takhin.audit.topic": "audit",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
  });
  const client = await secured.node.connect();
  await client.request(SaslHandshake, 1, { mechanism: "SCRAM-SHA-256" });
  const send = (text: string) =>
    client.request(SaslAuthenticate, 2, { authBytes: new TextEncoder().encode(text) });
  const first = await send(`n,,n=${"\x01".repeat(400_000)},r=nonce`);
  if (first.errorCode === ErrorCode.NONE) {
    const [nonce] = new TextDecoder().decode(first.authBytes).split(",");
    await send(`c=biws,${nonce},p=${new Uint8Array(32).toBase64()}`);
  }
  await createTopic(secured.admin, "t");
  const lines = await readTopic(secured);
  assertEquals(lines.map(({ message }) => message), ["logged in", "login refused", "change"]);
  assert(JSON.stringify(lines[1]).length < 1_000);
});

Deno.test("audit topic: an event that the topic rejects is dropped, and the others arrive once", async () => {
  await using secured = await SecuredBroker.start({
    "takhin.audit.topic": "audit",
    "message.max.bytes": "600",
  });
  const create = (...names: string[]) =>
    secured.admin.request(CreateTopics, 7, {
      topics: names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
      timeoutMs: 5_000,
    });
  await create("before");
  await create(...["a", "b", "c"].map((each) => each.repeat(200)));
  await create("after");
  const { logger } = secured.node;
  const changes = (await readTopic(secured)).filter(({ message }) => message === "change");
  assertEquals(
    changes.map(({ topics }) => topics),
    ["before", "after"].map((name) => [{ name, numPartitions: 1 }]),
  );
  assertEquals(logger.of("audit events dropped").map(({ fields }) => fields.dropped), [1]);
});

Deno.test("audit file: on a full disk, events are counted and changes go to the node's log", () => {
  const files = new MemoryFiles();
  const logger = new LogRecorder();
  const config = new BrokerConfig(new Map([["takhin.audit.log", "/log/audit.log"]]));
  const audit = new AuditLog(config, { files, logger, clock: new ManualClock(), topic: null });
  files.failure = (operation, path) =>
    operation === "write" ? new FileSystemError("ENOSPC", path) : null;
  audit.output.info("login refused", { client: "10.0.0.1:1" });
  audit.change("change", { request: "DeleteTopics" });
  audit.close();
  assertEquals(logger.of("failed to write the audit log").length, 1);
  assertEquals(logger.of("change is missing from the audit file")[0].fields, {
    request: "DeleteTopics",
  });
  assertEquals(logger.of("audit events dropped").at(-1)!.fields.total, 2);
});

Deno.test("audit file: startup fails if the path cannot be opened", async () => {
  const file = await Deno.makeTempFile({ prefix: "takhin_" });
  try {
    const start = () => SecuredBroker.start({ "takhin.audit.log": `${file}/audit.log` });
    const error = await assertRejects(start, ConfigError);
    assertEquals(error.key, "takhin.audit.log");
  } finally {
    await Deno.remove(file);
  }
});
