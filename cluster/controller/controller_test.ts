import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { BrokerHeartbeatRequest } from "../../protocol/messages/63_broker_heartbeat.ts";
import { BrokerRegistrationRequest } from "../../protocol/messages/62_broker_registration.ts";
import { snapshotBytes, snapshotPath } from "../../raft/log/snapshot.ts";
import { METADATA_DIRECTORY, TestVoter } from "../../raft/testing/test_voter.ts";
import { MetadataLoader } from "../metadata/metadata_loader.ts";
import { CLUSTER_ID, directoryOf, FEATURES, idOf, requestOf } from "../testing/test_controller.ts";
import { bootstrapRecords } from "./bootstrap.ts";
import { Controller } from "./controller.ts";
import type { ControllerResult } from "./operation.ts";

/** A controller on a single-voter quorum, with a loader for the committed image. */
class ControllerFixture {
  readonly voter: TestVoter;
  readonly controller: Controller;
  readonly loader = new MetadataLoader();
  readonly errors: string[] = [];

  constructor(
    readonly files: MemoryFiles = new MemoryFiles(),
    scheduler?: (clock: Clock) => Scheduler,
  ) {
    this.voter = new TestVoter(files);
    this.controller = new Controller({
      raft: this.voter.node,
      config: new BrokerConfig(new Map()),
      nodeId: 1,
      clusterId: CLUSTER_ID,
      random: new SeededRandom(1),
      logger: { ...silentLog, error: (message) => void this.errors.push(message) },
      bootstrap: bootstrapRecords(),
      scheduler: scheduler?.(this.voter.clock),
    });
    this.voter.node.addListener(this.controller);
    this.voter.node.addListener(this.loader);
  }

  static async started(
    files?: MemoryFiles,
    scheduler?: (clock: Clock) => Scheduler,
  ): Promise<ControllerFixture> {
    const test = new ControllerFixture(files, scheduler);
    await test.voter.node.start();
    // The activation records precede this one.
    await test.controller.submit(() => resultOf(metadataRecord("NoOpRecord", 0, {})));
    return test;
  }

  register(incarnation = 1, hasSession = false) {
    const request = requestOf(BrokerRegistrationRequest, {
      brokerId: 1,
      clusterId: CLUSTER_ID,
      incarnationId: idOf(incarnation),
      features: FEATURES,
      logDirs: [directoryOf(1)],
    });
    return this.controller.registerBroker(request, hasSession);
  }

  heartbeat(brokerEpoch: number, currentMetadataOffset: number) {
    return this.controller.heartbeat(
      requestOf(BrokerHeartbeatRequest, { brokerId: 1, brokerEpoch, currentMetadataOffset }),
    );
  }

  /** The types of the committed records. */
  get types(): string[] {
    return this.voter.events.flatMap((each) =>
      "commit" in each ? each.values.map((value) => TYPES.get(value.charCodeAt(1)) ?? "?") : []
    );
  }

  level(): number | undefined {
    return this.loader.image.features.get("group.version");
  }
}

/** Record type names by API key. */
const TYPES = new Map([
  [0, "RegisterBroker"],
  [4, "Config"],
  [12, "FeatureLevel"],
  [17, "BrokerRegistrationChange"],
  [20, "NoOp"],
  [23, "Begin"],
  [24, "End"],
  [25, "Abort"],
]);

const resultOf = (...records: MetadataRecord[]): ControllerResult<string> => ({
  records,
  response: "done",
});

const feature = (featureLevel: number) =>
  metadataRecord("FeatureLevelRecord", 0, { name: "group.version", featureLevel });

const BEGIN = metadataRecord("BeginTransactionRecord", 0, { name: "open" });

Deno.test("controller: only the first activation bootstraps the cluster", async () => {
  const first = await ControllerFixture.started();
  assertEquals(first.types, [
    "Begin",
    ...Array(6).fill("FeatureLevel"),
    "Config",
    "End",
    "NoOp",
  ]);
  assertEquals(first.loader.image.features.get("metadata.version"), 33);
  await first.voter.node.close();
  const second = await ControllerFixture.started(first.files);
  assertEquals(second.types.slice(-2), ["NoOp", "NoOp"]);
  second.voter.node.abandon();
});

