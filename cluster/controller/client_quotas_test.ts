import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { AlterClientQuotasRequest } from "../../protocol/messages/49_alter_client_quotas.ts";
import { DescribeClientQuotasRequest } from "../../protocol/messages/48_describe_client_quotas.ts";
import { describeClientQuotas } from "../image/describe_client_quotas.ts";
import { requestOf, TestController } from "../testing/test_controller.ts";
import { alterClientQuotas } from "./client_quotas.ts";

type Parts = [type: string, name: string | null][];
type Values = Record<string, number | null>;

const ALICE: Parts = [["user", "alice"]];

const entityOf = (parts: Parts) =>
  parts.map(([entityType, entityName]) => ({ entityType, entityName }));

const entryOf = (parts: Parts, values: Values) => ({
  entity: entityOf(parts),
  ops: Object.entries(values).map(([key, value]) => ({
    key,
    value: value ?? 0,
    remove: value === null,
  })),
});

function alterAll(
  cluster: TestController,
  entries: ReturnType<typeof entryOf>[],
  validateOnly = false,
): [ErrorName, string | null][] {
  const request = requestOf(AlterClientQuotasRequest, { entries, validateOnly });
  const response = cluster.submit((context) => alterClientQuotas(request, context));
  return response.entries!.map(({ errorCode, errorMessage }) => [
    errorName(errorCode!),
    errorMessage!,
  ]);
}

function alter(cluster: TestController, parts: Parts, values: Values): [ErrorName, string | null] {
  return alterAll(cluster, [entryOf(parts, values)])[0];
}

type Filter = [type: string, matchType: number, match: string | null][];

/** Returns the entities that match a filter, as sorted strings. */
function describe(cluster: TestController, filter: Filter, strict = false): string[] {
  const request = requestOf(DescribeClientQuotasRequest, {
    components: filter.map(([entityType, matchType, match]) => ({ entityType, matchType, match })),
    strict,
  });
  return describeClientQuotas(request, cluster.image).entries!.map(({ entity, values }) => {
    const parts = entity!.map(({ entityType, entityName }) => `${entityType}=${entityName}`);
    const quotas = values!.map(({ key, value }) => `${key}:${value}`);
    return `${parts.join(",")} ${quotas.join(" ")}`;
  }).sort();
}

Deno.test("client quotas: sets and removes values, and writes no record for a no-op", () => {
  const cluster = new TestController();
  const before = cluster.records.length;
  assertEquals(alter(cluster, ALICE, { producer_byte_rate: 1024, request_percentage: 12.5 }), [
    "NONE",
    null,
  ]);
  assertEquals(describe(cluster, []), [
    "user=alice request_percentage:12.5 producer_byte_rate:1024",
  ]);
  assertEquals(cluster.records.length, before + 2);
  alter(cluster, ALICE, { producer_byte_rate: 1024, consumer_byte_rate: null });
  assertEquals(cluster.records.length, before + 2, "nothing has changed");
  alter(cluster, ALICE, { producer_byte_rate: null, request_percentage: 7 });
  assertEquals(describe(cluster, []), ["user=alice request_percentage:7"]);
  alter(cluster, ALICE, { request_percentage: null });
  assertEquals(describe(cluster, []), []);
});

Deno.test("client quotas: validateOnly writes no records", () => {
  const cluster = new TestController();
  const before = cluster.records.length;
  const entries = [entryOf(ALICE, { producer_byte_rate: 1 }), entryOf([], {})];
  const errors = alterAll(cluster, entries, true).map(([error]) => error);
  assertEquals(errors, ["NONE", "INVALID_REQUEST"]);
  assertEquals(cluster.records.length, before);
});

