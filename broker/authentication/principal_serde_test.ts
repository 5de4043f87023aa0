import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { deserializePrincipal, serializePrincipal } from "./principal_serde.ts";

Deno.test("principal serde: round-trips a principal and rejects invalid bytes", () => {
  for (const principal of [ANONYMOUS, { type: "User", name: "alice", byToken: true } as const]) {
    assertEquals(deserializePrincipal(serializePrincipal(principal)), principal);
  }
  for (
    const bytes of [null, new Uint8Array(1), new Uint8Array([0, 1]), new Uint8Array([0, 0, 9])]
  ) {
    assertThrows(() => deserializePrincipal(bytes), KafkaError);
  }
});
