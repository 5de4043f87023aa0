/** Topics that hold copies of records keep the protection of their sources. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { setUpQueue } from "../../../sdk/queue/setup.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { FAST_START, fileSink } from "../../support/connect/connect_node.ts";
import { basic } from "../../support/credentials.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { createTopic } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { readLetters } from "../share/dead_letter_support.ts";

const PROTECTED = { "takhin.encryption": "true", "max.message.bytes": "3000000" };
const ORDER = '{"email":"ann@example.org"}';
const encode = (text: string) => new TextEncoder().encode(text);

function assertProtected({ node }: SecuredBroker, topic: string): void {
  const { encrypted, maxMessageBytes } =
    node.broker["services"].replicas.find(topic, 0)!.log.config;
  assertEquals([encrypted, maxMessageBytes > 3_000_000], [true, true], topic);
}

async function checkQueues(secured: SecuredBroker): Promise<void> {
  using client = secured.node.broker.serviceHost.internalClient("test");
  await createTopic(secured.admin, "dlq.old");
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  await setUpQueue(client, { topic: "pay", group: "a" }, {
    deadLetterTopic: "dlq.new",
    topicConfigs: PROTECTED,
  }, warn);
  await setUpQueue(client, { topic: "pay", group: "b" }, { deadLetterTopic: "dlq.old" }, warn);
  assertEquals(warnings, []);
  for (const topic of ["dlq.new", "dlq.old"]) assertProtected(secured, topic);
}

/** The owner has neither DescribeConfigs nor AlterConfigs on any topic. */
async function checkSinkDeadLetters(
  secured: SecuredBroker,
  api: ConnectApi,
  file: string,
): Promise<void> {
  const { admin } = secured;
  await createTopic(admin, "secret", { configs: PROTECTED });
  await createTopic(admin, "plain");
  await produceBatch(admin, "secret", batchOf(["{"]));
  for (const name of ["new", "plain"]) {
    await api.put(name, {
      ...fileSink(file, "secret"),
      "value.converter": "JsonConverter",
      "errors.tolerance": "all",
      "errors.deadletterqueue.topic.name": name,
    });
  }
  await api.waitForTask("new", "RUNNING");
  await waitUntil(async () => (await readLetters(admin, "new")).length > 0);
  assertProtected(secured, "new");
  assertEquals(await readLetters(admin, "new"), [{
    key: null,
    value: "{",
    "__connect.errors.topic": "secret",
  }]);
  assertStringIncludes((await api.waitForTask("plain", "FAILED")).trace!, "set takhin.encryption");
  assertEquals(await readLetters(admin, "plain"), []);
}

async function checkMaskedOrigin(
  { admin }: SecuredBroker,
  api: ConnectApi,
  file: string,
): Promise<void> {
  await createTopic(admin, "dlq.orders");
  const headers = [[encode("__dlq.errors.topic"), encode("orders")]] as const;
  await produceBatch(
    admin,
    "dlq.orders",
    buildBatch([{ key: null, value: encode(ORDER), headers, timestamp: Date.now() }]),
  );
  await api.put("export", fileSink(file, "dlq.orders"));
  assertStringIncludes((await api.waitForTask("export", "FAILED")).trace!, "has masked fields");
}

async function checkInheritedMasks({ admin, node }: SecuredBroker): Promise<void> {
  for (
    const [topic, source, isMasked] of [
      ["a", "x,orders", true],
      ["b", "a", true],
      ["c", "*", true],
      ["d", "d,x", false],
    ] as const
  ) {
    await createTopic(admin, topic, { configs: { "takhin.mask.sources": source } });
    await produceBatch(admin, topic, batchOf([ORDER]));
    const response = await fetch(`${node.broker.httpUrl}/api/v1/topics/${topic}/records`, {
      headers: basic("alice", "alice-secret"),
    });
    assertStringIncludes(await response.text(), isMasked ? "***" : "ann@example.org");
  }
}

async function checkReplay({ admin, node }: SecuredBroker): Promise<void> {
  const response = await fetch(`${node.broker.httpUrl}/api/v1/topics/secret/resend`, {
    method: "POST",
    headers: { ...basic("admin", "admin-secret"), "content-type": "application/json" },
    body: JSON.stringify({ to: "plain" }),
  });
  assertStringIncludes(await response.text(), "Cannot replay encrypted records");
  assertEquals(await readLetters(admin, "plain"), []);
}

Deno.test("copies keep their source's protection", async (t) => {
  await using files = await TemporaryDirectory.create();
  await using secured = await SecuredBroker.start({
    ...FAST_START,
    "takhin.http.address": "127.0.0.1:0",
    "takhin.connect.file.dirs": files.path,
    "takhin.mask.fields": "orders:email",
    "takhin.encryption.keys": `a=${new Uint8Array(32).toBase64()}`,
  }, { mounts: HTTP_SERVICES });
  await secured.allow(
    { type: "GROUP", name: "connect-", pattern: "PREFIXED", operation: "ALL" },
    ...(["READ", "WRITE", "CREATE"] as const).map((operation) => ({ name: "*", operation })),
  );
  const api = new ConnectApi(
    `${secured.node.broker.httpUrl}/connect`,
    basic("alice", "alice-secret"),
  );
  const file = files.join("out");
  await t.step("a queue's dead-letter topic, new or existing", () => checkQueues(secured));
  await t.step("a sink's dead-letter topic", () => checkSinkDeadLetters(secured, api, file));
  await t.step(
    "a sink fails on a masked topic's dead letter",
    () => checkMaskedOrigin(secured, api, file),
  );
  await t.step("a replay to another topic", () => checkReplay(secured));
  await t.step("masking follows takhin.mask.sources", () => checkInheritedMasks(secured));
});
