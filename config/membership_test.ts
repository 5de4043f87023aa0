import { assertEquals, assertStringIncludes, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { type Membership, membershipOf } from "./membership.ts";
import { ConfigError } from "./parse.ts";

const VOTERS = "controller.quorum.voters";
const SERVERS = "controller.quorum.bootstrap.servers";
const NAMES = "controller.listener.names";

function membership(properties: Record<string, string>): Membership {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(properties)));
  return membershipOf(
    config,
    config.staticConfigs.has("node.id") ? config.number("node.id") : null,
  );
}

function assertInvalid(properties: Record<string, string>, key: string, remedy: string): void {
  const error = assertThrows(() => membership(properties), ConfigError);
  assertEquals([error.key, error.message.startsWith(`${key}: `)], [key, true]);
  assertStringIncludes(error.message, remedy);
}

const standalone: Membership = {
  isBroker: true,
  isController: true,
  isMultiNode: false,
  hasOtherControllers: false,
};
const clustered = { ...standalone, isMultiNode: true, hasOtherControllers: true };

Deno.test("membershipOf: a node that lists no other node is standalone", () => {
  const localListeners = {
    "listeners": "PLAINTEXT://:9092,CONTROLLER://a:9093",
    [NAMES]: "CONTROLLER",
  };
  const configs: Record<string, string>[] = [
    {},
    { [VOTERS]: "1@localhost:9093" },
    { "node.id": "7", [VOTERS]: "7@localhost:9093" },
    { ...localListeners, [SERVERS]: "a:9093" },
  ];
  for (const properties of configs) assertEquals(membership(properties), standalone);
});

Deno.test("membershipOf: a controller in a cluster needs node.id, a voter entry and a controller listener", () => {
  const several = { [VOTERS]: "7@a:9093,8@b:9093", [NAMES]: "CONTROLLER" };
  assertEquals(membership({ ...several, "node.id": "8" }), clustered);
  assertEquals(membership({ [SERVERS]: "a:1", [NAMES]: "C", "node.id": "8" }).isMultiNode, true);
  assertInvalid({ [VOTERS]: "8@localhost:9093", "node.id": "7" }, VOTERS, "add this node");
  assertInvalid(
    { ...several, "node.id": "9" },
    VOTERS,
    "controller 9 is not in the list of voters",
  );
  assertInvalid({ ...several, [VOTERS]: "1@a:1,2@b:2" }, "node.id", "must be set");
  assertInvalid({ [VOTERS]: several[VOTERS], "node.id": "7" }, NAMES, "such as CONTROLLER");
});

Deno.test("membershipOf: a node can be broker-only or controller-only", () => {
  const names = { [NAMES]: "CONTROLLER", "node.id": "4" };
  const broker = { ...names, "process.roles": "broker" };
  const brokerOnly = { ...clustered, isController: false };
  assertEquals(membership({ ...broker, [VOTERS]: "1@a:9093" }), brokerOnly);
  assertEquals(membership({ ...broker, [SERVERS]: "a:9093" }), brokerOnly);
  assertInvalid(broker, SERVERS, "needs the addresses of the controllers");
  assertInvalid({ ...broker, [VOTERS]: "4@a:9093" }, VOTERS, "remove it from the list");
  const controller = { ...names, "process.roles": "controller" };
  assertEquals(membership(controller), { ...standalone, isBroker: false, isMultiNode: true });
});
