import { assert, assertEquals, assertStringIncludes } from "../../testing/assert.ts";
import { listPages, type ObjectStore, type StoreFailure } from "../object_store.ts";
import { azureError, scriptedAzure } from "../testing/scripted_azure.ts";
import { hangUp, reply } from "../testing/scripted_server.ts";
import { assertFails, streamed, utf8 } from "../testing/store_suite.ts";

const BODY = utf8("123456789");

const create = (store: ObjectStore) => store.put("a", BODY, { condition: { version: null } });
const replace = (store: ObjectStore) => store.put("a", BODY, { condition: { version: '"1"' } });

const OPERATIONS: Readonly<Record<string, (store: ObjectStore) => Promise<unknown>>> = {
  get: (store) => store.get("a"),
  readRange: (store) => store.readRange("a", 0, new Uint8Array(1)),
  list: (store) => store.list(""),
  delete: (store) => store.delete(["a"]),
  replace,
};

const WRONG_STORES = [
  {
    name: "a missing container",
    response: azureError(404, "ContainerNotFound"),
    text: "the container logs does not exist",
  },
  {
    name: "a container that is being deleted",
    response: azureError(409, "ContainerBeingDeleted"),
    text: "the container logs does not exist",
  },
  {
    name: "a missing account",
    response: azureError(404, "ResourceNotFound"),
    text: "ResourceNotFound",
  },
  {
    name: "the key of another account",
    response: azureError(403, "AuthenticationFailed"),
    text: "AZURE_STORAGE_KEY is a key of main",
  },
  { name: "a web server", response: reply(404, "<h1>Not found</h1>"), text: "check the endpoint" },
  {
    name: "a redirect",
    response: reply(302, "", "location: /login\r\n"),
    text: "check the endpoint",
  },
  { name: "a login page", response: reply(200, "x".repeat(9), ""), text: "" },
];

for (const { name, response, text } of WRONG_STORES) {
  Deno.test(`azure: ${name} fails every operation, and never looks like an empty store`, async () => {
    for (const operation of Object.values(OPERATIONS)) {
      using azure = scriptedAzure([response]);
      await assertFails(operation(azure.store), "misconfigured", text);
    }
  });
}

type WriteError = [status: number, code: string, failure: StoreFailure, text: string];

const WRITE_ERRORS: readonly WriteError[] = [
  [412, "ConditionNotMet", "conflict", "version has changed"],
  [409, "BlobAlreadyExists", "conflict", "version has changed"],
  [404, "BlobNotFound", "conflict", "version has changed"],
  [503, "ServerBusy", "unavailable", "overloaded"],
  [500, "OperationTimedOut", "unavailable", "OperationTimedOut"],
  [500, "InternalError", "unavailable", "InternalError"],
  [400, "Crc64Mismatch", "unavailable", "corrupted in transit"],
  [412, "LeaseIdMissing", "misconfigured", "break the lease"],
  [409, "BlobImmutableDueToPolicy", "misconfigured", "immutability"],
  [409, "BlobArchived", "misconfigured", "rehydrate"],
  [409, "ContainerDisabled", "misconfigured", "container is disabled"],
  [409, "InvalidBlobTier", "misconfigured", "storage class"],
  [400, "BlobAccessTierNotSupportedForAccountType", "misconfigured", "storage class"],
  [403, "InsufficientAccountPermissions", "misconfigured", "secondary endpoint"],
  [403, "AuthorizationFailure", "misconfigured", "network rules"],
  [403, "KeyBasedAuthenticationNotPermitted", "misconfigured", "use an identity"],
  [403, "KeyVaultEncryptionKeyNotFound", "misconfigured", "the server rejected the request"],
];

for (const [status, code, failure, text] of WRITE_ERRORS) {
  Deno.test(`azure: a conditional write that receives ${status} ${code} fails as ${failure}`, async () => {
    using azure = scriptedAzure([azureError(status, code)]);
    await assertFails(replace(azure.store), failure, text);
    assertEquals(azure.account.requests.length, 1);
  });
}

Deno.test("azure: a write whose response is lost has an unknown outcome", async () => {
  using azure = scriptedAzure([hangUp]);
  await assertFails(create(azure.store), "unavailable");
});

