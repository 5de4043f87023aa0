/** A node does not start with ACLs that it would not enforce, and `config check` says so first. */
import { lines, run } from "../../../cli/testing/run.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../../config/broker/authorizer.ts";
import { ConfigError } from "../../../config/parse.ts";
import { createAcls } from "../../../client/admin/acls.ts";
import { createTopics } from "../../../client/admin/create_topic.ts";
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { createAcl } from "../../../security/testing/acls.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { Credentials } from "../../support/credentials.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { type Configs, TestBroker } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";

const WITH_AUTHORIZER = { [AUTHORIZER_KEY]: AUTHORIZER, "super.users": "User:ANONYMOUS" };
const NAMES_THE_KEY = /authorizer\.class\.name: the cluster has 2 ACLs, .* acl remove --all/;

const settings = (configs: Configs): string[] =>
  Object.entries(configs).flatMap((entry) => ["--set", entry.join("=")]);

const check = (configs: Configs) => run("config", "check", ...settings(configs));

async function takhin(...args: string[]): Promise<string> {
  const { code, out, err } = await run(...args);
  assertEquals(code, 0, err);
  return out;
}

async function startWithAcls(): Promise<TestBroker> {
  const node = await TestBroker.start(WITH_AUTHORIZER);
  const address = `-b${node.broker.bootstrapServers}`;
  await takhin("topic", "create", "payroll", address);
  await takhin("acl", "add", "alice", "read,write", "--topic", "payroll", address);
  return node;
}

Deno.test("stored ACLs: a restored node needs an authorizer, until the steps in the error remove them", async () => {
  await using source = await startWithAcls();
  await using directory = await TemporaryDirectory.create();
  const snapshot = directory.join("snapshot");
  const data = directory.join("data");
  await takhin(
    ...["snapshot", "create", "--all-topics", "--to", snapshot],
    ...[`-b${source.broker.bootstrapServers}`, ...settings({ "log.dirs": source.directory })],
  );
  await takhin("snapshot", "restore", snapshot, "--to", data);

  const config = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": data };
  assertMatch((await check(config)).err, NAMES_THE_KEY);
  assertMatch(
    (await assertRejects(() => startBroker({ config }), ConfigError)).message,
    NAMES_THE_KEY,
  );
  {
    await using broker = await startBroker({ config: { ...config, ...WITH_AUTHORIZER } });
    const remove = (...flags: string[]) =>
      run("acl", "remove", "--all", ...flags, `-b${broker.bootstrapServers}`);
    assertEquals((await remove("--topic", "payroll")).code, 2);
    assertEquals(lines((await remove("--dry-run")).out)[0], "Would remove 2 ACLs.");
    assertEquals((await remove()).out, "Removed 2 ACLs.\n");
  }
  assertEquals((await check(config)).code, 0);
  await using broker = await startBroker({ config });
  assertMatch(await takhin("topic", "list", `-b${broker.bootstrapServers}`), /payroll/);
});

Deno.test("restore: the first start of a secured cluster's copy must be secured too", async () => {
  const login = {
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "initial.users": "admin:admin-secret",
  };
  for (const secured of [login, WITH_AUTHORIZER]) {
    await using source = await TestBroker.start(secured);
    using credentials = new Credentials(source.broker);
    await createTopics(credentials.client, [{ name: "payroll" }]);
    await source.broker.close();
    await using directory = await TemporaryDirectory.create();
    const snapshot = directory.join("snapshot");
    const sourceConfig = settings({ ...secured, "log.dirs": source.directory });
    await takhin("snapshot", "create", "--all-topics", "--to", snapshot, ...sourceConfig);
    await takhin("snapshot", "restore", snapshot, "--to", directory.join("data"));

    const config = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": directory.join("data") };
    assertMatch((await check(config)).err, /restored from a secured cluster/);
    await assertRejects(() => startBroker({ config }), ConfigError, "from a secured cluster");
    await (await startBroker({ config: { ...config, ...secured } })).close();
    await (await startBroker({ config })).close();
  }
});

Deno.test("stored ACLs: config check reads the metadata of a running node, also below --nodes", async () => {
  await using node = await startWithAcls();
  await using parent = await TemporaryDirectory.create();
  await Deno.symlink(node.directory, parent.join("node-1"));
  const layouts: Configs[] = [
    { "log.dirs": node.directory },
    { "log.dirs": parent.path },
    { "log.dirs": parent.join("logs"), "metadata.log.dir": node.directory },
  ];
  for (const layout of layouts) {
    const { code, err } = await check(layout);
    assertEquals(code, 2);
    assertMatch(err, NAMES_THE_KEY);
    const valid = await check({ ...layout, ...WITH_AUTHORIZER });
    assertEquals([valid.code, valid.err], [0, ""]);
  }
  await takhin("topic", "create", "later", `-b${node.broker.bootstrapServers}`);
});

Deno.test("stored ACLs: config check warns if it cannot read the metadata", async () => {
  await using directory = await TemporaryDirectory.create();
  await Deno.mkdir(directory.join("__cluster_metadata-0"));
  await Deno.writeTextFile(directory.join("meta.properties"), "corrupt");
  const { code, err } = await check({ "log.dirs": directory.path });
  assertEquals(code, 0);
  assertMatch(err, /not checked whether the cluster has ACLs, which need authorizer\.class\.name/);
});

Deno.test("stored ACLs: a node with an empty disk cannot join without an authorizer", async () => {
  await using cluster = await TestCluster.start(3, () => WITH_AUTHORIZER);
  const { active, other } = await cluster.controllers();
  using client = active.broker!.serviceHost.internalClient("test");
  await createAcls(client, [createAcl("", { name: "a" }), createAcl("", { name: "b" })]);
  await other.broker!.close();
  Object.assign(other, { broker: null, files: new MemoryFiles() });
  const { message } = await assertRejects(() => cluster.startNode(other), ConfigError);
  assertMatch(message, NAMES_THE_KEY);
});