Deno.test("client quotas: rejects an invalid entity", () => {
  const cluster = new TestController();
  const cases: [Parts, RegExp][] = [
    [[], /empty client quota entity/],
    [[["user", ""]], /Empty user/],
    [[["client-id", ""]], /Empty client-id/],
    [[["team", "a"]], /Unhandled .* team/],
    [[["ip", "10.0.0.1"], ["user", "a"]], /IP entity should not be combined/],
    [[["ip", "10.0.0.1"], ["client-id", null]], /IP entity should not be combined/],
    [[["ip", "not.an.address"]], /not a valid IP/],
  ];
  for (const [parts, pattern] of cases) {
    const [error, text] = alter(cluster, parts, { producer_byte_rate: 1 });
    assertEquals(error, "INVALID_REQUEST");
    assertMatch(text!, pattern);
  }
});

Deno.test("client quotas: validates keys and values for the entity type", () => {
  const cluster = new TestController();
  const ip: Parts = [["ip", null]];
  const cases: [Parts, string, number, RegExp | null][] = [
    [ALICE, "connection_creation_rate", 1, /Invalid configuration key/],
    [ip, "producer_byte_rate", 1, /Invalid configuration key/],
    [ALICE, "constructor", 1, /Invalid configuration key/],
    [ALICE, "producer_byte_rate", 0, /greater than 0/],
    [ALICE, "request_percentage", -1, /greater than 0/],
    [ALICE, "consumer_byte_rate", 1.5, /fractional/],
    [ALICE, "consumer_byte_rate", 1e19, /too large/],
    [ip, "connection_creation_rate", 2147483648, /too large/],
    [ip, "connection_creation_rate", 0.5, /fractional/],
    [ip, "connection_creation_rate", 2147483647, null],
    [ALICE, "consumer_byte_rate", 2 ** 63, null],
    [ALICE, "controller_mutation_rate", 0.25, null],
    [ALICE, "request_percentage", Infinity, /finite/],
    [ALICE, "producer_byte_rate", NaN, /finite/],
  ];
  for (const [parts, key, value, pattern] of cases) {
    const [error, text] = alter(cluster, parts, { [key]: value });
    assertEquals(error, pattern === null ? "NONE" : "INVALID_REQUEST", `${key}=${value}`);
    if (pattern !== null) assertMatch(text!, pattern);
  }
});

Deno.test("client quotas: an invalid key fails only its own entity", () => {
  const cluster = new TestController();
  const errors = alterAll(cluster, [
    entryOf(ALICE, { producer_byte_rate: 5, consumer_byte_rate: -5 }),
    entryOf([["user", "bob"]], { producer_byte_rate: 6 }),
  ]).map(([error]) => error);
  assertEquals(errors, ["INVALID_REQUEST", "NONE"]);
  assertEquals(describe(cluster, []), ["user=bob producer_byte_rate:6"]);
});

Deno.test("client quotas: a duplicate entity is applied once but reported as failed", () => {
  const cluster = new TestController();
  const both: Parts = [["user", "a"], ["client-id", "b"]];
  const results = alterAll(cluster, [
    entryOf(both, { producer_byte_rate: 5 }),
    entryOf(both.toReversed(), { producer_byte_rate: 6 }),
  ]);
  assertEquals(results.map(([error]) => error), ["INVALID_REQUEST"]);
  assertEquals(describe(cluster, []), ["client-id=b,user=a producer_byte_rate:5"]);
});

Deno.test("client quotas: a duplicate key fails the entity", () => {
  const cluster = new TestController();
  const entry = entryOf(ALICE, { producer_byte_rate: 5 });
  const [[error]] = alterAll(cluster, [{ ...entry, ops: [...entry.ops, ...entry.ops] }]);
  assertEquals([error, describe(cluster, [])], ["INVALID_REQUEST", []]);
});

Deno.test("client quotas: rejects a request that exceeds the record limit", () => {
  const cluster = new TestController();
  const entries = Array.from(
    { length: 10_001 },
    (_, i) => entryOf([["user", `u${i}`]], { producer_byte_rate: 1 }),
  );
  const error = assertThrows(() => alterAll(cluster, entries), KafkaError);
  assertEquals(errorName(error.code), "POLICY_VIOLATION");
});

