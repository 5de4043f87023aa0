/** Runs the steps of "From one node to three" in docs/operate/cluster.md. */
import type { NodeProcess } from "../../support/processes/node_process.ts";
import { batchOf } from "../../support/wire_records.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import type { Risk } from "../../../client/fault_tolerance.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { guideLines, GuideMachines } from "../../support/guides/cluster_guide.ts";
import { unpackArchive } from "../../support/data_directory.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const SECTION = "From one node to three";
const AUDIT_TOPIC = "_audit";
const INTERNAL_TOPICS = ["__consumer_offsets", "__transaction_state", "_schemas", AUDIT_TOPIC];
const RECORDS = Array.from({ length: 100 }, (_, i) => `${i}\n`).join("");
const TOPIC_RESOURCE = 2;
const KeyType = { GROUP: 0, TRANSACTION: 1 } as const;

const SETTINGS = {
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "takhin.audit.topic": AUDIT_TOPIC,
};

/** Uses each feature that creates an internal topic. */
async function createInternalTopics(machines: GuideMachines, node: NodeProcess): Promise<void> {
  const schemaFile = machines.directory.join("s.avsc");
  await Deno.writeTextFile(schemaFile, '"string"');
  await machines.run(`takhin schema register s-value ${schemaFile}`);
  await machines.run("takhin topic create audited");
  await node.withClient(async (client) => {
    for (const keyType of Object.values(KeyType)) {
      await client.withRetries(async () => {
        const response = await client.request(FindCoordinator, { keyType, coordinatorKeys: ["k"] });
        requireNoError(response.coordinators[0].errorCode);
      });
    }
    for (const name of INTERNAL_TOPICS) await client.withRetries(() => client.topic(name));
  });
}

/** Steps 1 to 4. Returns the three nodes. */
async function grow(machines: GuideMachines, single: NodeProcess): Promise<NodeProcess[]> {
  await machines.run("takhin produce old", 1, RECORDS);
  assertEquals(await single.stop(), 0);
  const properties = await guideLines(SECTION, "properties");
  const first = await machines.start(1, properties);
  const others = await Promise.all([2, 3].map((id) => machines.start(id, properties)));
  for (const line of await guideLines(SECTION, "sh")) await machines.run(line);
  return [first, ...others];
}

async function assertAllTopicsProtected(client: ClusterClient): Promise<void> {
  const { topics } = await client.metadata(null);
  const { results } = await client.request(DescribeConfigs, {
    resources: topics.map(({ name }) => ({
      resourceType: TOPIC_RESOURCE,
      resourceName: name!,
      configurationKeys: ["min.insync.replicas"],
    })),
  });
  const actual = topics.map(({ name, partitions }) => {
    const replicas = new Set(partitions.map(({ replicaNodes }) => replicaNodes.length));
    const { configs } = results.find(({ resourceName }) => resourceName === name)!;
    return `${name}: ${[...replicas]} replicas, minimum ${configs[0].value}`;
  });
  assertEquals(actual, topics.map(({ name }) => `${name}: 3 replicas, minimum 2`));
  for (const name of ["old", "new", ...INTERNAL_TOPICS]) {
    assert(topics.some((topic) => topic.name === name), `${name} is missing`);
  }
}

/** Leaves node 1 as the only voter and ISR member, and expects it to reject acks=all. */
async function assertLoneLeaderRejects(machines: GuideMachines, nodes: NodeProcess[]) {
  for (const id of [3, 2]) await machines.run(`takhin cluster remove-voter ${id}`);
  for (const node of nodes.slice(1)) assertEquals(await node.stop(), 0);
  await nodes[0].withClient(async (client) => {
    for (const name of ["old", "new"]) {
      const { topicId, partitions: [{ leaderId, isrNodes }] } = await client.topic(name);
      assertEquals([leaderId, isrNodes], [1, [1]]);
      const { responses } = await client.request(Produce, {
        acks: -1,
        timeoutMs: 30_000,
        topicData: [{ name, topicId, partitionData: [{ index: 0, records: batchOf(["x"]) }] }],
      });
      assertEquals(errorName(responses[0].partitionResponses[0].errorCode), "NOT_ENOUGH_REPLICAS");
    }
  });
}

