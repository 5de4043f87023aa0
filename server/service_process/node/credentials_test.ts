import { assertEquals } from "../../../lib/testing/assert.ts";
import { userNamed } from "../../../security/principal.ts";
import type { Caller } from "../../../services/host.ts";
import { CredentialTable } from "./credentials.ts";

function callerWith(revocation: Caller["revocation"], name = "alice"): Caller {
  return {
    principal: userNamed(name),
    role: "read",
    host: "::1",
    port: 1,
    clientId: "",
    revocation,
  };
}

Deno.test("CredentialTable: a released handle counts as revoked", () => {
  const table = new CredentialTable();
  const ref = table.issue(callerWith(() => null));
  assertEquals(table.callerOf(ref).revocation!(), null);
  table.release(ref.credential!);
  assertEquals([table.callerOf(ref).revocation!(), table.size], ["the request has ended", 0]);
});

Deno.test("CredentialTable: a retained handle outlives its request and follows a renewal", () => {
  const table = new CredentialTable();
  const first = table.issue(callerWith(() => "expired"));
  table.retain(-1, first);
  table.release(first.credential!);
  const owner = table.callerOf({ ...first, credential: -1 });
  assertEquals([owner.revocation!(), table.revokedOf(owner)], ["expired", [-1]]);
  assertEquals(table.revokedOf(callerWith(undefined, "bob")), []);
  table.retain(-1, table.issue(callerWith(() => null)));
  assertEquals([owner.revocation!(), table.revokedOf(owner)], [null, []]);
});
