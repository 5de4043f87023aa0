import { assertEquals, assertMatch } from "../lib/testing/assert.ts";
import { javaAddress } from "../lib/net/ip_address.ts";
import { type Acl, PermissionType } from "./acl.ts";
import { hostMatcher } from "./acl_host.ts";
import { ineffectiveDenyProblem } from "./ineffective_deny.ts";
import { type AclDraft, createAcl } from "./testing/acls.ts";

const deny = (draft: AclDraft, principal = "User:alice"): Acl => {
  return { ...createAcl("", { permission: "DENY", ...draft }), principal };
};

const CLUSTER = { type: "CLUSTER", name: "kafka-cluster" } as const;

Deno.test("ineffectiveDenyProblem() names the part of a DENY that matches nothing, and ignores an ALLOW", () => {
  const principals = ["user:bob", "Group:a", "*:*", "User:", ":bob"];
  const cases: [Acl, RegExp][] = [
    ...principals.map((each): [Acl, RegExp] => [deny({}, each), /write User:NAME/]),
    [deny({}, "User: bob"), /whitespace/],
    [deny({}, "User:bob "), /whitespace/],
    [deny({}, "ApiKey:*"), /no API key has the name/],
    [deny({}, "User:admin"), /remove it from super\.users/],
    [deny({ name: "orders*" }), /no topic can match/],
    [deny({ name: "a,b" }), /no topic can match/],
    [deny({ name: "*", pattern: "PREFIXED" }), /no topic can match/],
    [deny({}, "User:bob*"), /name each user/],
    [deny(CLUSTER), /READ does not apply to the resource type Cluster/],
    [deny({ type: "GROUP", operation: "WRITE" }), /WRITE does not apply/],
  ];
  for (const [acl, expected] of cases) {
    assertMatch(ineffectiveDenyProblem(acl, ["User:admin"]) ?? "", expected);
    const allow = { ...acl, permissionType: PermissionType.ALLOW };
    assertEquals(ineffectiveDenyProblem(allow, ["User:admin"]), null);
  }
});

Deno.test("ineffectiveDenyProblem() accepts the principals of every kind of authentication", () => {
  const names = [
    ...["*", "ANONYMOUS", "Zoë", "Mary Ann", "sso/vera", "auth0|5f7c", "a@example.org"],
    ...["CN=*.example.org,O=Example\\, Inc.", "CN=a\\ ", "kafka/host@EXAMPLE.ORG"],
    ...["system:serviceaccount:default:app", "spiffe://example.org/app"],
  ];
  const acls = [
    ...names.map((name) => deny({}, `User:${name}`)),
    deny({}, "ApiKey:ci"),
    deny({ name: "*" }),
    deny({ name: ".", pattern: "PREFIXED" }),
    deny({ type: "GROUP", name: "a,b *" }),
    deny({ ...CLUSTER, operation: "DELETE" }),
    deny({ ...CLUSTER, operation: "ALL" }),
  ];
  for (const acl of acls) assertEquals(ineffectiveDenyProblem(acl, ["User:admin"]), null);
});

Deno.test("ineffectiveDenyProblem() accepts a host exactly if the authorizer matches it to a client", () => {
  const clients = ["10.0.0.1", "::1", "fe80::1"].map((each) => hostMatcher(javaAddress(each)));
  const hosts = [
    ...["*", "10.0.0.1", "010.0.0.1", "::ffff:10.0.0.1", "10.0.0.0/8", "0.0.0.0/0", "::/0"],
    ...["::1", "[::1]", "0:0:0:0:0:0:0:1", "FE80::1%eth0", "localhost", "kafka.example.org"],
    ...["10.0.0.*", "10.0.0", "10.0.0.1:9092", " 10.0.0.1", "10.0.0.1,::1", "0.0.0.0", "::"],
  ];
  for (const host of hosts) {
    const acl = deny({ host });
    const matches = clients.some((matchesHost) => matchesHost(acl));
    assertEquals(ineffectiveDenyProblem(acl) === null, matches, host);
  }
});
