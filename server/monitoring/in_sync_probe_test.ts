import type { PartitionImage } from "../../cluster/image/metadata_image.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import type { NodeView } from "./node_view.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { InSyncProbe } from "./in_sync_probe.ts";

const NOW_MS = 100_000;
const HEALTHY = { replicas: [1, 2], addingReplicas: [], isr: [1, 2], leader: 2 };

const topicsWith = (...partitions: Partial<PartitionImage>[]) =>
  new Map([["id", { partitions: partitions.map((each) => ({ ...HEALTHY, ...each })) }]]);

/** The probe of node 1, whose state the test can change. */
function probedNode(roles = "broker,controller") {
  const node = {
    state: { name: "running" },
    raft: { caughtUpMs: NOW_MS, usualFetchMs: 500 },
    image: { brokers: new Map([[1, { fenced: false }]]), topicsById: topicsWith({}) },
    offline: 0,
    scans: 0,
  };
  const services = {
    nodeId: 1,
    image: node.image,
    raft: node.raft,
    clock: { monotonic: () => NOW_MS },
    config: new BrokerConfig(checkBrokerConfigs([["process.roles", roles]])),
    replicas: { countReplicas: () => ({ offline: node.offline }) },
    scheduler: {
      run<R>(steps: Steps<R>): R {
        node.scans++;
        return runToCompletion(steps);
      },
    },
  };
  return { node, probe: new InSyncProbe({ state: node.state, services } as unknown as NodeView) };
}

Deno.test("in-sync probe: the node must be in the ISR of every partition that depends on it", async () => {
  const { node, probe } = probedNode();
  const cases: [Partial<PartitionImage>, string | null][] = [
    [{}, null],
    [{ isr: [1], leader: 1 }, null],
    [{ replicas: [2], isr: [], leader: -1 }, null],
    [{ isr: [2], addingReplicas: [1] }, null],
    [{ isr: [2] }, "replicas not in the ISR: 1"],
    [{ isr: [2], removingReplicas: [1] }, "replicas not in the ISR: 1"],
    [{ isr: [], leader: -1 }, "partitions without a leader: 1"],
    [{ isr: [1], leader: -1 }, "partitions without a leader: 1"],
  ];
  for (const [partition, expected] of cases) {
    node.image.topicsById = topicsWith({}, partition);
    assertEquals(await probe.pendingReason(), expected, JSON.stringify(partition));
  }
});

Deno.test("in-sync probe: fails if the metadata lists the node in the ISR but is outdated", async () => {
  const changes: [(node: ReturnType<typeof probedNode>["node"]) => unknown, RegExp][] = [
    [(node) => node.state.name = "recovering", /recover/],
    [(node) => node.state.name = "stopping", /stopping/],
    [(node) => node.image.brokers.set(1, { fenced: true }), /fenced/],
    [(node) => node.raft.caughtUpMs = NOW_MS - 5_000, /stale/],
    [(node) => node.offline = 2, /offline replicas: 2/],
  ];
  for (const [change, expected] of changes) {
    const { node, probe } = probedNode();
    assertEquals(await probe.pendingReason(), null);
    change(node);
    assertMatch(await probe.pendingReason() ?? "", expected);
  }
});

Deno.test("in-sync probe: a controller-only node only has to catch up with the metadata", async () => {
  const { node, probe } = probedNode("controller");
  node.image.brokers.clear();
  node.image.topicsById = topicsWith({ replicas: [2], isr: [], leader: -1 });
  assertEquals(await probe.pendingReason(), null);
  node.raft.caughtUpMs = -Infinity;
  assertMatch(await probe.pendingReason() ?? "", /stale/);
});

Deno.test("in-sync probe: partitions are scanned once per change, not once per request", async () => {
  const { node, probe } = probedNode();
  for (let i = 0; i < 3; i++) await probe.pendingReason();
  assertEquals(node.scans, 1);
});

Deno.test("in-sync probe: a single node responds with 200 without credentials", async () => {
  await using node = await TestBroker.start({
    "takhin.http.address": "127.0.0.1:0",
    "takhin.http.auth": "required",
  });
  await createTopic(await node.connect(), "a", { partitions: 3 });
  const response = await fetch(`${node.broker.httpUrl}/health/in-sync`);
  assertEquals([response.status, await response.text()], [200, "in sync\n"]);
});
