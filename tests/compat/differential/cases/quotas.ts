/** DescribeClientQuotas (48), AlterClientQuotas (49) and DescribeUserScramCredentials (50). */
import { DescribeClientQuotas } from "../../../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../../../protocol/messages/49_alter_client_quotas.ts";
import {
  DescribeUserScramCredentials,
} from "../../../../protocol/messages/50_describe_user_scram_credentials.ts";
import type { Target } from "../target.ts";

/** The types and names of a quota entity. A null name is the default entity. */
type QuotaEntity = readonly (readonly [type: string, name: string | null])[];
/** Quota values by key. Null removes a quota. */
type Values = Readonly<Record<string, number | null>>;
type Change = readonly [QuotaEntity, Values];
type Filter = readonly (readonly [type: string, matchType: number, match: string | null])[];

const EXACT = 0;
const DEFAULT = 1;
const SPECIFIED = 2;

/** Limit and interval for polling until the broker has applied a change. */
const ATTEMPTS_MAX = 200;
const POLL_INTERVAL_MS = 10;

/** No client in the other suites uses these names. */
const ENTITIES: readonly QuotaEntity[] = [
  [["user", "alice"]],
  [["user", null]],
  [["client-id", "billing"]],
  [["client-id", null]],
  [["user", "alice"], ["client-id", "billing"]],
  [["user", "alice"], ["client-id", null]],
  [["client-id", "billing"], ["user", null]],
  [["user", null], ["client-id", null]],
  [["user", "with space/and:more"], ["client-id", "<default>"]],
  [["user", "ünï"]],
];
const ADDRESSES: readonly QuotaEntity[] = [
  [["ip", "10.1.2.3"]],
  [["ip", null]],
  [["ip", "2001:db8::1"]],
];

/** Far above the test's traffic, because default quotas apply to every client. */
const HIGH_RATE = 1_000_000_000;

const entityOf = (parts: QuotaEntity) =>
  parts.map(([entityType, entityName]) => ({ entityType, entityName }));

const bodyOf = (changes: readonly Change[], validateOnly = false) => ({
  entries: changes.map(([parts, values]) => ({
    entity: entityOf(parts),
    ops: Object.entries(values).map(([key, value]) => ({
      key,
      value: value ?? 0,
      remove: value === null,
    })),
  })),
  validateOnly,
});

const filterOf = (filter: Filter, strict: boolean) => ({
  components: filter.map(([entityType, matchType, match]) => ({ entityType, matchType, match })),
  strict,
});

/** Waits until the broker reports exactly `entities` quota entities. */
async function untilEntityCount(target: Target, entities: number): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { entries } = await target.get(DescribeClientQuotas, 1, filterOf([], false));
    if (entries?.length === entities) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  throw new Error(`${target.name}: timed out waiting for ${entities} quota entities`);
}

async function describeAll(target: Target, when: string): Promise<void> {
  await target.sendAllVersions(`all entities, ${when}`, DescribeClientQuotas, filterOf([], false));
}

const FILTERS: Readonly<Record<string, Filter>> = {
  nothing: [],
  alice: [["user", EXACT, "alice"]],
  "unknown user": [["user", EXACT, "stranger"]],
  "default user": [["user", DEFAULT, null]],
  users: [["user", SPECIFIED, null]],
  clients: [["client-id", SPECIFIED, null]],
  "default client": [["client-id", DEFAULT, null]],
  "alice and billing": [["user", EXACT, "alice"], ["client-id", EXACT, "billing"]],
  "alice and any client": [["user", EXACT, "alice"], ["client-id", SPECIFIED, null]],
  "any user and default client": [["user", SPECIFIED, null], ["client-id", DEFAULT, null]],
  "both defaults": [["client-id", DEFAULT, null], ["user", DEFAULT, null]],
  addresses: [["ip", SPECIFIED, null]],
  address: [["ip", EXACT, "10.1.2.3"]],
  "default address": [["ip", DEFAULT, null]],
  "empty name": [["user", EXACT, ""]],
  // Invalid filters.
  "empty type": [["", EXACT, "a"]],
  "type twice": [["user", EXACT, "a"], ["user", SPECIFIED, null]],
  "unknown type": [["team", EXACT, "a"]],
  "unknown type twice": [["team", EXACT, "a"], ["team", EXACT, "a"]],
  "unknown type after an invalid match": [["user", EXACT, null], ["team", EXACT, "a"]],
  "exact without a name": [["user", EXACT, null]],
  "default with a name": [["user", DEFAULT, "a"]],
  "any with a name": [["user", SPECIFIED, "a"]],
  "unknown match": [["user", 3, null]],
  "negative match": [["user", -1, "a"]],
  "address and user": [["ip", EXACT, "10.1.2.3"], ["user", EXACT, "a"]],
  "client and address": [["client-id", SPECIFIED, null], ["ip", DEFAULT, null]],
};

