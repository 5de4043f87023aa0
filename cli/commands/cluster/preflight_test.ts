import type { ConfigEntry, DescribedConfigs } from "../../../client/admin/configs.ts";
import type { Quorum } from "../../../client/admin/quorum.ts";
import type { Finding } from "../../../client/mirror/check/findings.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../../config/broker/authorizer.ts";
import { BrokerConfig, ConfigSource } from "../../../config/broker_config.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { FakeBroker } from "../../../peers/testing/fake_broker.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { DescribeAcls } from "../../../protocol/messages/29_describe_acls.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import { createAcl } from "../../../security/testing/acls.ts";
import { writeProperties } from "../../../tests/support/processes/node_site.ts";
import { storeAcls } from "../../../tests/support/secured_broker.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";
import { run } from "../../testing/run.ts";
import { PreflightChecks } from "./preflight_checks.ts";

const FILE: Configs = {
  "process.roles": "broker,controller",
  "node.id": "1",
  "listeners": "PLAINTEXT://127.0.0.1:0",
  "log.dirs": "/nonexistent/kafka",
  "takhin.http.address": "",
  "takhin.registry.address": "",
  "takhin.proxy.address": "",
};

type Findings = Readonly<Record<"blockers" | "warnings" | "unknown", readonly Finding[]>>;

/** Requires exactly one finding for each pattern, in the order blockers, warnings, unknown. */
function assertFindings({ blockers, warnings, unknown }: Findings, ...expected: RegExp[]): void {
  const lines = Object.entries({ block: blockers, warn: warnings, unknown })
    .flatMap(([kind, all]) =>
      all.map(({ resource, message }) => `${kind} ${resource}: ${message}`)
    );
  const matches = lines.length === expected.length && lines.every((l, i) => expected[i].test(l));
  assert(matches, `expected ${expected.join(" ")}, got:\n${lines.join("\n")}`);
}

function findingsOf(
  check: (preflight: PreflightChecks) => unknown,
  file: Configs = FILE,
): Findings {
  const preflight = new PreflightChecks();
  preflight.config = new BrokerConfig(new Map(Object.entries(file)));
  check(preflight);
  const { blockers, warnings, unknown } = preflight;
  return { blockers, warnings, unknown: unknown.warnings };
}

Deno.test("cluster preflight: a file must not rely on defaults, plugins or tiered storage", () => {
  const check = (file: Configs) => findingsOf((each) => each.checkFile(), file);
  assertFindings(check(FILE));
  assertFindings(
    check({ "log.dir": "/data" }),
    ...[/^block process.roles/, /^block node.id/, /^block listeners/],
    ...[/^warn takhin.http.*8080/, /^warn takhin.registry.*8081/, /^warn takhin.proxy.*8082/],
    /^warn takhin.connect.*8083/,
  );
  assertFindings(
    check({
      ...FILE,
      "remote.log.storage.system.enable": "true",
      "group.consumer.assignors": "range,com.example.Assignor",
      "replica.selector.class": "com.example.Selector",
    }),
    ...[/^block .*tiered storage/, /^block .*load com.example.Assignor/, /^warn replica.selector/],
  );
});

Deno.test("cluster preflight: running configs are reported if Takhin would use other values", () => {
  const check = (name: string, value: string | null, source: ConfigEntry["source"]) =>
    findingsOf((each) => each.checkRunning([{ name, value, source } as ConfigEntry]));
  const delay = "group.initial.rebalance.delay.ms";
  assertFindings(check(delay, "3000", "default"), /^warn .*"3000" now, but "0"/);
  assertFindings(check(delay, "0", "default"));
  assertFindings(check("log.dir", "/tmp/kafka-logs", "default"));
  assertFindings(check("log.dirs", "/data", "static"), /^block .*runs with "\/data"/);
  assertFindings(check("num.network.threads", "99", "default"));
  assertFindings(check("log.retention.ms", "5", "cluster"));
  assertFindings(check("metric.reporters", "a.B", "static"), /^warn .*does not run on the JVM/);
  assertFindings(check("listeners", "SSL://:1", "broker"), /^block .*dynamic config/);
  assertFindings(check("listeners", FILE.listeners, "broker"));
  const clientAuth = "listener.name.ssl.ssl.client.auth";
  assertFindings(check(clientAuth, "required", "broker"), /^block .*dynamic config/);
  assertFindings(check("config.providers", "vault", "cluster"), /^block .*dynamic config/);
  assertFindings(check("zookeeper.metadata.migration.enable", "true", "static"), /^block .*ZooK/);
});

