/**
 * Valid and invalid requests that alter and describe ACLs and SCRAM credentials, with every kind of
 * filter.
 */
import { CreateAcls } from "../../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../../protocol/messages/31_delete_acls.ts";
import { DescribeAcls } from "../../../../protocol/messages/29_describe_acls.ts";
import {
  DescribeUserScramCredentials,
} from "../../../../protocol/messages/50_describe_user_scram_credentials.ts";
import {
  AlterUserScramCredentials,
} from "../../../../protocol/messages/51_alter_user_scram_credentials.ts";
import { CLUSTER_NAME } from "../../../../security/acl.ts";
import { until } from "../dynamic_configs.ts";
import type { Target } from "../target.ts";
import { AclRounds } from "./acl_rounds.ts";
import { asUser } from "./setup.ts";

const TOPIC = 2;
const CLUSTER = 4;
const LITERAL = 3;
const PREFIXED = 4;
const READ = 3;
const DENY = 2;
const ALLOW = 3;

const GOOD = {
  resourceType: TOPIC,
  resourceName: "a",
  resourcePatternType: LITERAL,
  principal: "User:dave",
  host: "*",
  operation: READ,
  permissionType: ALLOW,
};

type Creation = typeof GOOD;

/** Yields invalid or unusual ACL fields. */
function* unusualCreations(): Generator<[title: string, Partial<Creation>]> {
  for (
    const principal of ["", "dave", "User", "User:", ":dave", "Group:dave", "User:a:b", "user:a"]
  ) {
    yield [`principal "${principal}"`, { principal }];
  }
  for (const resourceName of ["", " ", "a b", "ü", "x".repeat(300), CLUSTER_NAME]) {
    yield [`name "${resourceName}"`, { resourceName }];
  }
  for (const resourceName of ["a", "*", CLUSTER_NAME]) {
    for (const resourcePatternType of [LITERAL, PREFIXED]) {
      const resource = { resourceType: CLUSTER, resourceName, resourcePatternType };
      yield [`cluster "${resourceName}", ${resourcePatternType}`, { ...resource, operation: 8 }];
    }
  }
  yield ["prefix *", { resourceName: "*", resourcePatternType: PREFIXED }];
  for (const host of ["", "127.0.0.1", "nowhere.test", "10.0.0.0/8"]) {
    yield [`host "${host}"`, { host }];
  }
  for (const resourceType of [0, 1, 3, 5, 6, 7, 8, -1]) {
    yield [`type ${resourceType}`, { resourceType }];
  }
  for (const resourcePatternType of [0, 1, 2, 5]) {
    yield [`pattern ${resourcePatternType}`, { resourcePatternType }];
  }
  for (let operation = -1; operation <= 17; operation++) {
    yield [`operation ${operation}`, { operation }];
  }
  for (const permissionType of [0, 1, 4]) {
    yield [`permission ${permissionType}`, { permissionType }];
  }
}

const ANY = {
  resourceTypeFilter: 1,
  resourceNameFilter: null as string | null,
  patternTypeFilter: 1,
  principalFilter: null as string | null,
  hostFilter: null as string | null,
  operation: 1,
  permissionType: 1,
};

function* filters(): Generator<[title: string, Partial<typeof ANY>]> {
  yield ["any", {}];
  for (const resourceNameFilter of ["a", "ab", "*", "", "none"]) {
    for (const patternTypeFilter of [0, 1, 2, LITERAL, PREFIXED, 5]) {
      const named = { resourceTypeFilter: TOPIC, resourceNameFilter, patternTypeFilter };
      yield [`name "${resourceNameFilter}", pattern ${patternTypeFilter}`, named];
    }
  }
  for (const principalFilter of ["User:dave", "User:*", "dave", "", "User:none"]) {
    yield [`principal "${principalFilter}"`, { principalFilter }];
  }
  for (const hostFilter of ["*", "127.0.0.1", ""]) yield [`host "${hostFilter}"`, { hostFilter }];
  for (const operation of [0, 2, READ, 8, 16]) yield [`operation ${operation}`, { operation }];
  for (const permissionType of [0, DENY, ALLOW, 4]) {
    yield [`permission ${permissionType}`, { permissionType }];
  }
  for (const resourceTypeFilter of [0, TOPIC, CLUSTER, 8]) {
    yield [`type ${resourceTypeFilter}`, { resourceTypeFilter }];
  }
}