Deno.test("azure: a repeated write that may conflict with its first attempt is not a conflict", async () => {
  using azure = scriptedAzure([reply(201), hangUp, azureError(409, "BlobAlreadyExists")]);
  await azure.store.put("b", BODY);
  await assertFails(create(azure.store), "unavailable", "may have taken effect");
});

Deno.test("azure: a repeated delete succeeds if its first attempt deleted the blob", async () => {
  using azure = scriptedAzure([reply(201), hangUp, azureError(404, "BlobNotFound")]);
  await azure.store.put("a", BODY);
  await azure.store.delete(["a"]);
  assertEquals(azure.account.requests.length, 3);
});

Deno.test("azure: a rejected signature is blamed on the clock if the server's time differs", async () => {
  const headers =
    "x-ms-error-code: AuthenticationFailed\r\ndate: Mon, 01 Jan 2024 00:00:00 GMT\r\n";
  using azure = scriptedAzure([reply(403, "", headers)]);
  await assertFails(azure.store.get("a"), "misconfigured", "NTP");
});

Deno.test("azure: an upload has a CRC-64 and a tier, and reads the throttled body once", async () => {
  using azure = scriptedAzure([reply(201)]);
  const body = streamed(BODY, 4);
  const reads: string[] = [];
  const recorded = (kind: string) => () => {
    reads.push(kind);
    return body.read();
  };
  await azure.store.put(
    "a",
    { ...body, read: recorded("throttled"), readUnthrottled: recorded("unthrottled") },
    { storageClass: "Cold" },
  );
  assertEquals(reads, ["unthrottled", "throttled"]);
  const [request] = azure.account.requests;
  // The check value of CRC-64/NVME.
  const checksum = Uint8Array.fromHex("ae8b14860a799888").reverse().toBase64();
  assertStringIncludes(request, `x-ms-content-crc64: ${checksum}\r\n`);
  assertStringIncludes(request, "x-ms-access-tier: Cold\r\n");
  assert(request.endsWith("\r\n\r\n123456789"), request);
});

Deno.test("azure: a body that does not match its CRC-32C is never sent", async () => {
  using azure = scriptedAzure([reply(201)]);
  await assertFails(azure.store.put("a", { ...streamed(BODY), crc32c: 1 }), "corrupt");
  assertEquals(azure.account.connections.length, 0);
});

function page(blobs: string, marker: string): string {
  const next = marker === "" ? "<NextMarker />" : `<NextMarker>${marker}</NextMarker>`;
  return `<EnumerationResults ContainerName="logs"><Blobs>${blobs}</Blobs>${next}` +
    "</EnumerationResults>";
}

function blob(name: string, properties = ""): string {
  return `<Blob>${name}<Properties>${properties}<Content-Length>3</Content-Length></Properties></Blob>`;
}

Deno.test("azure: a listing continues after an empty page, decodes names and omits directories", async () => {
  const blobs = blob("<Name>cluster/a&amp;%41</Name>") +
    blob('<Name Encoded="true">cluster%2Fb%EF%BF%BF</Name>') +
    blob("<Name>cluster/c</Name>", "<ResourceType>directory</ResourceType>");
  using azure = scriptedAzure([reply(200, page("", "2!a+b/c=")), reply(200, page(blobs, ""))]);
  const pages = await Array.fromAsync(listPages(azure.store, ""));
  assertEquals(pages.map(({ objects }) => objects), [
    [],
    [{ key: "a&%41", size: 3 }, { key: "b\uffff", size: 3 }],
  ]);
  assertStringIncludes(azure.account.requests[1], "&marker=2%21a%2Bb%2Fc%3D ");
});

Deno.test("azure: a truncated listing fails instead of ending early", async () => {
  using azure = scriptedAzure([
    reply(200, page(blob("<Name>cluster/a</Name>"), "2").slice(0, -40)),
  ]);
  await assertFails(azure.store.list(""), "misconfigured");
});

Deno.test("azure: a listing that repeats its marker fails instead of looping", async () => {
  using azure = scriptedAzure([reply(200, page("", "2"))]);
  await assertFails(azure.store.list("", { cursor: "2" }), "unavailable", "no new continuation");
});