Deno.test("controller: a long operation yields to the event loop and blocks the next operation", async () => {
  const deferred: (() => void)[] = [];
  const { voter, loader, controller } = await ControllerFixture.started(
    undefined,
    (clock) => new Scheduler(clock, (run) => void deferred.push(run)),
  );
  function* long(): Steps<ControllerResult<string>> {
    for (let ms = 0; ms < 100; ms++) {
      voter.clock.advance(1);
      yield;
    }
    return resultOf(feature(0));
  }
  const first = controller.submit(long);
  const second = controller.submit(({ image }) => ({
    records: [],
    response: image.features.get("group.version"),
  }));
  let iterations = 0;
  for (; deferred.length > 0; iterations++) {
    assertEquals(loader.image.features.get("group.version"), 1);
    deferred.shift()!();
  }
  assert(iterations > 5, `${iterations} event loop iterations`);
  assertEquals([await first, await second], ["done", undefined]);
  voter.node.abandon();
});

Deno.test("controller: responds after the records are committed", async () => {
  const test = await ControllerFixture.started();
  const { controller, voter } = test;
  const order: string[] = [];
  voter.node.addListener({
    handleSnapshot() {},
    handleCommit: () => void order.push("committed"),
    handleLeaderChange() {},
  });
  const response = controller.submit(() => resultOf(feature(5)));
  response.then(() => order.push("responded"));
  assertEquals(await response, "done");
  assertEquals(order, ["committed", "responded"]);
  assertEquals(test.level(), 5);
  voter.node.abandon();
});

Deno.test("controller: an operation sees earlier uncommitted changes", async () => {
  const test = await ControllerFixture.started();
  const seen: (number | undefined)[] = [];
  const setLevel = (level: number) =>
    test.controller.submit(({ image }) => {
      seen.push(image.features.get("group.version"), test.level());
      return resultOf(feature(level));
    });
  await Promise.all([setLevel(5), setLevel(6), setLevel(7)]);
  assertEquals(seen, [1, 1, 5, 1, 6, 1]);
  assertEquals(test.level(), 7);
  const inspected = test.controller.inspect(({ image }) => image.features.get("group.version"));
  assertEquals(inspected, 7);
  test.voter.node.abandon();
});

Deno.test("controller: its image equals the committed image", async () => {
  const test = await ControllerFixture.started();
  const { brokerEpoch } = await test.register();
  await test.heartbeat(brokerEpoch, test.voter.node.highWatermark - 1);
  test.controller.inspect(({ image }) => assertEquals(image, test.loader.image));
  test.voter.node.abandon();
});

Deno.test("controller: an operation without records responds without writing", async () => {
  const { controller, voter } = await ControllerFixture.started();
  const end = voter.node.logEndOffset;
  assertEquals(await controller.submit(() => resultOf()), "done");
  assertEquals(voter.node.logEndOffset, end);
  voter.node.abandon();
});

Deno.test("controller: a rejected operation changes nothing", async () => {
  const { controller, voter } = await ControllerFixture.started();
  const end = voter.node.logEndOffset;
  const reject = () => {
    throw new KafkaError("POLICY_VIOLATION");
  };
  const error = await assertRejects(() => controller.submit(reject), KafkaError);
  assertEquals(error.errorName, "POLICY_VIOLATION");
  assertEquals(voter.node.logEndOffset, end);
  voter.node.abandon();
});

Deno.test("controller: a zero timeout fails with REQUEST_TIMED_OUT", async () => {
  const { controller, voter } = await ControllerFixture.started();
  const late = () => controller.submit(() => resultOf(feature(5)), 0);
  assertEquals((await assertRejects(late, KafkaError)).errorName, "REQUEST_TIMED_OUT");
  assertEquals(await controller.submit(() => resultOf(), 1), "done");
  voter.node.abandon();
});

Deno.test("controller: a non-leader rejects every operation", async () => {
  const test = new ControllerFixture();
  const { controller } = test;
  const assertNotController = async () => {
    assertEquals(controller.isActive, false);
    const errors = [
      assertThrows(() => controller.inspect(() => 0), KafkaError),
      await assertRejects(() => controller.submit(() => resultOf()), KafkaError),
      await assertRejects(() => test.register(), KafkaError),
      await assertRejects(() => test.heartbeat(0, 0), KafkaError),
    ];
    assertEquals(new Set(errors.map(({ errorName }) => errorName)), new Set(["NOT_CONTROLLER"]));
  };
  await assertNotController();
  // The disk fails as soon as the controller becomes active.
  let wasActive = false;
  test.voter.node.addListener({
    handleSnapshot() {},
    handleCommit() {},
    handleLeaderChange() {
      wasActive ||= controller.isActive;
      test.files.failure = (operation) => operation === "sync" ? new Error("disk failure") : null;
    },
  });
  await Promise.allSettled([test.voter.node.start()]);
  assertEquals(wasActive, true);
  await assertRejects(() => controller.submit(() => resultOf(feature(5))), KafkaError);
  await assertNotController();
  assertEquals(test.level(), undefined);
  assertEquals(test.errors, ["failed to activate controller"]);
  test.voter.node.abandon();
});

