import { assertEquals, assertMatch, assertRejects } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  type Folder,
  HEARTBEAT_MS,
  lifecycle,
  Node,
  NotingController,
  SESSION_MS,
  TIMEOUT_MS,
  turn,
} from "../testing/test_lifecycle.ts";

Deno.test("lifecycle: after orderly stops of all folders the earlier epoch is told, else none", async () => {
  const cases: [folders: Folder[], previous: number][] = [
    [[{ clean: true, brokerEpoch: 9 }], 9],
    [[{ clean: true, brokerEpoch: 9 }, { clean: true, brokerEpoch: 7 }], 7],
    [[{ clean: true, brokerEpoch: 9 }, { clean: false, brokerEpoch: -1 }], -1],
  ];
  for (const [folders, previous] of cases) {
    const controller = new NotingController(1);
    const broker = lifecycle(controller, folders);
    assertEquals(broker.brokerEpoch, -1);
    await broker.registerBroker([]);
    assertEquals(broker.brokerEpoch, 42);
    const [{ brokerId, clusterId, rack, previousBrokerEpoch, logDirs }] = controller.registrations;
    assertEquals([brokerId, clusterId, rack], [3, "cluster", "rack-a"]);
    assertEquals(previousBrokerEpoch, previous);
    assertEquals(logDirs, folders.map((_, i) => `directory${i}`));
  }
});

Deno.test("lifecycle: it asks to be let in until it is, telling how much of the metadata it knows", async () => {
  const controller = new NotingController(3);
  const node = new Node(controller, []);
  await node.lifecycle.registerBroker([]);
  node.metadataEnd = 10;
  const letIn = node.lifecycle.unfence();
  await turn();
  node.metadataEnd = 11;
  await node.within(letIn);
  assertEquals(
    controller.heartbeats.map((each) => [each.currentMetadataOffset, each.wantShutDown]),
    [[9, false], [9, false], [10, false]],
  );
  assertEquals(controller.heartbeats[0].brokerEpoch, 42);
});

Deno.test("lifecycle: a regular heartbeat while it is being let in does not have it fenced again", async () => {
  const controller = new NotingController(1);
  const node = new Node(controller, []);
  await node.lifecycle.registerBroker([]);
  controller.heartbeats.length = 0;
  controller.isSilent = true;
  void node.lifecycle.unfence();
  node.clock.advance(HEARTBEAT_MS);
  await turn();
  assertEquals(controller.heartbeats.map(({ wantFence }) => wantFence), [false, false]);
});

Deno.test("lifecycle: a controller that never lets it in is an error, not an endless loop", async () => {
  const node = new Node(new NotingController(Infinity), []);
  await node.lifecycle.registerBroker([]);
  const letIn = node.within(node.lifecycle.unfence(), 10_000);
  await assertRejects(() => letIn, Error, "does not let this broker in");
});

Deno.test("lifecycle: which directories are cordoned is told at first, and when it changes", async () => {
  const controller = new NotingController(2);
  const clean = { clean: true, brokerEpoch: 1 };
  const node = new Node(controller, [clean, clean]);
  const { lifecycle: broker, directories } = node;
  const told = () => controller.heartbeats.map(({ cordonedLogDirs }) => cordonedLogDirs);
  const report = async () => {
    broker.reportCordoned();
    await turn();
  };
  directories[0].isCordoned = true;
  await broker.registerBroker([]);
  await report();
  assertEquals(told(), [], "it was not let in yet");
  await node.within(broker.unfence());
  assertEquals(told(), [["directory0"], ["directory0"]]);
  await report();
  assertEquals(told().length, 2, "nothing has changed");
  directories[1].isCordoned = true;
  node.metadataEnd = 7;
  await report();
  assertEquals(told().at(-1), ["directory0", "directory1"]);
  const { wantFence, wantShutDown, currentMetadataOffset } = controller.heartbeats.at(-1)!;
  assertEquals([wantFence, wantShutDown, currentMetadataOffset], [false, false, 6]);
  directories[0].isCordoned = directories[1].isCordoned = false;
  await report();
  assertEquals(told().at(-1), []);
});

