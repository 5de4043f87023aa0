import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { errorName, KafkaError } from "../../protocol/errors.ts";
import { CreateAclsRequest } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAclsRequest } from "../../protocol/messages/31_delete_acls.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../security/acl.ts";
import { aclsOf, createAcl } from "../../security/testing/acls.ts";
import { AclOwners } from "../image/mirror_acl_owners.ts";
import { MirrorController } from "../testing/mirror_controller.ts";
import { idOf, requestOf, TestController } from "../testing/test_controller.ts";
import { createAcls, deleteAcls } from "./acls.ts";

/** The first unused code of each enum. */
const UNKNOWN_CODES = { resourceType: 8, resourcePatternType: 5, operation: 16, permissionType: 4 };

const ANY = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };

Deno.test("CreateAcls: rejects ACLs with unknown codes and creates the valid ones", () => {
  const cluster = new TestController();
  const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", {});
  const valid = { ...acl, resourcePatternType };
  const creations = [
    valid,
    ...Object.entries(UNKNOWN_CODES).map((invalid) => ({
      ...valid,
      ...Object.fromEntries([invalid]),
    })),
  ];
  const { results } = cluster.submit((context) =>
    createAcls(requestOf(CreateAclsRequest, { creations }), context)
  );
  const rejected = "INVALID_REQUEST";
  assertEquals(
    results!.map(({ errorCode }) => errorName(errorCode!)),
    ["NONE", rejected, rejected, rejected, rejected],
  );
  assertEquals(cluster.image.acls.size, 1);
});

Deno.test("DeleteAcls: rejects filters with unknown codes and applies the valid ones", () => {
  const cluster = new TestController();
  const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", {});
  const creations = [{ ...acl, resourcePatternType }];
  cluster.submit((context) => createAcls(requestOf(CreateAclsRequest, { creations }), context));
  const invalid = [{ resourceTypeFilter: 8 }, { patternTypeFilter: 5 }, { operation: 16 }, {
    permissionType: 4,
  }];
  const filters = [...invalid, {}].map((each) => ({
    ...ANY,
    ...each,
    resourceNameFilter: null,
    principalFilter: null,
    hostFilter: null,
  }));
  const { filterResults } = cluster.submit((context) =>
    deleteAcls(requestOf(DeleteAclsRequest, { filters }), context)
  );
  assertEquals(
    filterResults!.map(({ errorCode }) => errorName(errorCode!)),
    [...invalid.map(() => "INVALID_REQUEST"), "NONE"],
  );
  assertEquals(cluster.image.acls.size, 0);
});

Deno.test("CreateAcls: rejects a malformed CIDR host", () => {
  const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", {});
  const valid = ["10.0.0.1/8", "0.0.0.0/0", "2001:DB8::/128"];
  const invalid = ["10.0.0.0/33", "10.0.0/8", "10.0.0.0/", "::/129", "::ffff:10.0.0.0/104", "a/8"];
  const creations = [...valid, ...invalid].map((host) => ({ ...acl, resourcePatternType, host }));
  const { results } = new TestController().submit((context) =>
    createAcls(requestOf(CreateAclsRequest, { creations }), context)
  );
  assertEquals(
    results!.map(({ errorCode }) => errorName(errorCode!)),
    [...valid.map(() => "NONE"), ...invalid.map(() => "INVALID_REQUEST")],
  );
});

Deno.test("CreateAcls: accepts a CIDR host at every metadata.version, but not an empty host", () => {
  for (const metadataVersion of [30, 31, 32, 33]) {
    const cluster = new TestController({ metadataVersion });
    const stored = { ...createAcl("", {}), id: idOf(1), host: "10.0.0.0/8" };
    cluster.apply([metadataRecord("AccessControlEntryRecord", 0, stored)]);
    const { id: _, patternType: resourcePatternType, ...acl } = stored;
    const creations = [stored.host, "11.0.0.0/8", ""].map((host) => ({
      ...acl,
      resourcePatternType,
      host,
    }));
    const { results } = cluster.submit((context) =>
      createAcls(requestOf(CreateAclsRequest, { creations }), context)
    );
    assertEquals(
      results!.map(({ errorCode }) => errorName(errorCode!)),
      ["NONE", "NONE", "INVALID_REQUEST"],
    );
  }
});