Deno.test("cluster preflight: several nodes need a higher metadata.version than one node", () => {
  const check = (
    level: number,
    maxSupported: number,
    isMulti: boolean,
    name = "metadata.version",
  ) =>
    findingsOf((each) =>
      each.checkFeatures([{ name, level, minSupported: 0, maxSupported }], isMulti)
    );
  assertFindings(check(14, 21, false));
  assertFindings(check(14, 21, true), /^block .*need 15/);
  assertFindings(check(20, 20, true), /^block .*Kafka 3.9 or later/);
  assertFindings(check(15, 21, true), /^warn .*tested only/);
  assertFindings(check(21, 27, true), /^warn .*tested only/);
  assertFindings(check(21, 33, true));
  assertFindings(check(34, 34, false), /^block .*level 34/);
  assertFindings(check(1, 1, true, "future.version"), /^block .*unknown feature/);
  assertFindings(check(0, 1, true, "future.version"));
});

Deno.test("cluster preflight: the quorum must keep its majority without the node", () => {
  const check = (voters: number[], down: number[] = [], file = FILE) => {
    const currentVoters = voters.map((replicaId) => (
      { replicaId, lastFetchTimestamp: down.includes(replicaId) ? -1 : 60_000 }
    ));
    const quorum = { leader: currentVoters[0], currentVoters, observers: [] } as unknown as Quorum;
    return findingsOf((each) => each.checkQuorum(quorum), file);
  };
  assertFindings(check([1, 2, 3]));
  assertFindings(check([2, 1, 3], [1]));
  assertFindings(check([1, 2, 3, 4, 5], [5]));
  assertFindings(check([1, 2, 3], [3]), /^block .*start voter 3/);
  assertFindings(check([1, 2]), /^block .*third voter/);
  assertFindings(check([1]), /^warn .*only voter/);
  assertFindings(check([7], [], { ...FILE, "process.roles": "broker" }));
  assertFindings(check([7], [], { ...FILE, "process.roles": "controller" }), /^block node.id/);
  assertFindings(findingsOf((each) => each.checkQuorum(null)), /^block .*no leader/);
});

Deno.test("cluster preflight: partitions must be healthy, and stay writable without the node", () => {
  const check = (replicas: number[], inSync: number[], configs: Configs | null, brokers = 3) => {
    const partition = { topic: "t", partition: 0, leader: inSync[0] ?? null, replicas, inSync };
    const topic = {
      name: "t",
      error: configs ? null : new KafkaError("TOPIC_AUTHORIZATION_FAILED"),
      configs: Object.entries(configs ?? {}).map(([name, value]) => ({ name, value })),
    } as DescribedConfigs;
    return findingsOf((each) => each.checkPartitions([partition], [topic], brokers));
  };
  const two = { "min.insync.replicas": "2" };
  assertFindings(check([1, 2, 3], [1, 2, 3], two));
  assertFindings(check([2, 3], [2, 3], two));
  assertFindings(check([1], [1], two, 1));
  assertFindings(check([1], [1], two), /^block t-0: offline while node 1/);
  assertFindings(check([1, 2], [1, 2], two), /^block t-0: below min.insync/);
  assertFindings(check([2, 3], [2], two), /^block t-0: under-replicated/);
  assertFindings(check([2], [], two), /^block t-0: offline;/);
  assertFindings(check([2], [2], { "remote.storage.enable": "true" }), /^block t: .*remote seg/);
  assertFindings(check([1, 2], [1, 2], null), /^unknown t: .*TOPIC_AUTHORIZATION_FAILED/);
});

/** Runs the command with a file of these configs, and checks that the exit code matches. */
async function preflight(server: string, file: Configs): Promise<Findings> {
  await using directory = await TemporaryDirectory.create();
  const path = writeProperties(`${directory.path}/server.properties`, file);
  const { code, out, err } = await run("cluster", "preflight", "-c", path, "-b", server, "--json");
  const findings: Findings = JSON.parse(out);
  assertEquals(code, findings.blockers.length > 0 ? 1 : 0, err);
  return findings;
}

const OUTAGE = [/^warn .*only broker/, /^warn .*only voter/];

