import { assertEquals } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { CreateAclsRequest } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAclsRequest } from "../../protocol/messages/31_delete_acls.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { createAcl } from "../../security/testing/acls.ts";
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
  const filters = [{ ...ANY, patternTypeFilter: 5 }, { ...ANY, operation: 16 }, ANY].map((
    each,
  ) => ({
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
    ["INVALID_REQUEST", "INVALID_REQUEST", "NONE"],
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