const INVALID_CHANGES: Readonly<Record<string, readonly Change[]>> = {
  "empty entity": [[[], { producer_byte_rate: 1 }]],
  "empty user": [[[["user", ""]], { producer_byte_rate: 1 }]],
  "empty client id": [[[["client-id", ""]], { producer_byte_rate: 1 }]],
  "empty address": [[[["ip", ""]], { connection_creation_rate: 1 }]],
  "unknown type": [[[["team", "a"]], { producer_byte_rate: 1 }]],
  "address and user": [[[["ip", "10.1.2.3"], ["user", "a"]], { producer_byte_rate: 1 }]],
  "address and client": [[[["ip", null], ["client-id", null]], { connection_creation_rate: 1 }]],
  "invalid address": [[[["ip", "no address at all"]], { connection_creation_rate: 1 }]],
  "a user's key for an address": [[[["ip", "10.1.2.3"]], { producer_byte_rate: 1 }]],
  "an address's key for a user": [[[["user", "a"]], { connection_creation_rate: 1 }]],
  "unknown key": [[[["user", "a"]], { no_such_rate: 1 }]],
  "unknown key removed": [[[["user", "a"]], { no_such_rate: null }]],
  "unset key removed": [[[["user", "a"]], { producer_byte_rate: null }]],
  zero: [[[["user", "a"]], { producer_byte_rate: 0 }]],
  "less than zero": [[[["user", "a"]], { request_percentage: -0.5 }]],
  fraction: [[[["user", "a"]], { consumer_byte_rate: 1.5 }]],
  "fraction of connections": [[[["ip", "10.1.2.3"]], { connection_creation_rate: 1.5 }]],
  "too large a rate": [[[["user", "a"]], { consumer_byte_rate: 1e19 }]],
  "too many connections": [[[["ip", "10.1.2.3"]], { connection_creation_rate: 2147483648 }]],
  "one of two keys invalid": [[[["user", "a"]], {
    producer_byte_rate: HIGH_RATE,
    request_percentage: 0,
  }]],
  "one of two entities invalid": [
    [[["user", "b"]], { producer_byte_rate: 0 }],
    [[["user", ""]], { producer_byte_rate: HIGH_RATE }],
  ],
  "type twice in an entity": [[[["user", ""], ["user", "a"]], { producer_byte_rate: 0 }]],
  "no keys": [[[["user", "a"]], {}]],
};

async function testInvalidChanges(target: Target): Promise<void> {
  for (const [label, changes] of Object.entries(INVALID_CHANGES)) {
    for (const validateOnly of [true, false]) {
      const full = validateOnly ? `${label}, validate only` : label;
      await target.sendAllVersions(full, AlterClientQuotas, bodyOf(changes, validateOnly));
    }
  }
  const twice = bodyOf([[[["user", "a"]], { producer_byte_rate: HIGH_RATE }]], true);
  const [entry] = twice.entries;
  await target.sendAllVersions("key twice", AlterClientQuotas, {
    ...twice,
    entries: [{ ...entry, ops: [...entry.ops, ...entry.ops] }],
  });
  await target.sendAllVersions("entity twice", AlterClientQuotas, {
    ...twice,
    entries: [entry, { ...entry, ops: [] }],
  });
  await target.sendAllVersions("nothing", AlterClientQuotas, bodyOf([]));
}

const USERS: Readonly<Record<string, readonly string[] | null>> = {
  "all users": null,
  "no users": [],
  alice: ["alice"],
  "an empty name": [""],
  "alice twice": ["alice", "alice", "bob"],
};

export async function testQuotas(target: Target): Promise<void> {
  await describeAll(target, "initially");
  await testInvalidChanges(target);
  const changes: Change[] = [
    ...ENTITIES.map((parts, i): Change => [parts, {
      producer_byte_rate: HIGH_RATE + i,
      consumer_byte_rate: 2 ** 53 + 2 * i,
      ...(i % 2 === 0 ? { request_percentage: 1e6 + 0.125, controller_mutation_rate: 1e6 } : {}),
    }]),
    ...ADDRESSES.map((parts, i): Change => [parts, { connection_creation_rate: 1_000_000 + i }]),
  ];
  await target.sendAllVersions("many, validate only", AlterClientQuotas, bodyOf(changes, true));
  await target.send("many", AlterClientQuotas, 1, bodyOf(changes));
  await untilEntityCount(target, changes.length);
  await describeAll(target, "after adding many");
  for (const [label, filter] of Object.entries(FILTERS)) {
    for (const strict of [false, true]) {
      const full = `by ${label}${strict ? ", strict" : ""}`;
      await target.sendAllVersions(full, DescribeClientQuotas, filterOf(filter, strict));
    }
  }
  await target.send(
    "one changed, one removed",
    AlterClientQuotas,
    1,
    bodyOf([
      [ENTITIES[0], { producer_byte_rate: 2 * HIGH_RATE, consumer_byte_rate: null }],
      [ENTITIES[1], {
        producer_byte_rate: null,
        consumer_byte_rate: null,
      }],
    ]),
  );
  await untilEntityCount(target, changes.length - 1);
  await describeAll(target, "after changes");
  const removals = changes.map(([parts, values]): Change => [
    parts,
    Object.fromEntries(Object.keys(values).map((key) => [key, null])),
  ]);
  await target.send("all removed", AlterClientQuotas, 1, bodyOf(removals));
  await untilEntityCount(target, 0);
  await describeAll(target, "after removing all");
  for (const [label, users] of Object.entries(USERS)) {
    await target.sendAllVersions(label, DescribeUserScramCredentials, {
      users: users?.map((name) => ({ name })) ?? null,
    });
  }
}