Deno.test("cluster preflight: the file must belong to the cluster, and pass config check", async () => {
  await using node = await TestBroker.start();
  await using other = await TestBroker.start();
  const server = `127.0.0.1:${node.port}`;
  const check = (configs: Configs = {}) =>
    preflight(server, { ...FILE, "log.dirs": node.directory, ...configs });
  const blockers = async (configs: Configs) => ({ ...await check(configs), warnings: [] });
  const wrongPath = /^block log.dirs/;
  assertFindings(await check(), ...OUTAGE);
  assertFindings(await check({ "num.partitons": "1" }), /^warn .*unknown key/, ...OUTAGE);
  assertFindings(
    await blockers({ "log.dirs": other.directory }),
    /^block .*belongs to node 1/,
    wrongPath,
  );
  assertFindings(
    await blockers({ "log.dirs": `${node.directory}/x` }),
    wrongPath,
    /^unknown .*not found/,
  );
  assertFindings(await blockers({ "node.id": "2" }), /^block .*not node 2/, /^block .*no node 2/);
  assertFindings(
    await blockers({ "create.topic.policy.class.name": "a.B" }),
    ...[/^block .*server.properties:\d+: create.topic.policy/, /^unknown .*stopped at an error/],
  );
  await run("broker", "alter", "--cluster", "--config", "num.network.threads=4", "-b", server);
  assertFindings(await check(), ...OUTAGE, /^warn num.network.threads: no effect/);
});

Deno.test("cluster preflight: dynamic configs that Takhin ignores are warnings", async () => {
  await using node = await TestBroker.start();
  const server = `127.0.0.1:${node.port}`;
  const limits = [
    "listener.name.plaintext.max.connections=50",
    "max.connections.per.ip.overrides=app-1:5",
  ];
  for (const limit of limits) {
    const { code, err } = await run(
      "broker",
      "alter",
      "--cluster",
      "--config",
      limit,
      "-b",
      server,
    );
    assertEquals(code, 0, err);
  }
  const { warnings } = await preflight(server, { ...FILE, "log.dirs": node.directory });
  const messages = new Map(warnings.map(({ resource, message }) => [resource, message]));
  assertStringIncludes(
    messages.get("listener.name.plaintext.max.connections") ?? "",
    "per listener",
  );
  assertStringIncludes(messages.get("max.connections.per.ip.overrides") ?? "", "replace app-1");
});

Deno.test("cluster preflight: the file must have the running security settings that startup accepts", async () => {
  const check = async (name: string, value: string | null, file = FILE): Promise<Findings> => {
    const configs = [{ name, value, configSource: ConfigSource.STATIC_BROKER_CONFIG }];
    await using kafka = fakeKafka().on(DescribeConfigs, () => ({ results: [{ configs }] }));
    const { blockers, warnings } = await preflight(kafka.address, file);
    const isAboutKey = ({ resource }: Finding): boolean => resource === name;
    return {
      blockers: blockers.filter(isAboutKey),
      warnings: warnings.filter(isAboutKey),
      unknown: [],
    };
  };
  const prefix = "listener.name.plaintext.";
  assertFindings(await check("ssl.key.password", null), /^block .*lacks it; add it/);
  const authorized = { ...FILE, [AUTHORIZER_KEY]: AUTHORIZER };
  assertFindings(await check("super.users", "User:a", authorized), /^block .*lacks it; add it/);
  assertFindings(await check("super.users", "User:a"), /^warn .*without an authorizer/);
  assertFindings(await check("authorizer.class.name", "a.B"), /^block .*=org.*StandardAuthorizer/);
  assertFindings(await check(`${prefix}ssl.client.auth`, "required"), /^warn .*does not use TLS/);
  assertFindings(await check(`${prefix}plain.sasl.jaas.config`, null), /^warn .*does not use SASL/);
  const invalid = { ...FILE, "create.topic.policy.class.name": "a.B" };
  assertFindings(await check("super.users", "User:a", invalid), /^warn .*lacks it$/);
});

