import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { AclOperation } from "../../../security/acl.ts";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import { systemRandom } from "../../../lib/random.ts";
import { createApiKey } from "../../../security/api_keys.ts";
import { sharedSerdes } from "../../../services/registry/serdes.ts";
import { run } from "../../../cli/testing/run.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { StreamsFixture } from "../revocation/streams.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const IMPORT = "/api/v1/topics/t/import";
const DAY_MS = 24 * 60 * 60 * 1000;
const RECORD = { value: "a" };

const basic = (user: string) => ({ authorization: `Basic ${btoa(`${user}:${user}-secret`)}` });

async function allow(
  fixture: StreamsFixture,
  principal: string,
  operation: number,
  topic = "t",
): Promise<void> {
  const creations = [{
    resourceType: 2,
    resourceName: topic,
    resourcePatternType: 3,
    permissionType: 3,
    principal,
    host: "*",
    operation,
  }];
  await fixture.credentials.client.request(CreateAcls, { creations });
}

Deno.test("import: requires Write on the topic, and only its principal sees its status", async () => {
  await using fixture = await StreamsFixture.start();
  await allow(fixture, "User:alice", AclOperation.WRITE);
  await allow(fixture, "User:bob", AclOperation.DESCRIBE);
  for (const query of ["", "?dryRun=true"]) {
    assertEquals(await fixture.status(basic("bob"), "POST", IMPORT + query, RECORD), 403);
  }
  // The node checks the retention, although alice may not describe the configs.
  for (const [days, status] of [[1, 200], [30, 409]]) {
    const old = { ...RECORD, timestamp: Date.now() - days * DAY_MS };
    assertEquals(
      await fixture.status(basic("alice"), "POST", `${IMPORT}?dryRun=true`, old),
      status,
    );
  }
  assertEquals(await fixture.status(basic("alice"), "POST", `${IMPORT}?id=x`, RECORD), 200);
  for (const [user, status] of [["alice", 200], ["bob", 404], ["admin", 404]] as const) {
    assertEquals(await fixture.status(basic(user), "GET", "/api/v1/imports/x"), status, user);
  }
});

Deno.test("import: a revoked credential gets the counts and a resume token", async () => {
  await using fixture = await StreamsFixture.start();
  await allow(fixture, "ApiKey:ci", AclOperation.WRITE);
  // The key is its own principal, so a later key with the same name is another caller.
  const bearer = async () => {
    const grant = { role: "write", principal: null, expiresMs: null } as const;
    const { key, value } = createApiKey("ci", grant, Date.now(), systemRandom);
    await fixture.credentials.setConfig(apiKeyConfig("ci"), JSON.stringify(value), true);
    return { authorization: `Bearer ${key}` };
  };
  const headers = await bearer();
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode('{"value":"a"}\n')),
  });
  const pending = fixture.fetch(headers, "POST", `${IMPORT}?id=x`, body);
  await waitUntil(async () => {
    const response = await fixture.fetch(headers, "GET", "/api/v1/imports/x");
    return (await response.json()).written === 1;
  }, "the first record to be imported");
  await fixture.credentials.revokeKey("ci");
  const response = await pending;
  const { written, unconfirmed, resume } = await response.json();
  assertEquals([response.status, written, unconfirmed], [401, 1, 0]);
  assert(resume !== null);
  assertEquals(await fixture.status(await bearer(), "GET", "/api/v1/imports/x"), 404);
});

Deno.test("import: schema= requires Read on the registry, even to learn that a subject exists", async () => {
  await using fixture = await StreamsFixture.start();
  await allow(fixture, "User:alice", AclOperation.WRITE);
  await sharedSerdes(fixture.node.broker.serviceHost)
    .resolve({ subject: "s", type: "AVRO", text: '"string"' });
  const statuses = () =>
    Array.fromAsync(
      ["s", "s&dryRun=true", "none"],
      (query) => fixture.status(basic("alice"), "POST", `${IMPORT}?schema=${query}`, RECORD),
    );
  assertEquals(await statuses(), [403, 403, 403]);
  await allow(fixture, "User:alice", AclOperation.READ, "_schemas");
  assertEquals(await statuses(), [200, 200, 404]);
});

Deno.test("import: with only Write, the command accepts new data, and names the permissions for an export", async () => {
  await using fixture = await StreamsFixture.start();
  await using directory = await TemporaryDirectory.create();
  await allow(fixture, "User:alice", AclOperation.WRITE);
  await sharedSerdes(fixture.node.broker.serviceHost)
    .resolve({ subject: "t-value", type: "AVRO", text: '"int"' });
  const [properties, file] = ["client.properties", "records"].map((name) =>
    `${directory.path}/${name}`
  );
  await Deno.writeTextFile(
    properties,
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
      "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
      'username="alice" password="alice-secret";',
  );
  const importAsAlice = async (record: object, topic = "t") => {
    await Deno.writeTextFile(file, JSON.stringify(record));
    const server = `127.0.0.1:${fixture.node.port}`;
    const { code, err } = await run(
      "import",
      topic,
      file,
      "-b",
      server,
      "--command-config",
      properties,
    );
    return `${code} ${err}`;
  };
  const old = { ...RECORD, timestamp: Date.now() - DAY_MS };
  const exported = { topic: "t", value: 1, valueSchema: { id: 1 } };
  assertMatch(await importAsAlice(RECORD), /^0 .*not checked.*retention\.bytes/);
  assertMatch(await importAsAlice({ valueBase64: "AAAAAAEC" }), /^0 /);
  assertMatch(
    await importAsAlice(old),
    /^1 0 records.*Grant the DescribeConfigs.*--discard-timestamps/s,
  );
  assertMatch(
    await importAsAlice(exported),
    /^1 0 records.*Read permission on the topic _schemas/s,
  );
  // The import cannot read this topic's keys to find their partitioner.
  const topics = [{ name: "wide", numPartitions: 4, replicationFactor: 1 }];
  await fixture.credentials.client.request(CreateTopics, { topics, timeoutMs: 10_000 });
  await allow(fixture, "User:alice", AclOperation.WRITE, "wide");
  for (const key of ["a", "b"]) assertMatch(await importAsAlice({ ...RECORD, key }, "wide"), /^0 /);
  await allow(fixture, "User:alice", AclOperation.DESCRIBE_CONFIGS);
  await allow(fixture, "User:alice", AclOperation.READ, "_schemas");
  for (const record of [old, exported]) {
    assertEquals(await importAsAlice(record), "0 1 record written to t.\n");
  }
});
