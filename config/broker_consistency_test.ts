import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "./broker_config.ts";
import { requireConsistent, requireConsistentChange } from "./broker_consistency.ts";
import { ConfigError } from "./parse.ts";

function check(values: Record<string, string>): void {
  requireConsistent(new BrokerConfig(checkBrokerConfigs(Object.entries(values))));
}

function rejectedKey(values: Record<string, string>): string {
  return assertThrows(() => check(values), ConfigError).key;
}

Deno.test("requireConsistent: accepts the defaults", () => {
  check({});
});

Deno.test("requireConsistent: a group's session timeout must be within its bounds", () => {
  for (const kind of ["consumer", "share", "streams"]) {
    const key = `group.${kind}.session.timeout.ms`;
    assertEquals(rejectedKey({ [key]: "1000000" }), key);
    assertEquals(rejectedKey({ [key]: "6000" }), `group.${kind}.min.session.timeout.ms`);
  }
});

Deno.test("requireConsistent: the heartbeat interval must be less than the session timeout", () => {
  const values = {
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.session.timeout.ms": "5000",
  };
  assertEquals(rejectedKey(values), "group.consumer.heartbeat.interval.ms");
});

Deno.test("requireConsistent: retention must be at least 1 ms or unlimited", () => {
  assertEquals(rejectedKey({ "log.retention.ms": "0" }), "log.retention.ms");
  assertEquals(rejectedKey({ "log.retention.minutes": "0" }), "log.retention.minutes");
  assertEquals(rejectedKey({ "log.retention.hours": "0" }), "log.retention.hours");
  check({ "log.retention.ms": "-1" });
  check({ "log.retention.ms": "1", "log.retention.hours": "0" });
});

Deno.test("requireConsistentChange: local retention must not exceed retention if a log config changes", () => {
  const change = (values: Record<string, string>, altered = Object.keys(values)) =>
    requireConsistentChange(new BrokerConfig(checkBrokerConfigs(Object.entries(values))), altered);
  const rejectedChangeKey = (values: Record<string, string>) =>
    assertThrows(() => change(values), ConfigError).key;
  const values = { "log.retention.bytes": "1000", "log.local.retention.bytes": "1001" };
  assertEquals(rejectedChangeKey(values), "log.local.retention.bytes");
  change({ "log.retention.bytes": "1000", "log.local.retention.bytes": "1000" });
  change({ "log.retention.bytes": "-1", "log.local.retention.bytes": "1001" });
  change({ "log.retention.hours": "-1", "log.local.retention.ms": "-1" });
  assertEquals(rejectedChangeKey({ "log.local.retention.ms": "-1" }), "log.local.retention.ms");
  change({ "log.local.retention.ms": "-1" }, ["max.connections"]);
});

Deno.test("requireConsistent: accepts any local retention at startup, like Kafka", () => {
  check({ "log.local.retention.ms": "-1", "log.local.retention.bytes": "-1" });
  check({ "log.retention.bytes": "4", "log.local.retention.bytes": "5" });
});

Deno.test("requireConsistent: the dedupe buffer must exceed 1 MiB times log.cleaner.threads", () => {
  const key = "log.cleaner.dedupe.buffer.size";
  assertEquals(rejectedKey({ [key]: "1048576" }), key);
  check({ [key]: "1048577" });
  assertEquals(rejectedKey({ [key]: "1048577", "log.cleaner.threads": "2" }), key);
});

Deno.test("requireConsistent: cordoned directories must be in log.dirs", () => {
  check({ "log.dirs": "/a,/b", "cordoned.log.dirs": "/b" });
  check({ "log.dirs": "/a,/b", "cordoned.log.dirs": "*" });
  for (const cordoned of ["/c", "/a,/c", "*,/a"]) {
    const values = { "log.dirs": "/a,/b", "cordoned.log.dirs": cordoned };
    assertEquals(rejectedKey(values), "cordoned.log.dirs");
  }
});

Deno.test("requireConsistent: per-IP overrides must be ADDRESS:COUNT, and a per-IP limit of 0 requires overrides", () => {
  const key = "max.connections.per.ip.overrides";
  check({ [key]: "10.0.0.1:5, localhost:7,::1:2," });
  for (const invalid of ["x", "a b:1", "host:many", ":"]) {
    assertEquals(rejectedKey({ [key]: invalid }), key, invalid);
  }
  assertEquals(rejectedKey({ "max.connections.per.ip": "0" }), "max.connections.per.ip");
  check({ "max.connections.per.ip": "0", [key]: "127.0.0.1:3" });
});

Deno.test("requireConsistent: the queue must fit the largest request, and the authentication delay must be below the idle timeout", () => {
  const queued = { "queued.max.request.bytes": "1000", "socket.request.max.bytes": "1001" };
  assertEquals(rejectedKey(queued), "queued.max.request.bytes");
  assertEquals(
    rejectedKey({ "connections.max.idle.ms": "50" }),
    "connection.failed.authentication.delay.ms",
  );
  check({ "connections.max.idle.ms": "-1" });
});

Deno.test("requireConsistent: log.roll.ms must be positive, and its jitter must not be negative", () => {
  assertEquals(rejectedKey({ "log.roll.ms": "0" }), "log.roll.ms");
  assertEquals(rejectedKey({ "log.roll.jitter.ms": "-1" }), "log.roll.jitter.ms");
});

Deno.test("requireConsistent: the locations of the node's AWS role exclude tiered storage", () => {
  const key = "takhin.connect.s3.role.locations";
  const tiered = { "takhin.remote.url": "s3://lake/a/tier" };
  check({ ...tiered, [key]: "s3://lake/a/tier2, s3://lake/b/, s3://lake2" });
  const overlapping = ["lake", "lake/a", "LAKE/a/tier/", "lake/a/tier/x", "lake/b/../a", "lake/*"];
  for (const url of [...overlapping.map((path) => `s3://${path}`), "lake", "file:///lake"]) {
    assertEquals(rejectedKey({ ...tiered, [key]: `s3://other,${url}` }), key);
  }
});