const EXACT = 0;
const DEFAULT = 1;
const SPECIFIED = 2;

function clusterWithQuotas(): TestController {
  const cluster = new TestController();
  const entities: Parts[] = [
    [["user", "a"]],
    [["user", null]],
    [["client-id", "c"]],
    [["user", "a"], ["client-id", "c"]],
    [["user", "a"], ["client-id", null]],
    [["user", null], ["client-id", "c"]],
  ];
  for (const parts of entities) alter(cluster, parts, { request_percentage: 1 });
  alter(cluster, [["ip", "10.0.0.1"]], { connection_creation_rate: 9 });
  return cluster;
}

Deno.test("client quotas: a filter matches entities that have all of its components", () => {
  const cluster = clusterWithQuotas();
  const names = (filter: Filter, strict: boolean) =>
    describe(cluster, filter, strict).map((line) => line.split(" ")[0]);
  assertEquals(names([], false).length, 7);
  assertEquals(names([], true), []);
  assertEquals(names([["user", EXACT, "a"]], false), [
    "client-id=c,user=a",
    "client-id=null,user=a",
    "user=a",
  ]);
  assertEquals(names([["user", EXACT, "a"]], true), ["user=a"]);
  assertEquals(names([["user", DEFAULT, null]], false), ["client-id=c,user=null", "user=null"]);
  assertEquals(names([["user", SPECIFIED, null]], true), ["user=a", "user=null"]);
  assertEquals(names([["client-id", EXACT, "c"], ["user", SPECIFIED, null]], true), [
    "client-id=c,user=a",
    "client-id=c,user=null",
  ]);
  assertEquals(names([["ip", SPECIFIED, null]], false), ["ip=10.0.0.1"]);
  assertEquals(names([["user", EXACT, "nobody"]], false), []);
});

Deno.test("client quotas: rejects an invalid filter", () => {
  const cluster = clusterWithQuotas();
  const cases: [Filter, ErrorName][] = [
    [[["", EXACT, "a"]], "INVALID_REQUEST"],
    [[["user", EXACT, "a"], ["user", DEFAULT, null]], "INVALID_REQUEST"],
    [[["team", EXACT, "a"]], "UNSUPPORTED_VERSION"],
    [[["user", EXACT, null]], "INVALID_REQUEST"],
    [[["user", DEFAULT, "a"]], "INVALID_REQUEST"],
    [[["user", SPECIFIED, "a"]], "INVALID_REQUEST"],
    [[["user", 3, null]], "INVALID_REQUEST"],
    [[["ip", SPECIFIED, null], ["user", SPECIFIED, null]], "INVALID_REQUEST"],
  ];
  for (const [filter, code] of cases) {
    const error = assertThrows(() => describe(cluster, filter), KafkaError);
    assertEquals(errorName(error.code), code, JSON.stringify(filter));
  }
});

Deno.test("client quotas: responses list entity types and values in Kafka's order", () => {
  const parts: Parts = [["client-id", "app"], ["user", "alice"]];
  // Kafka 4.4 returned these orders for every order in the request.
  const orders = [
    ["consumer_byte_rate", "request_percentage", "producer_byte_rate"],
    ["consumer_byte_rate", "controller_mutation_rate", "request_percentage"],
  ];
  for (const keys of orders) {
    const cluster = new TestController();
    const values = Object.fromEntries(keys.toReversed().map((key) => [key, 1]));
    const entries = [entryOf(parts.toReversed(), values)];
    const request = requestOf(AlterClientQuotasRequest, { entries });
    const response = cluster.submit((context) => alterClientQuotas(request, context));
    assertEquals(response.entries![0].entity, entityOf(parts));
    assertEquals(describe(cluster, []), [
      `client-id=app,user=alice ${keys.map((key) => `${key}:1`).join(" ")}`,
    ]);
  }
});
