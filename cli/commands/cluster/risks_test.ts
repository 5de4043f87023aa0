import { BrokerMonitor } from "../../../client/broker_monitor.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { eventually, until } from "../../../lib/testing/wait.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { AclOperation, ResourceType } from "../../../security/acl.ts";
import type { Configs } from "../../../tests/support/test_broker.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { addTopic } from "../../../tests/support/topics.ts";
import { readStatus } from "./status.ts";

const HTTP = { "takhin.http.address": "127.0.0.1:0" };
const LITERAL = 3;
const DENY = 2;

async function startCluster(size: number, configsOf: (id: number) => Configs = () => ({})) {
  const cluster = await TestCluster.start(size, (id) => ({ ...HTTP, ...configsOf(id) }));
  const open = () => new ClusterClient(cluster.clientOptions);
  const client = open();
  const monitored = { cluster: client, monitor: new BrokerMonitor({ open }) };
  return {
    client,
    /** Waits until `cluster status` has exactly these risks. */
    expectRisks: (...codes: string[]) =>
      eventually(`the risks [${codes}]`, async (observe) => {
        const { status } = await readStatus(monitored, (host) => Promise.resolve([host]));
        observe(JSON.stringify(status.risks));
        return `${status.risks.map(({ code }) => code)}` === `${codes}` || undefined;
      }),
    async healthCodes(): Promise<string[]> {
      const response = await fetch(`${cluster.nodes.at(-1)!.broker!.httpUrl}/health`);
      const { problems }: { problems: { code: string }[] } = await response.json();
      return problems.map(({ code }) => code).filter((code) => code.endsWith("AtRisk"));
    },
    async [Symbol.asyncDispose]() {
      client.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

Deno.test("fault tolerance: one replica is a health problem only for an internal topic", async () => {
  await using cluster = await startCluster(3);
  await cluster.expectRisks();
  await addTopic(cluster.client, "scratch", { replicas: [[1]] });
  await cluster.expectRisks("singleReplica");
  assertEquals(await cluster.healthCodes(), []);
  await addTopic(cluster.client, "_schemas", { replicas: [[1]] });
  await until(async () => `${await cluster.healthCodes()}` === "internalTopicsAtRisk");
});

Deno.test("fault tolerance: a broker's defaults of one replica are listed, but are no health problem", async () => {
  const broker = {
    "process.roles": "broker",
    "controller.quorum.voters": "",
    "controller.quorum.bootstrap.servers": TestCluster.controllerAddress(1),
    "offsets.topic.replication.factor": "1",
  };
  const voters = [1, 2, 3].map((id) => `${id}@${TestCluster.controllerAddress(id)}`).join();
  await using cluster = await startCluster(
    4,
    (id) => id === 4 ? broker : { "controller.quorum.voters": voters },
  );
  // One bootstrap server is no risk, because the metadata log lists the voters of a dynamic quorum.
  await cluster.expectRisks("internalTopicDefaults");
  assertEquals(await cluster.healthCodes(), []);
});

function withSingleVoter(voterRoles: string): (id: number) => Configs {
  return (id) => ({
    "process.roles": id === 1 ? voterRoles : "broker",
    "controller.quorum.voters": `1@${TestCluster.controllerAddress(1)}`,
  });
}

Deno.test("fault tolerance: a single voter is listed, and is a health problem with three brokers", async () => {
  await using cluster = await startCluster(3, withSingleVoter("broker,controller"));
  await cluster.expectRisks("quorumTooSmall");
  await until(async () => `${await cluster.healthCodes()}` === "quorumAtRisk");
});

Deno.test("fault tolerance: a dedicated controller counts as a node, but not as a broker", async () => {
  await using cluster = await startCluster(3, withSingleVoter("controller"));
  await cluster.expectRisks("quorumTooSmall", "internalTopicDefaults");
  assertEquals(await cluster.healthCodes(), []);
});

Deno.test("fault tolerance: facts that the caller may not read are reported as unknown", async () => {
  await using cluster = await startCluster(3, () => ({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  }));
  await cluster.expectRisks();
  await cluster.client.request(CreateAcls, {
    creations: [{
      resourceType: ResourceType.TOPIC,
      resourceName: "__consumer_offsets",
      resourcePatternType: LITERAL,
      principal: "User:ANONYMOUS",
      host: "*",
      operation: AclOperation.DESCRIBE,
      permissionType: DENY,
    }],
  });
  await cluster.expectRisks("unknown");
});

Deno.test("fault tolerance: two replicas are listed only below the default replication factor", async () => {
  for (const factor of [2, 3]) {
    await using cluster = await startCluster(3, () => ({
      "default.replication.factor": String(factor),
      "min.insync.replicas": "1",
    }));
    await addTopic(cluster.client, "pair", { replicas: [[1, 2]] });
    await cluster.expectRisks(...factor === 3 ? ["belowDefaultFactor"] : []);
    assertEquals(await cluster.healthCodes(), []);
  }
});
