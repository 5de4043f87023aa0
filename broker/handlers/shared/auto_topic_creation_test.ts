import { BrokerConfig } from "../../../config/broker_config.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { AutoTopics } from "./auto_topic_creation.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";

Deno.test("topics that are asked for all the time are asked of the controller once at a time, and refused aloud once", async () => {
  const asked: PromiseWithResolvers<unknown>[] = [];
  const logger = new LogRecorder();
  const topics = new AutoTopics({
    controllerChannel: {
      ask() {
        asked.push(Promise.withResolvers());
        return asked.at(-1)!.promise;
      },
    } as unknown as ControllerChannel,
    config: new BrokerConfig(new Map()),
    logger,
  });
  const refuse = async () => {
    const errorMessage = "there are only 2 brokers";
    asked.at(-1)!.resolve({ topics: [{ name: "a", errorCode: 38, errorMessage }] });
    await new Promise((resolve) => setTimeout(resolve, 0));
  };
  for (let i = 0; i < 3; i++) topics.create(["a"]);
  assertEquals(asked.length, 1);
  await refuse();
  topics.create(["a"]);
  assertEquals(asked.length, 2);
  await refuse();
  assertEquals(logger.of("topic was not made").length, 1);
  topics.create(["a"]);
  asked.at(-1)!.reject(new KafkaError("REQUEST_TIMED_OUT"));
  await new Promise((resolve) => setTimeout(resolve, 0));
  assertEquals(logger.of("topic was not made").length, 2);
});