Deno.test("lifecycle: it asks to leave until it may, and only where there is somebody to ask", async () => {
  const controller = new NotingController(2);
  const node = new Node(controller, []);
  const { lifecycle: broker } = node;
  await broker.shutDown();
  assertEquals(controller.heartbeats.length, 0, "it is not registered yet");
  await broker.registerBroker([]);
  await node.within(broker.shutDown());
  assertEquals(controller.heartbeats.map(({ wantShutDown }) => wantShutDown), [true, true]);
  controller.isActive = false;
  await broker.shutDown();
  assertEquals(controller.heartbeats.length, 2, "it leaves without");
  const warnings = () => node.logger.lines.length;
  assertEquals(warnings(), 1);
  await broker.shutDown(true);
  assertEquals(warnings(), 1, "that the last one finds no controller is no news");
  controller.isActive = true;
  node.hasQuorum = false;
  await broker.shutDown(true);
  assertEquals(controller.heartbeats.length, 2, "one that cannot decide is not asked");
});

const CLEAN: Folder = { clean: true, brokerEpoch: 1 };

/** A broker with two directories that was let in. */
async function runningNode() {
  const controller = new NotingController(1);
  const node = new Node(controller, [CLEAN, CLEAN]);
  await node.lifecycle.registerBroker([]);
  await node.lifecycle.unfence();
  controller.heartbeats.length = 0;
  return { controller, node };
}

Deno.test("lifecycle: directories that are offline at the start are not registered", async () => {
  const controller = new NotingController(1);
  const node = new Node(controller, [CLEAN, CLEAN]);
  Object.assign(node.directories[0], { isOffline: true, id: "" });
  await node.lifecycle.registerBroker([]);
  await node.lifecycle.unfence();
  assertEquals(controller.registrations[0].logDirs, ["directory1"]);
  assertEquals(controller.heartbeats.map(({ offlineLogDirs }) => offlineLogDirs), [[]]);
});

Deno.test("lifecycle: a directory that fails is reported at once, and once", async () => {
  const { controller, node } = await runningNode();
  node.directories[1].isOffline = true;
  node.metadataEnd = 8;
  node.lifecycle.reportOffline();
  await turn();
  node.lifecycle.reportOffline();
  node.clock.advance(TIMEOUT_MS);
  const told = controller.heartbeats.map((each) => [
    each.offlineLogDirs,
    each.currentMetadataOffset,
    each.wantFence,
    each.wantShutDown,
  ]);
  assertEquals(told, [[["directory1"], 7, false, false]]);
  node.directories[0].isOffline = true;
  node.lifecycle.reportOffline();
  assertEquals(controller.heartbeats.at(-1)!.offlineLogDirs, ["directory0", "directory1"]);
  assertEquals(node.unreported, []);
});

Deno.test("lifecycle: one that fails while the broker is being let in is reported then", async () => {
  const controller = new NotingController(1);
  const node = new Node(controller, [CLEAN, CLEAN]);
  await node.lifecycle.registerBroker([]);
  const letIn = node.lifecycle.unfence();
  node.directories[1].isOffline = true;
  node.lifecycle.reportOffline();
  assertEquals(controller.heartbeats.length, 1);
  await letIn;
  assertEquals(controller.heartbeats.map(({ offlineLogDirs }) => offlineLogDirs), [
    [],
    ["directory1"],
  ]);
});

Deno.test("lifecycle: one that fails before is reported before the broker is let in", async () => {
  const controller = new NotingController(2);
  const node = new Node(controller, [CLEAN, CLEAN]);
  await node.lifecycle.registerBroker([]);
  node.directories[1].isOffline = true;
  await node.within(node.lifecycle.unfence());
  const told = controller.heartbeats.map((each) => [each.wantFence, each.offlineLogDirs]);
  assertEquals(told, [[true, ["directory1"]], [false, ["directory1"]]]);
});