Deno.test("controller: the broker epoch is the base offset of the registration batch", async () => {
  const test = await ControllerFixture.started();
  const end = test.voter.node.logEndOffset;
  assertEquals(await test.register(), { brokerEpoch: end });
  const again = await test.register(2);
  assertEquals(again.brokerEpoch, end + 1);
  const duplicate = await assertRejects(() => test.register(3, true), KafkaError);
  assertEquals(duplicate.errorName, "DUPLICATE_BROKER_REGISTRATION");
  test.voter.node.abandon();
});

Deno.test("controller: a broker is unfenced once it has replayed its registration", async () => {
  const test = await ControllerFixture.started();
  const { brokerEpoch } = await test.register();
  const behind = await test.heartbeat(brokerEpoch, brokerEpoch - 1);
  assertEquals([behind.isCaughtUp, behind.isFenced], [false, true]);
  const caughtUp = await test.heartbeat(brokerEpoch, brokerEpoch);
  assertEquals([caughtUp.isCaughtUp, caughtUp.isFenced], [true, false]);
  assertEquals(test.loader.image.brokers.get(1)!.fenced, false);
  test.voter.node.abandon();
});

Deno.test("controller: registrations survive a failover", async () => {
  const first = await ControllerFixture.started();
  const { brokerEpoch } = await first.register();
  await first.voter.node.close();
  const second = await ControllerFixture.started(first.files);
  assertEquals((await second.heartbeat(brokerEpoch, brokerEpoch - 1)).isFenced, true);
  assertEquals((await second.heartbeat(brokerEpoch, brokerEpoch)).isFenced, false);
  const unknown = await assertRejects(() => second.heartbeat(brokerEpoch + 1, 0), KafkaError);
  assertEquals(unknown.errorName, "STALE_BROKER_EPOCH");
  second.voter.node.abandon();
});

Deno.test("controller: activation aborts the previous controller's open transaction", async () => {
  const first = await ControllerFixture.started();
  await first.controller.submit(() => resultOf(BEGIN, feature(9)));
  assertEquals(first.level(), 1);
  await first.voter.node.close();
  const second = await ControllerFixture.started(first.files);
  assertEquals(second.types.slice(-4), ["Begin", "FeatureLevel", "Abort", "NoOp"]);
  assertEquals(second.level(), 1);
  second.controller.inspect(({ image }) => assertEquals(image.features.get("group.version"), 1));
  await second.controller.submit(() => resultOf(feature(2)));
  assertEquals(second.level(), 2);
  second.voter.node.abandon();
});

Deno.test("controller: activation restarts an incomplete bootstrap", async () => {
  const files = new MemoryFiles();
  const voter = await TestVoter.started(files);
  const values = [BEGIN, feature(9)].map(encodeMetadataRecord);
  await voter.node.append(values).committed;
  await voter.node.close();
  const test = await ControllerFixture.started(files);
  assertEquals(test.types.slice(0, 4), ["Begin", "FeatureLevel", "Abort", "Begin"]);
  assertEquals(test.level(), 1);
  test.voter.node.abandon();
});

Deno.test("controller: loads its state from a snapshot", async () => {
  const files = new MemoryFiles();
  const values = [...bootstrapRecords(), feature(4)].map(encodeMetadataRecord);
  const path = snapshotPath(METADATA_DIRECTORY, { endOffset: 50, epoch: 3 });
  files.put(path, snapshotBytes(values, 0));
  const test = await ControllerFixture.started(files);
  test.controller.inspect(({ image }) => {
    assertEquals(image.features.get("group.version"), 4);
    assert(image.offset >= 50);
  });
  assertEquals(test.types, ["NoOp"]);
  test.voter.node.abandon();
});