/** The only broker of a Kafka 3.9 cluster. Partition t-0 has message format v1, and is being reassigned. */
function fakeKafka(): FakeBroker {
  const broker = FakeBroker.listen();
  const brokers = [{ nodeId: 1, brokerId: 1, host: "127.0.0.1", port: broker.port }];
  const records = new Uint8Array(32).fill(1);
  const replicas = { leaderId: 1, replicaNodes: [1], isrNodes: [1] };
  const partitions = [{ partitionIndex: 0, offset: 0, records, ...replicas }];
  const topics = [{ name: "t", topic: "t", partitions }];
  const feature = { name: "metadata.version", maxVersion: 21, maxVersionLevel: 21 };
  const quorum = { leaderId: 9, currentVoters: [{ replicaId: 9 }] };
  return broker
    .on(ApiVersions, () => ({
      apiKeys: Array.from({ length: 61 }, (_, apiKey) => ({ apiKey, maxVersion: 12 })),
      supportedFeatures: [feature],
      finalizedFeatures: [feature],
    }))
    .on(Metadata, () => ({ brokers, topics, controllerId: 1 }))
    .on(DescribeCluster, () => ({ brokers }))
    .on(DescribeConfigs, () => ({ results: [{ resourceName: "t" }] }))
    .on(DescribeAcls, () => ({ resources: [] }))
    .on(DescribeLogDirs, () => ({ results: [{ topics }] }))
    .on(ListOffsets, () => ({ topics }))
    .on(Fetch, () => ({ responses: topics }))
    .on(DescribeQuorum, () => ({ topics: [{ partitions: [quorum] }] }))
    .on(ListPartitionReassignments, () => ({ topics }));
}

Deno.test("cluster preflight: old formats, reassignments and Takhin's features block a broker", async () => {
  await using kafka = fakeKafka();
  const file = {
    ...FILE,
    "process.roles": "broker",
    "controller.quorum.voters": "9@127.0.0.1:1",
    "controller.listener.names": "CONTROLLER",
    "takhin.mask.fields": "password",
  };
  assertFindings(
    await preflight(kafka.address, file),
    ...[/^block t: .*v0 or v1/, /^block t-0: being reassigned/, /^block config: takhin.mask/],
    ...[/^warn .*only broker/, /^unknown .*meta.properties/, /^unknown controllers: .*ZooKeeper/],
  );
});

Deno.test("cluster preflight: ZooKeeper in the file or in the cluster is a blocker", async () => {
  await using broker = FakeBroker.listen();
  const inFile = /^block .*server.properties: .*ZooKeeper/;
  assertFindings(await preflight(broker.address, { "zookeeper.connect": "zk:2181" }), inFile);
  const migrating = { ...FILE, "zookeeper.metadata.migration.enable": "TRUE " };
  assertFindings(await preflight(broker.address, migrating), inFile);
  assertFindings(await preflight(broker.address, FILE), /^block cluster: .*ZooKeeper/);
});

Deno.test("cluster preflight: checks that the principal is denied are unknown, not passed", async () => {
  const acls = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  };
  await using node = await TestBroker.start(acls);
  const server = `127.0.0.1:${node.port}`;
  const admin = async (line: string) => {
    const { code, err } = await run(...line.split(" "), "-b", server);
    assertEquals(code, 0, err);
  };
  for (const name of ["hidden", "listed", "described", "open"]) await admin(`topic create ${name}`);
  await admin("acl add other read --topic hidden");
  await admin("acl add ANONYMOUS describe --topic listed");
  await admin("acl add ANONYMOUS describe,describe-configs --topic described");
  const file = { ...FILE, ...acls, "log.dirs": node.directory };
  const { unknown } = await preflight(server, file);
  assertFindings(
    {
      blockers: [],
      warnings: [],
      unknown: unknown.toSorted((a, b) => a.resource < b.resource ? -1 : 1),
    },
    ...[
      /described: message format/,
      /hidden: .*Describe/,
      /listed: DescribeConfigs/,
      /listed: mess/,
    ],
  );
  await admin("acl add ApiKey:ci read --group g");
  const deny = createAcl("", { type: "GROUP", name: "g", permission: "DENY" });
  await storeAcls(node.broker, [{ ...deny, principal: "Group:payments" }]);
  const { blockers, warnings } = await preflight(server, file);
  assertFindings(
    { blockers, warnings: warnings.filter(({ resource }) => resource === "acls"), unknown: [] },
    /^warn acls: .*"Group".*DENY denies nothing.*: DENY Group:payments READ on Group g from \*$/,
  );
  await admin("acl add other describe --cluster");
  await using directory = await TemporaryDirectory.create();
  const path = writeProperties(`${directory.path}/server.properties`, file);
  const { code, out } = await run("cluster", "preflight", "-c", path, "-b", server);
  assertEquals(code, 0);
  for (const subject of ["configs", "topics", "acls", "quorum", "reassignments"]) {
    assert(new RegExp(`^Unknown: .*${subject}.*: not checked`, "m").test(out), out);
  }
  assertStringIncludes(out, "No blockers, but some checks could not run.");
});