Deno.test("growth: an earlier release's topics get 3 replicas and min.insync.replicas=2", async () => {
  await using directory = await TemporaryDirectory.create();
  await unpackArchive("released/6cd81bb/data.tar.gz", directory);
  await using machines = new GuideMachines(directory, SETTINGS);
  const single = await machines.startSingle();
  await createInternalTopics(machines, single);
  const nodes = await grow(machines, single);
  await machines.run("takhin topic create new");
  await nodes[0].withClient(assertAllTopicsProtected);
  await machines.run("takhin topic create unsafe --config min.insync.replicas=1");
  const status = await machines.run("takhin cluster status");
  assertStringIncludes(status, "replicated topics with min.insync.replicas=1: 1\n  unsafe\n");
  await assertLoneLeaderRejects(machines, nodes);
});

Deno.test("growth: later internal topics are protected too, and records outlive node 1", async () => {
  await using directory = await TemporaryDirectory.create();
  await using machines = new GuideMachines(directory, SETTINGS);
  const nodes = await grow(machines, await machines.startSingle({ "takhin.audit.topic": "" }));
  await createInternalTopics(machines, nodes[0]);
  await machines.run("takhin topic create new");
  await nodes[0].withClient(assertAllTopicsProtected);

  await nodes[0].kill();
  assertEquals(await machines.run("takhin consume old", 2), RECORDS);
  nodes[0] = await machines.start(1, await guideLines(SECTION, "properties"));
  assertStringIncludes(await machines.run("takhin cluster wait 1", 2), "in sync");
  await assertLoneLeaderRejects(machines, nodes);
});

/** Waits until `cluster status` lists exactly these risks, and returns them. */
async function waitForRisks(machines: GuideMachines, ...codes: Risk["code"][]): Promise<Risk[]> {
  let risks: Risk[] = [];
  await until(async () => {
    risks = JSON.parse(await machines.run("takhin cluster status --json")).risks;
    return `${risks.map(({ code }) => code)}` === `${codes}`;
  }, `the risks [${codes}]`);
  return risks;
}

function commandsOf({ remedy }: Risk): string[] {
  return Array.from(remedy.matchAll(/`([^`]+)`/g), ([, command]) => command);
}

Deno.test("growth: the commands that status prints remove each risk", async () => {
  await using directory = await TemporaryDirectory.create();
  await using machines = new GuideMachines(directory, SETTINGS);
  const single = await machines.startSingle();
  await machines.run("takhin topic create old");
  await waitForRisks(machines);
  assertEquals(await single.stop(), 0);
  const properties = await guideLines(SECTION, "properties");
  await machines.start(1, properties);
  const [second, third] = await Promise.all([2, 3].map((id) => machines.start(id, properties)));

  const [quorum, replicas] = await waitForRisks(machines, "quorumTooSmall", "singleReplica");
  for (const id of [2, 3]) {
    const voter = `${id} kafka-${id}.example.org:9093`;
    await machines.run(commandsOf(quorum)[0].replace("NODE HOST:PORT", voter));
  }
  await machines.run(commandsOf(replicas)[0]);
  await waitForRisks(machines);

  await machines.run("takhin cluster set-min-isr 3");
  await machines.run("takhin topic create strict --config min.insync.replicas=3");
  const [minIsr] = await waitForRisks(machines, "minIsrTooHigh", "internalTopicDefaults");
  assertEquals(minIsr.topics, [AUDIT_TOPIC, "old", "strict"]);
  for (const command of commandsOf(minIsr)) await machines.run(command.replace("TOPIC", "strict"));
  await waitForRisks(machines);

  // Status was clean, so topics can still be created, with all their replicas.
  assertEquals(await third.stop(), 0);
  await machines.run("takhin produce old", 1, RECORDS);
  await createInternalTopics(machines, second);
  await machines.run("takhin consume old --group readers");
  const [, isr] = await waitForRisks(machines, "votersNotFetching", "isrTooSmall");
  assertEquals(isr.topics, [...INTERNAL_TOPICS, "audited", "old", "strict"].sort());
});