Deno.test("lifecycle: a failure that the controller does not hear of in time ends the broker", async () => {
  for (const cause of ["silence", "refusal"]) {
    const { controller, node } = await runningNode();
    controller.isSilent = cause === "silence";
    controller.failure = new Error("no controller");
    node.directories[1].isOffline = true;
    node.lifecycle.reportOffline();
    await turn();
    node.clock.advance(TIMEOUT_MS - 1);
    assertEquals(node.unreported, []);
    node.clock.advance(1);
    assertEquals(node.unreported, [TIMEOUT_MS]);
  }
});

Deno.test("lifecycle: on its way out the broker reports nothing more", async () => {
  const { controller, node } = await runningNode();
  controller.isSilent = true;
  node.directories[1].isOffline = true;
  node.lifecycle.reportOffline();
  controller.isSilent = false;
  await node.lifecycle.shutDown();
  const before = controller.heartbeats.length;
  node.directories[0].isOffline = true;
  node.lifecycle.reportOffline();
  node.clock.advance(TIMEOUT_MS);
  assertEquals([controller.heartbeats.length, node.unreported], [before, []]);
});

Deno.test("lifecycle: a restarted broker waits until its earlier incarnation does not count any more", async () => {
  const controller = new NotingController(1);
  const node = new Node(controller, []);
  controller.registrationErrors.push(ErrorCode.DUPLICATE_BROKER_REGISTRATION);
  controller.registrationErrors.push(ErrorCode.DUPLICATE_BROKER_REGISTRATION);
  await node.within(node.lifecycle.registerBroker([]));
  assertEquals([controller.registrations.length, node.lifecycle.brokerEpoch], [3, 42]);
  controller.registrationErrors.push(ErrorCode.INCONSISTENT_CLUSTER_ID);
  await assertRejects(() => node.lifecycle.registerBroker([]), KafkaError);
});

Deno.test("lifecycle: what it misses for too long may be that it was fenced", async () => {
  const { node: { lifecycle }, node } = await runningNode();
  assertEquals(lifecycle.isInSession, false);
  node.informedMs = node.clock.monotonic();
  node.clock.advance(SESSION_MS / 10);
  assertEquals(lifecycle.isInSession, true);
  node.clock.advance(SESSION_MS / 10);
  assertEquals(lifecycle.isInSession, false);
});

Deno.test("lifecycle: a controller that does not hear it is told of once, and so is one that does again", async () => {
  const { controller, node } = await runningNode();
  const { lifecycle: broker, clock, logger } = node;
  const beat = async () => {
    clock.advance(HEARTBEAT_MS);
    await turn();
  };
  await beat();
  assertEquals(controller.heartbeats.map(({ wantFence }) => wantFence), [false]);
  controller.isActive = false;
  for (const _ of [1, 2]) await beat();
  assertEquals(logger.of("the controller does not hear this broker").length, 1);
  controller.isActive = true;
  await beat();
  assertEquals(logger.of("the controller hears this broker again").length, 1);
  broker.stop();
  await beat();
  assertEquals(controller.heartbeats.length, 2);
});

Deno.test("lifecycle: a broker whose registration is gone exits", async () => {
  const { controller, node } = await runningNode();
  controller.failure = new KafkaError("STALE_BROKER_EPOCH");
  node.clock.advance(HEARTBEAT_MS);
  await turn();
  assertMatch(
    node.fatal[0].message,
    /unregistered, or another process has registered with node.id=3/,
  );
});

Deno.test("lifecycle: a slow handover is awaited while the metadata quorum responds", async () => {
  const { controller, node } = await runningNode();
  node.informedMs = Infinity;
  controller.failure = new KafkaError("REQUEST_TIMED_OUT");
  const stopping = node.lifecycle.shutDown();
  await turn();
  controller.failure = null;
  await node.within(stopping);
  assertEquals([controller.heartbeats.length, node.logger.lines], [3, []]);
});

Deno.test("lifecycle: withdrawing a clean shutdown registers again without the previous epoch", async () => {
  for (const [clean, expected] of [[true, [1, -1]], [false, [-1]]] as const) {
    const controller = new NotingController(1);
    const broker = lifecycle(controller, [{ clean, brokerEpoch: 1 }]);
    await broker.registerBroker([]);
    await broker.withdrawCleanShutdown();
    assertEquals(controller.registrations.map((each) => each.previousBrokerEpoch), [...expected]);
  }
});
