import { BrokerConfig } from "../../../config/broker_config.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { AutoTopicCreator, type SendCreateTopics } from "./auto_topic_creation.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { inNextIteration } from "../../../lib/async/clock.ts";

Deno.test("auto topic creation: has one request in flight per topic, and logs a repeated failure once", async () => {
  const requests: PromiseWithResolvers<unknown>[] = [];
  const logger = new LogRecorder();
  const topics = new AutoTopicCreator({
    controllerChannel: {
      request() {
        requests.push(Promise.withResolvers());
        return requests.at(-1)!.promise;
      },
    } as unknown as ControllerChannel,
    config: new BrokerConfig(new Map()),
    clock: new ManualClock(),
    logger,
  });
  const rejectLast = async () => {
    const errorMessage = "there are only 2 brokers";
    requests.at(-1)!.resolve({ topics: [{ name: "a", errorCode: 38, errorMessage }] });
    await new Promise((resolve) => setTimeout(resolve, 0));
  };
  for (let i = 0; i < 3; i++) topics.create(["a"]);
  assertEquals(requests.length, 1);
  await rejectLast();
  topics.create(["a"]);
  assertEquals(requests.length, 2);
  await rejectLast();
  assertEquals(logger.of("failed to auto-create topic").length, 1);
  topics.create(["a"]);
  requests.at(-1)!.reject(new KafkaError("REQUEST_TIMED_OUT"));
  await new Promise((resolve) => setTimeout(resolve, 0));
  assertEquals(logger.of("failed to auto-create topic").length, 2);
});

Deno.test("auto topic creation: a defined topic that fails reports its error and is retried after the backoff", async () => {
  const clock = new ManualClock();
  const topics = new AutoTopicCreator({
    controllerChannel: {} as ControllerChannel,
    config: new BrokerConfig(new Map()),
    clock,
    logger: new LogRecorder(),
  });
  const sent: string[][] = [];
  const send: SendCreateTopics = (request) => {
    sent.push(request.topics.map(({ name }) => name));
    return Promise.reject(new Error("no controller"));
  };
  const create = (...names: string[]) => {
    const rest = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    return topics.createWithBackoff(names.map((name) => ({ name, ...rest })), send, 100);
  };
  assertEquals([create("a"), create("a")], [[], []]);
  await new Promise((resolve) => setTimeout(resolve, 0));
  clock.advance(99);
  assertEquals(create("a", "b"), [["a", "Error: no controller"]]);
  clock.advance(1);
  assertEquals(create("a"), []);
  assertEquals(sent, [["a"], ["b"], ["a"]]);
});

Deno.test("auto topic creation: defined topics that exceed the controller's limit are sent in several requests", () => {
  const topics = new AutoTopicCreator({
    controllerChannel: {} as ControllerChannel,
    config: new BrokerConfig(new Map()),
    clock: new ManualClock(),
    logger: new LogRecorder(),
  });
  const sent: string[][] = [];
  const send: SendCreateTopics = (request) => {
    sent.push(request.topics.map(({ name }) => name));
    return new Promise(() => {});
  };
  const defined = Object.entries({ huge: 20_000, a: 5_000, b: 5_000, c: 10 }).map((
    [name, numPartitions],
  ) => ({ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }));
  for (let i = 0; i < 4; i++) topics.createWithBackoff(defined, send, 1_000);
  assertEquals(sent, [["huge"], ["a"], ["b", "c"]]);
});

Deno.test("auto topic creation: only the first requests wait for a controller that does not respond", async () => {
  const clock = new ManualClock();
  const topics = new AutoTopicCreator({
    controllerChannel: {} as ControllerChannel,
    config: new BrokerConfig(new Map()),
    clock,
    logger: new LogRecorder(),
  });
  topics.create(["a"], () => new Promise(() => {}));
  const hasEnded = (wait: Promise<void>) =>
    Promise.race([
      wait.then(() => true),
      new Promise((resolve) => inNextIteration(() => resolve(false))),
    ]);
  const first = topics.waitForCreation(["a"], () => false);
  assertEquals(await hasEnded(first), false);
  clock.advance(2_000);
  assertEquals(await hasEnded(first), true);
  assertEquals(await hasEnded(topics.waitForCreation(["a"], () => false)), true);
});
