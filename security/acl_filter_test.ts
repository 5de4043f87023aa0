import { assert, assertEquals } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import { scaled } from "../lib/testing/runs.ts";
import { type Acl, AclOperation, PatternType, PermissionType, ResourceType } from "./acl.ts";
import { type AclFilter, matchesAcl } from "./acl_filter.ts";
import { createAcl } from "./testing/acls.ts";

const ANY: AclFilter = {
  resourceTypeFilter: ResourceType.ANY,
  resourceNameFilter: null,
  patternTypeFilter: PatternType.ANY,
  principalFilter: null,
  hostFilter: null,
  operation: AclOperation.ANY,
  permissionType: PermissionType.ANY,
};

/** Each filter field, with the ACL field that it selects by. */
const FIELDS: [keyof AclFilter, keyof Acl][] = [
  ["resourceTypeFilter", "resourceType"],
  ["resourceNameFilter", "resourceName"],
  ["patternTypeFilter", "patternType"],
  ["principalFilter", "principal"],
  ["hostFilter", "host"],
  ["operation", "operation"],
  ["permissionType", "permissionType"],
];

/** Includes wildcards and ALL, which a filter must compare like any other value. */
const acls: fc.Arbitrary<Acl> = fc.record({
  type: fc.constantFrom("TOPIC", "GROUP"),
  name: fc.constantFrom("a", "ab", "*"),
  pattern: fc.constantFrom("LITERAL", "PREFIXED"),
  user: fc.constantFrom("alice", "*"),
  host: fc.constantFrom("127.0.0.1", "*"),
  operation: fc.constantFrom("READ", "DESCRIBE", "ALL"),
  permission: fc.constantFrom("ALLOW", "DENY"),
}).map((draft) => createAcl("", draft));

Deno.test("matchesAcl: selects exactly the ACLs that equal every field set in the filter", () => {
  fc.assert(
    fc.property(acls, acls, fc.subarray(FIELDS), (wanted, other, fields) => {
      const values = Object.fromEntries(fields.map(([name, field]) => [name, wanted[field]]));
      const filter: AclFilter = { ...ANY, ...values };
      assert(matchesAcl(filter, wanted));
      const isEqual = fields.every(([, field]) => other[field] === wanted[field]);
      assertEquals(matchesAcl(filter, other), isEqual);
    }),
    { numRuns: scaled(1000), seed: 1 },
  );
});

Deno.test("matchesAcl: MATCH selects the literal, wildcard and prefixed ACLs of a resource", () => {
  const filter = { ...ANY, patternTypeFilter: PatternType.MATCH, resourceNameFilter: "ab" };
  const selected = (pattern: "LITERAL" | "PREFIXED"): string[] =>
    ["a", "ab", "abc", "b", "*"]
      .filter((name) => matchesAcl(filter, createAcl("", { name, pattern })));
  assertEquals(selected("LITERAL"), ["ab", "*"]);
  assertEquals(selected("PREFIXED"), ["a", "ab"]);
});
