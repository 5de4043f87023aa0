import { assertEquals } from "../../lib/testing/assert.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { errorName } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { applyRecords } from "./apply.ts";
import { describeScramCredentials } from "./describe_scram_credentials.ts";
import { EMPTY_IMAGE } from "./metadata_image.ts";

const SHA_256 = 1;
const SHA_512 = 2;

const credential = (name: string, mechanism: number, iterations: number) =>
  metadataRecord("UserScramCredentialRecord", 0, {
    name,
    mechanism,
    iterations,
    salt: new Uint8Array(1),
    storedKey: new Uint8Array(1),
    serverKey: new Uint8Array(1),
  });

const { image } = applyRecords(
  EMPTY_IMAGE,
  [credential("alice", SHA_256, 4096), credential("alice", SHA_512, 8192)],
  1,
  1,
);

function describe(...names: string[]) {
  return runToCompletion(
    describeScramCredentials({ users: names.map((name) => ({ name })) }, image),
  )
    .results!
    .map(({ user, errorCode, credentialInfos }) => [
      user,
      errorName(errorCode ?? 0),
      credentialInfos?.map(({ mechanism, iterations }) => [mechanism, iterations]) ?? [],
    ]);
}

Deno.test("describeScramCredentials: describes the requested users, or all users by default", () => {
  const alice = ["alice", "NONE", [[SHA_256, 4096], [SHA_512, 8192]]];
  assertEquals(describe("alice", "bob"), [alice, ["bob", "RESOURCE_NOT_FOUND", []]]);
  assertEquals(describe(), [alice]);
  assertEquals(
    runToCompletion(describeScramCredentials({ users: null }, image)).results!.length,
    1,
  );
  assertEquals(runToCompletion(describeScramCredentials({ users: null }, EMPTY_IMAGE)).results, []);
});

Deno.test("describeScramCredentials: rejects a duplicate user", () => {
  assertEquals(describe("alice", "alice"), [["alice", "DUPLICATE_RESOURCE", []]]);
});