async function testAcls(admin: Target): Promise<void> {
  const rounds = new AclRounds(admin, "dave");
  await rounds.replace([]);
  await admin.sendAllVersions("nothing", CreateAcls, { creations: [] });
  for (const [title, overrides] of unusualCreations()) {
    await admin.send(title, CreateAcls, 3, { creations: [{ ...GOOD, ...overrides }] });
  }
  await admin.sendAllVersions("one valid and one with an unknown operation", CreateAcls, {
    creations: [{ ...GOOD, resourceName: "b" }, { ...GOOD, operation: 17 }],
  });
  await admin.sendAllVersions("a duplicate and an invalid ACL", CreateAcls, {
    creations: [GOOD, GOOD, { ...GOOD, principal: "x" }],
  });
  await rounds.replace([
    { name: "a" },
    { name: "a", pattern: "PREFIXED", operation: "ALL", user: "*" },
    { name: "ab", permission: "DENY", host: "127.0.0.1" },
    { name: "*", operation: "DESCRIBE" },
    { type: "CLUSTER", name: CLUSTER_NAME, operation: "ALTER" },
  ]);
  for (const [title, filter] of filters()) {
    await admin.sendAllVersions(title, DescribeAcls, { ...ANY, ...filter });
  }
  const all = [...filters()].filter(([title]) => title !== "any");
  for (const [title, filter] of all) {
    await admin.send(title, DeleteAcls, 3, { filters: [{ ...ANY, ...filter }] });
  }
  await admin.sendAllVersions("nothing", DeleteAcls, { filters: [] });
  await admin.sendAllVersions("one valid and one with an unknown operation", DeleteAcls, {
    filters: [{ ...ANY, resourceNameFilter: "none" }, { ...ANY, operation: 17 }],
  });
  await rounds.replace([]);
}

const bytes = (length: number) => new Uint8Array(length).fill(7);

const USER = {
  name: "new",
  mechanism: 1,
  iterations: 4096,
  salt: bytes(8),
  saltedPassword: bytes(32),
};

function* unusualUsers(): Generator<[title: string, Partial<typeof USER>]> {
  for (const iterations of [-1, 0, 4095, 4096, 16384, 16385]) {
    yield [`${iterations} iterations`, { iterations }];
  }
  for (const mechanism of [-1, 0, 2, 3]) yield [`mechanism ${mechanism}`, { mechanism }];
  for (const name of ["", " ", "a,b", "a=b", "zoë", "x".repeat(300)]) {
    yield [`name "${name}"`, { name }];
  }
  for (const length of [0, 1, 64]) {
    yield [`salt of ${length}`, { salt: bytes(length) }];
    yield [`password of ${length}`, { saltedPassword: bytes(length) }];
  }
}

async function testUsers(admin: Target): Promise<void> {
  const alter = (title: string, body: { upsertions?: object[]; deletions?: object[] }) =>
    admin.send(title, AlterUserScramCredentials, 0, body);
  await alter("nothing", {});
  for (const [title, overrides] of unusualUsers()) {
    await alter(title, { upsertions: [{ ...USER, ...overrides }] });
  }
  await alter("one twice", { upsertions: [USER, USER] });
  await alter("both mechanisms", { upsertions: [USER, { ...USER, mechanism: 2 }] });
  const deletion = { name: "new", mechanism: 1 };
  await alter("created and deleted", { upsertions: [USER], deletions: [deletion] });
  await alter("deleted twice", { deletions: [deletion, deletion] });
  await alter("unknown user deleted", { deletions: [{ name: "nobody", mechanism: 1 }] });
  await alter("deleted, unknown mechanism", { deletions: [{ name: "new", mechanism: 7 }] });
  await alter("deleted, no name", { deletions: [{ name: "", mechanism: 1 }] });
  await until(async () => {
    const { results } = await admin.get(DescribeUserScramCredentials, 0, {
      users: [{ name: "new" }],
    });
    return results[0]?.credentialInfos.length === 2;
  });
  for (const users of [null, [], ["new"], ["nobody"], ["new", "new"], ["new", "nobody"], [""]]) {
    const named = users?.map((name) => ({ name })) ?? null;
    await admin.send(`${users}`, DescribeUserScramCredentials, 0, { users: named });
  }
  const names = (await admin.get(DescribeUserScramCredentials, 0, { users: null })).results;
  await alter("all deleted", {
    deletions: names.flatMap(({ user: name, credentialInfos }) =>
      ["alice", "bob"].includes(name)
        ? []
        : credentialInfos.map(({ mechanism }) => ({ name, mechanism }))
    ).sort((a, b) => a.mechanism - b.mechanism || (a.name < b.name ? -1 : 1)),
  });
}

export async function testUsersAndAcls(target: Target): Promise<void> {
  await asUser(target, "admin", async (admin) => {
    await testAcls(admin);
    await testUsers(admin);
  });
}
