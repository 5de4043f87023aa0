/** Takhin's clients leave a broker that they can reach, but whose metadata is stale (ADR 81). */
import { createAcls } from "../../../client/admin/acls.ts";
import { createTopics } from "../../../client/admin/create_topic.ts";
import { availableOffsets } from "../../../client/availability.ts";
import { BrokerMonitor } from "../../../client/broker_monitor.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { inNextIteration } from "../../../lib/async/clock.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { replace } from "../../../lib/testing/patches.ts";
import { Admin, Consumer, Producer } from "../../../sdk/client/mod.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { userNamed } from "../../../security/principal.ts";
import { ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { allOf } from "../core/overrides.ts";
import {
  BOOTSTRAP_SERVERS,
  ClientProcess,
  simulatedRuntime,
} from "../workloads/client/client_process.ts";

/** The first bootstrap server. It leads every partition at first, so it is also every coordinator. */
const STALE = 1;
const OTHERS = [2, 3];
const APPLICATION_MACHINE = 200;

const CONFIG = { "group.initial.rebalance.delay.ms": "0" };
const INTERNAL_TOPICS = ["__consumer_offsets", "__transaction_state", "__share_group_state"];

const TOPICS = ["t", "input", "jobs", ...INTERNAL_TOPICS];

/** The broker still sends heartbeats, so it stays unfenced. It names itself as the leader, but rejects requests. */
async function freezeMetadata(cluster: ScriptedCluster): Promise<void> {
  const { metadata: { loader }, replicas } = internalsOf(cluster.node(STALE).broker!);
  loader["publish"] = () => {};
  Object.defineProperty(replicas, "mayBeIsolated", { value: true });
  for (const name of TOPICS) {
    Object.defineProperty(cluster.replicaOn(STALE, name)!, "isIsolated", { value: true });
    await cluster.elect(name, [...OTHERS, STALE]);
  }
}

const FAULTS: Record<string, (cluster: ScriptedCluster) => void | Promise<void>> = {
  "is isolated": (cluster) => cluster.isolateFromPeers(STALE),
  "has stuck metadata": freezeMetadata,
};

function untilFenced(cluster: ScriptedCluster): Promise<void> {
  const isFencedOn = (id: number) =>
    internalsOf(cluster.node(id).broker!).services.image.brokers.get(STALE)!.fenced;
  return cluster.until(`node ${STALE} is fenced`, () => OTHERS.every(isFencedOn));
}

/** Starts each kind of client, and returns a function that passes a value through all of them. */
async function startApplications(cluster: ScriptedCluster) {
  const { sim } = cluster;
  const log = (message: string) => sim.log(message);
  const options = {
    bootstrapServers: BOOTSTRAP_SERVERS,
    logger: { info: log, warn: log },
  };
  const received = new Set<string>();
  const readers = ["consumer", "classic", "standalone"] as const;
  for (const name of readers) {
    const group = name === "standalone" ? {} : { group: name, protocol: name };
    const consumer = new Consumer({ ...options, ...group, topics: ["t"], from: "earliest" });
    void sim.watch(consumer.run(({ value }) => received.add(`${name} ${value}`)));
  }
  const queue = new Queue<string>("jobs", options);
  await queue.setup();
  const receive = ({ data }: { data: string }): void => {
    received.add(`worker ${data}`);
  };
  queue.work(receive, {
    onError: ({ message }) => sim.log(message),
  });
  const topology = new Topology("streams");
  topology.stream(topic("input", codec.string, codec.string))
    .to(topic("t", codec.string, codec.string));
  await topology.start(options);
  const producer = new Producer(options);
  const transactional = new Producer({ ...options, transactionalId: "id" });
  const admin = new Admin(options);
  return async (value: string): Promise<void> => {
    await Promise.all([
      producer.send("input", { value }),
      transactional.transaction((transaction) => transaction.send("t", { value: `${value}!` })),
      queue.add(value),
    ]);
    const expected = readers.flatMap((name) => [`${name} ${value}`, `${name} ${value}!`]);
    for (const each of [...expected, `worker ${value}`]) {
      await cluster.until(`"${each}" is received`, () => received.has(each));
    }
    assertEquals((await admin.describeGroup("classic")).members.length, 1);
  };
}

for (const [name, inject] of Object.entries(FAULTS)) {
  Deno.test(`the libraries continue if their first broker ${name}`, async () => {
    let undo = () => {};
    try {
      await ScriptedCluster.run(CONFIG, async (cluster) => {
        for (const name of TOPICS) await cluster.createTopic(name);
        const { sim } = cluster;
        const virtualDate = () => replace(Date, "now", { value: () => sim.clock.now() });
        undo = allOf(simulatedRuntime(sim), virtualDate)();
        const host = new ClientProcess(cluster.network, "application", APPLICATION_MACHINE);
        try {
          const pass = await host.enter(() => startApplications(cluster));
          await host.enter(() => pass("before"));
          await inject(cluster);
          await host.enter(() => pass("after"));
        } finally {
          host.kill();
        }
      });
    } finally {
      // Pending continuations must not see the real clock and network.
      await new Promise<void>(inNextIteration);
      undo();
    }
  });
}

Deno.test("a command's first attempt succeeds if its first bootstrap server is isolated", () =>
  ScriptedCluster.run({}, async (cluster) => {
    const once = async <T>(run: (client: ClusterClient) => Promise<T>): Promise<T> => {
      using client = cluster.client();
      return await run(client);
    };
    for (const name of ["t", INTERNAL_TOPICS[0]]) await cluster.createTopic(name);
    await cluster.produce("t", ["a"]);
    cluster.isolateFromPeers(STALE);
    await untilFenced(cluster);
    await cluster.until("no leader", () => cluster.replicaOn(STALE, "t")!.isIsolated);
    const monitor = new BrokerMonitor({ open: () => cluster.client(), clock: cluster.sim.clock });
    const { offsets } = await once((client) =>
      availableOffsets({ cluster: client, monitor }, "t", [0], LATEST)
    );
    assertEquals(offsets.get(0), 1);
    assert(OTHERS.includes((await once((client) => client.coordinator("g"))).id));
    const definition = { name: "new", replicationFactor: 2 };
    assertEquals((await once((client) => createTopics(client, [definition])))[0].error, null);
    await cluster.until("all know", () => OTHERS.every((id) => cluster.replicaOn(id, "new")));
    assertEquals((await once((client) => client.topic("new"))).name, "new");
  }));

const WITH_ACLS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

Deno.test("a client inside a broker with stuck metadata finds the leader, and gains no permission", () =>
  ScriptedCluster.run(WITH_ACLS, async (cluster) => {
    for (const name of TOPICS) await cluster.createTopic(name);
    using admin = cluster.client([STALE]);
    await createAcls(admin, [{
      resourceType: ResourceType.TOPIC,
      resourceName: "t",
      patternType: PatternType.LITERAL,
      principal: "User:alice",
      host: "*",
      operation: AclOperation.DESCRIBE,
      permissionType: PermissionType.ALLOW,
    }]);
    const origin = { host: "127.0.0.1", port: 0, clientId: "service" };
    const { serviceHost } = cluster.node(STALE).broker!;
    using client = serviceHost.clientOf({
      ...origin,
      principal: userNamed("alice"),
      role: "admin",
    });
    await cluster.until(
      "the ACL applies",
      async () => (await client.metadata(null)).topics.length > 0,
    );
    await freezeMetadata(cluster);
    assertEquals(await listOffset(client, "t", 0, LATEST), 0);
    const { topics } = await client.metadata(null);
    assertEquals(topics.map(({ name }) => name), ["t"]);
    assertEquals(topics[0].partitions[0].leaderId, 2);
    const [{ error }] = await createTopics(client, [{ name: "denied" }]);
    assertEquals(error?.errorName, "TOPIC_AUTHORIZATION_FAILED");
  }));
