import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { type Configs, nodeConfigs, voterCountFor } from "./node_configs.ts";

const SHAPE = {
  count: 3,
  voters: 3,
  clusterId: "AAAAAAAAAAAAAAAAAAAABg",
  host: "here",
  credential: { username: "node", password: "secret" },
};

const valuesOf = (common: Configs, key: string, shape = SHAPE) =>
  nodeConfigs(common, shape).map(({ configs }) => configs[key]);

Deno.test("nodeConfigs() gives each node a distinct ID, ports and directory, and lists all voters", () => {
  const nodes = nodeConfigs({}, SHAPE);
  assertEquals(nodes.map(({ id, configs }) => [id, configs["node.id"]]), [
    [1, "1"],
    [2, "2"],
    [3, "3"],
  ]);
  assertEquals(valuesOf({}, "listeners"), [
    "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9192",
    "PLAINTEXT://127.0.0.1:9093,CONTROLLER://127.0.0.1:9193",
    "PLAINTEXT://127.0.0.1:9094,CONTROLLER://127.0.0.1:9194",
  ]);
  assertEquals(valuesOf({}, "log.dirs"), ["./data/node-1", "./data/node-2", "./data/node-3"]);
  const voters = "1@127.0.0.1:9192,2@127.0.0.1:9193,3@127.0.0.1:9194";
  assertEquals(valuesOf({}, "controller.quorum.voters"), [voters, voters, voters]);
  for (const { configs } of nodes) checkBrokerConfigs(Object.entries(configs));
});

Deno.test("nodeConfigs() keeps common settings, and adjusts directories and addresses per node", () => {
  const common = {
    "log.dirs": "/a,/b",
    "metadata.log.dir": "/b",
    "cordoned.log.dirs": "*",
    "listeners": "IN://0.0.0.0:9092,OUT://:19092",
    "advertised.listeners": "IN://in.example:9092, OUT://out.example:443",
    "listener.security.protocol.map": "IN:PLAINTEXT,OUT:PLAINTEXT",
    "num.partitions": "7",
    "takhin.http.address": "127.0.0.1:8080",
    "takhin.grpc.address": "https://127.0.0.1:8084",
    "takhin.health.address": "",
    "takhin.audit.log": "/var/log/audit.log",
  };
  const second = nodeConfigs(common, SHAPE)[1].configs;
  assertEquals(second["log.dirs"], "/a/node-2,/b/node-2");
  assertEquals(second["metadata.log.dir"], "/b/node-2");
  assertEquals(second["cordoned.log.dirs"], "*");
  assertEquals(second["num.partitions"], "7");
  assertEquals(second["takhin.http.address"], "127.0.0.1:8090");
  assertEquals(second["takhin.grpc.address"], "https://127.0.0.1:8094");
  assertEquals(second["takhin.health.address"], "");
  assertEquals(second["takhin.audit.log"], "/var/log/node-2/audit.log");
  assertEquals(
    second["listeners"],
    "IN://0.0.0.0:9093,OUT://:19093,CONTROLLER://127.0.0.1:9193",
  );
  assertEquals(second["advertised.listeners"], "IN://in.example:9093,OUT://out.example:444");
});

Deno.test("nodeConfigs() replicates topics by default, unless the defaults are overridden", () => {
  const [{ configs }] = nodeConfigs({ "min.insync.replicas": "1" }, SHAPE);
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
  assertEquals(config.number("default.replication.factor"), 3);
  assertEquals(config.number("offsets.topic.replication.factor"), 3);
  assertEquals(config.number("transaction.state.log.min.isr"), 2);
  assertEquals(config.number("min.insync.replicas"), 1);
  assertEquals(valuesOf({}, "default.replication.factor", { ...SHAPE, count: 2 }), ["2", "2"]);
  assertEquals(valuesOf({}, "min.insync.replicas", { ...SHAPE, count: 2 }), ["1", "1"]);
});

Deno.test("nodeConfigs() chooses controller ports that no listener uses", () => {
  const common = {
    "listeners": "A://:9092,B://:9192",
    "listener.security.protocol.map": "A:PLAINTEXT,B:PLAINTEXT",
  };
  const [first] = valuesOf(common, "listeners");
  assertEquals(first, "A://:9092,B://:9192,CONTROLLER://127.0.0.1:9292");
});

Deno.test("nodeConfigs() makes non-voters broker-only, and lists the voters for them", () => {
  assertEquals([1, 2, 3, 4, 5, 9].map(voterCountFor), [1, 1, 3, 3, 5, 5]);
  const last = nodeConfigs({}, { ...SHAPE, count: 4 })[3].configs;
  assertEquals(last["process.roles"], "broker");
  assertEquals(last["listeners"], "PLAINTEXT://127.0.0.1:9095");
  assertEquals(last["controller.quorum.voters"].split(",").length, 3);
});

Deno.test("nodeConfigs() rejects per-node keys and invalid ports, with the reason", () => {
  const cases: [common: Configs, message: string][] = [
    [{ "node.id": "1" }, "node.id: node.id cannot be shared by several nodes; remove it"],
    [
      { "node.id": "1", "process.roles": "broker" },
      "node.id: node.id, process.roles cannot be shared by several nodes; remove them",
    ],
    [
      { "listeners": "A://:9092,B://:9093" },
      "listeners: the port ranges starting at 9092 and 9093 overlap; keep them at least 3 apart",
    ],
    [
      { "listeners": "PLAINTEXT://:65534" },
      "listeners: port 65534 is too high for 3 nodes",
    ],
  ];
  for (const [common, message] of cases) {
    assertThrows(() => nodeConfigs(common, SHAPE), ConfigError, message);
  }
});

Deno.test("nodeConfigs() gives all nodes the same object store if tiered storage is enabled", () => {
  const key = "takhin.remote.url";
  const common = { "log.dirs": "/a/data", "remote.log.storage.system.enable": "true" };
  assertEquals(valuesOf(common, key), Array(3).fill("file:///a/remote"));
  assertEquals(valuesOf({ ...common, [key]: "s3://bucket" }, key), Array(3).fill("s3://bucket"));
  assertEquals(valuesOf({}, key), Array(3).fill(undefined));
});

Deno.test("nodeConfigs() disables the redirect at shutdown, unless it is configured", () => {
  const key = "takhin.shutdown.redirect.ms";
  assertEquals(valuesOf({}, key), ["0", "0", "0"]);
  assertEquals(valuesOf({ [key]: "5" }, key), ["5", "5", "5"]);
});
