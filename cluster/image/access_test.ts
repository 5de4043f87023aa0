import { assertEquals, assertStrictEquals } from "../../lib/testing/assert.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { idOf } from "../testing/test_controller.ts";
import { applyRecords } from "./apply.ts";
import { EMPTY_IMAGE, type MetadataImage } from "./metadata_image.ts";

function replay(image: MetadataImage, ...records: MetadataRecord[]): MetadataImage {
  const stored = records.map((record) => decodeMetadataRecord(encodeMetadataRecord(record)));
  return applyRecords(image, stored, image.offset + records.length, 1).image;
}

const imageOf = (...records: MetadataRecord[]) => replay(EMPTY_IMAGE, ...records);

const bytes = (...values: number[]) => new Uint8Array(values);

Deno.test("AccessImage: adds, replaces and removes ACLs by ID", () => {
  const acl = (id: string, operation: number) =>
    metadataRecord("AccessControlEntryRecord", 0, {
      id,
      resourceType: 2,
      resourceName: "t",
      patternType: 4,
      principal: "User:alice",
      host: "10.0.0.1",
      operation,
      permissionType: 2,
    });
  const image = imageOf(acl(idOf(1), 3), acl(idOf(2), 4), acl(idOf(1), 8));
  assertEquals([...image.acls.values()].map(({ id, operation }) => [id, operation]), [
    [idOf(1), 8],
    [idOf(2), 4],
  ]);
  const remove = metadataRecord("RemoveAccessControlEntryRecord", 0, { id: idOf(1) });
  assertEquals([...replay(image, remove).acls.keys()], [idOf(2)]);
  assertEquals(image.acls.size, 2);
});

Deno.test("AccessImage: stores one SCRAM credential per user and mechanism", () => {
  const credential = (name: string, mechanism: number, iterations: number) =>
    metadataRecord("UserScramCredentialRecord", 0, {
      name,
      mechanism,
      iterations,
      salt: bytes(1),
      storedKey: bytes(2, 3),
      serverKey: bytes(4),
    });
  const image = imageOf(
    credential("a", 1, 4096),
    credential("a", 2, 8192),
    credential("b", 1, 4096),
    credential("a", 1, 5000),
  );
  const summarize = ({ scramCredentials }: MetadataImage) =>
    [...scramCredentials.values()].map(({ name, mechanism, iterations }) =>
      `${name} ${mechanism} ${iterations}`
    );
  assertEquals(summarize(image), ["a 1 5000", "a 2 8192", "b 1 4096"]);
  const remove = metadataRecord("RemoveUserScramCredentialRecord", 0, { name: "a", mechanism: 1 });
  assertEquals(summarize(replay(image, remove)), ["a 2 8192", "b 1 4096"]);
});

Deno.test("AccessImage: adds, renews and removes delegation tokens by ID", () => {
  const token = (expirationTimestamp: number) =>
    metadataRecord("DelegationTokenRecord", 0, {
      owner: "User:a",
      requester: "User:b",
      renewers: ["User:c"],
      issueTimestamp: 1,
      maxTimestamp: 9,
      expirationTimestamp,
      tokenId: "t",
    });
  const image = imageOf(token(5), token(7));
  assertEquals(image.delegationTokens.get("t")!.expirationTimestamp, 7);
  const remove = metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId: "t" });
  assertEquals(replay(image, remove).delegationTokens.size, 0);
});

Deno.test("AccessImage: the order of an entity's components does not matter", () => {
  const user = { entityType: "user", entityName: "a" };
  const anyClient = { entityType: "client-id", entityName: null };
  const quota = (entity: typeof user[], key: string, value: number | null) =>
    metadataRecord("ClientQuotaRecord", 0, {
      entity,
      key,
      value: value ?? 0,
      remove: value === null,
    });
  const both = [user, anyClient as unknown as typeof user];
  const image = imageOf(
    quota(both, "producer_byte_rate", 1.5),
    quota(both.toReversed(), "consumer_byte_rate", 2),
    quota([user], "producer_byte_rate", 3),
  );
  const summarize = ({ clientQuotas }: MetadataImage) =>
    [...clientQuotas.values()].map(({ entity, values }) => [
      entity.map(({ entityType }) => entityType).join("+"),
      Object.fromEntries(values),
    ]);
  assertEquals(summarize(image), [
    ["user+client-id", { producer_byte_rate: 1.5, consumer_byte_rate: 2 }],
    ["user", { producer_byte_rate: 3 }],
  ]);
  const without = replay(
    image,
    quota(both, "consumer_byte_rate", null),
    quota([user], "producer_byte_rate", null),
  );
  assertEquals(summarize(without), [["user+client-id", { producer_byte_rate: 1.5 }]]);
});

Deno.test("AccessImage: shares unchanged maps with the previous image", () => {
  const before = imageOf(metadataRecord("DelegationTokenRecord", 0, { tokenId: "t" }));
  const after = replay(before, metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId: "t" }));
  assertStrictEquals(after.acls, before.acls);
  assertStrictEquals(after.clientQuotas, before.clientQuotas);
  assertEquals([before.delegationTokens.size, after.delegationTokens.size], [1, 0]);
});
