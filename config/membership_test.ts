import { assertEquals, assertStringIncludes, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { type Membership, membershipOf } from "./membership.ts";
import { ConfigError } from "./parse.ts";

const VOTERS = "controller.quorum.voters";
const SERVERS = "controller.quorum.bootstrap.servers";
const NAMES = "controller.listener.names";

function membership(given: Record<string, string>): Membership {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(given)));
  return membershipOf(config, config.given.has("node.id") ? config.number("node.id") : null);
}

function assertRefused(given: Record<string, string>, key: string, remedy: string): void {
  const error = assertThrows(() => membership(given), ConfigError);
  assertEquals([error.key, error.message.startsWith(`${key}: `)], [key, true]);
  assertStringIncludes(error.message, remedy);
}

const alone: Membership = {
  isBroker: true,
  isController: true,
  hasOthers: false,
  knowsControllers: false,
};
const among = { ...alone, hasOthers: true, knowsControllers: true };

Deno.test("a node that names no other one is alone", () => {
  const own = { "listeners": "PLAINTEXT://:9092,CONTROLLER://a:9093", [NAMES]: "CONTROLLER" };
  const configs: Record<string, string>[] = [
    {},
    { [VOTERS]: "1@localhost:9093" },
    { "node.id": "7", [VOTERS]: "7@localhost:9093" },
    { ...own, [SERVERS]: "a:9093" },
  ];
  for (const given of configs) assertEquals(membership(given), alone);
});

Deno.test("a node among others has an id, is among the voters, and names their listener", () => {
  const several = { [VOTERS]: "7@a:9093,8@b:9093", [NAMES]: "CONTROLLER" };
  assertEquals(membership({ ...several, "node.id": "8" }), among);
  assertEquals(membership({ [SERVERS]: "a:1", [NAMES]: "C", "node.id": "8" }).hasOthers, true);
  assertRefused({ [VOTERS]: "8@localhost:9093", "node.id": "7" }, VOTERS, "name this node");
  assertRefused({ ...several, "node.id": "9" }, VOTERS, "node 9 is not among them");
  assertRefused({ ...several, [VOTERS]: "1@a:1,2@b:2" }, "node.id", "it must be given");
  assertRefused({ [VOTERS]: several[VOTERS], "node.id": "7" }, NAMES, "such as CONTROLLER");
});

Deno.test("a node may only serve clients, or only be a controller", () => {
  const names = { [NAMES]: "CONTROLLER", "node.id": "4" };
  const broker = { ...names, "process.roles": "broker" };
  const brokerOnly = { ...among, isController: false };
  assertEquals(membership({ ...broker, [VOTERS]: "1@a:9093" }), brokerOnly);
  assertEquals(membership({ ...broker, [SERVERS]: "a:9093" }), brokerOnly);
  assertRefused(broker, SERVERS, "must be told where controllers are");
  assertRefused({ ...broker, [VOTERS]: "4@a:9093" }, VOTERS, "take it out");
  const controller = { ...names, "process.roles": "controller" };
  assertEquals(membership(controller), { ...alone, isBroker: false, hasOthers: true });
});
