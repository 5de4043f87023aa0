import { BrokerConfig } from "../../../config/broker_config.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ConfigResourceType, configsOf } from "../../image/metadata_image.ts";
import { TestController } from "../../testing/test_controller.ts";
import { initialMinIsr } from "./default.ts";

const MIN_ISR = "min.insync.replicas";
const THREE_VOTERS = { "controller.quorum.voters": "1@a:9093,2@b:9093,3@c:9093" };

type Configs = Record<string, string>;

Deno.test("initialMinIsr() is 2 only if topics get three replicas and no minimum is configured", () => {
  const cases: [Configs, number][] = [
    [{}, 1],
    [THREE_VOTERS, 2],
    [{ "controller.quorum.bootstrap.servers": "a:9093,b:9093,c:9093" }, 2],
    [{ "controller.quorum.voters": "1@a:9093,2@b:9093" }, 1],
    [{ ...THREE_VOTERS, "process.roles": "controller" }, 1],
    [{ ...THREE_VOTERS, "default.replication.factor": "2" }, 1],
    [{ ...THREE_VOTERS, [MIN_ISR]: "1" }, 1],
    [{ "process.roles": "controller", "default.replication.factor": "3" }, 2],
  ];
  for (const [configs, expected] of cases) {
    const config = new BrokerConfig(new Map(Object.entries(configs)));
    assertEquals(initialMinIsr(config), expected, JSON.stringify(configs));
  }
});

/** Returns the stored minimum after a third broker has joined two. */
function afterThirdBroker(config: Configs, topics: Record<string, number[]> = {}) {
  const cluster = new TestController({ brokers: [1, 2], config: { [MIN_ISR]: null, ...config } });
  const stored = () => configsOf(cluster.image, ConfigResourceType.BROKER, "").get(MIN_ISR);
  for (const [name, replicas] of Object.entries(topics)) cluster.createTopic(name, [replicas]);
  cluster.addBroker(2);
  assertEquals(stored(), undefined, "a broker that registers again is not a third one");
  cluster.addBroker(3);
  return stored();
}

Deno.test("the third broker of an unused cluster raises the minimum ISR to 2", () => {
  assertEquals(afterThirdBroker({}), "2");
  assertEquals(afterThirdBroker({ "default.replication.factor": "3" }), "2");
  assertEquals(afterThirdBroker({}, { _schemas: [1] }), "2");
});

Deno.test("the third broker leaves the minimum ISR if it is configured or could block writes", () => {
  assertEquals(afterThirdBroker({ [MIN_ISR]: "1" }), undefined);
  assertEquals(afterThirdBroker({ "default.replication.factor": "2" }), undefined);
  assertEquals(afterThirdBroker({}, { orders: [1] }), undefined);
  assertEquals(afterThirdBroker({}, { _schemas: [1, 2] }), undefined);
});