const ACL = createAcl("", {});

Deno.test("CreateAcls: an ACL needs a concrete resource, operation, permission and principal", () => {
  const cluster = new TestController();
  for (
    const [fields, message] of [
      [{ resourceType: ResourceType.CLUSTER }, /only valid name/],
      [{ resourceType: ResourceType.CLUSTER, resourceName: "kafka-cluster" }, /^$/],
      [{ resourceName: "" }, /should not be empty/],
      [{ resourceType: ResourceType.ANY }, /resourceType ANY/],
      [{ resourcePatternType: PatternType.MATCH }, /patternType MATCH/],
      [{ resourcePatternType: PatternType.PREFIXED }, /^$/],
      [{ operation: AclOperation.ANY }, /operation ANY/],
      [{ permissionType: PermissionType.ANY }, /permissionType ANY/],
      [{ principal: "alice" }, /no colon/],
    ] as const
  ) {
    const creations = [{ ...ACL, resourcePatternType: ACL.patternType, ...fields }];
    const { results } = cluster.submit((context) => createAcls({ creations }, context));
    assertMatch(results![0].errorMessage!, message);
  }
  assertEquals(cluster.image.acls.size, 2);
});

Deno.test("CreateAcls: stores a binding once, unless it differs in any field", () => {
  const cluster = new TestController();
  const acls = aclsOf(
    {},
    {},
    { type: "GROUP" },
    { name: "u" },
    { pattern: "PREFIXED" },
    { user: "bob" },
    { host: "::1" },
    { operation: "WRITE" },
    { permission: "DENY" },
  );
  const creations = Array.from(
    acls.values(),
    (acl) => ({ ...acl, resourcePatternType: acl.patternType }),
  );
  const create = () => cluster.recordsOf((context) => createAcls({ creations }, context)).length;
  assertEquals([create(), create()], [8, 0]);
});

Deno.test("DeleteAcls: a mirror's copy can be deleted only after it is taken over", () => {
  const cluster = new MirrorController();
  const id = AclOwners.of(cluster.image)!.copyId(ACL);
  cluster.apply([metadataRecord("AccessControlEntryRecord", 0, { ...ACL, id })]);
  assertEquals([cluster.deleteAcl(ACL), cluster.image.acls.size], ["POLICY_VIOLATION", 1]);
  assertEquals([cluster.createAcl(ACL), cluster.image.acls.size], ["NONE", 1]);
  assertEquals(AclOwners.of(cluster.image)!.isInScope(ACL, id), false);
  assertEquals(cluster.image.acls.has(id), false);
  assertEquals([cluster.deleteAcl(ACL), cluster.image.acls.size], ["NONE", 0]);
  assertEquals([cluster.createAcl(ACL), cluster.image.acls.size], ["NONE", 1]);
});

Deno.test("DeleteAcls: a mirror does not restore an ACL that was deleted here", () => {
  const cluster = new MirrorController();
  cluster.createAcl(ACL);
  cluster.deleteAcl(ACL);
  const owners = AclOwners.of(cluster.image)!;
  assertEquals(owners.isInScope(ACL, owners.copyId(ACL)), false);
});

Deno.test("ACLs: one request creates or deletes at most 10,000, and has at most 200,000 matches", () => {
  const cluster = new TestController();
  const acl = { ...ACL, id: "", resourcePatternType: ACL.patternType };
  const creations = Array.from(
    { length: 10_001 },
    (_, i) => ({ ...acl, id: `${i}`, resourceName: `${i}` }),
  );
  const create = () => cluster.submit((context) => createAcls({ creations }, context));
  assertThrows(create, KafkaError, "10000 records");
  const acls = new Map(creations.map((each) => [each.id, each]));
  const all = { ...ANY, resourceNameFilter: null, principalFilter: null, hostFilter: null };
  cluster.image = { ...cluster.image, acls };
  const remove = () => cluster.submit((context) => deleteAcls({ filters: [all] }, context));
  assertThrows(remove, KafkaError, "10000 records");
  while (acls.size <= 200_000) acls.set(`${acls.size}`, acl);
  assertThrows(remove, KafkaError, "200000 matches");
});
