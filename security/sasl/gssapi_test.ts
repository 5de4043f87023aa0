import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { hasGssapi } from "../../lib/crypto/gssapi.ts";
import { kerberosExchange } from "./kerberos_client.ts";
import { EMPTY_TOKEN, SaslAuthenticationError } from "./exchange.ts";
import { gssapiExchange } from "./gssapi.ts";

Deno.test({
  name: "gssapi: an invalid ticket is rejected with the library's reason",
  ignore: !hasGssapi(),
  async fn() {
    const truncated = Uint8Array.fromHex("6082030006092a864886f71201020201006e");
    for (const message of [new Uint8Array(), new TextEncoder().encode("no ticket"), truncated]) {
      const error = await assertRejects(
        async () => await gssapiExchange((principal) => principal).next(message),
        SaslAuthenticationError,
      );
      assertEquals([/^$|Success|Unknown error/.test(error.message), error.clientMessage], [
        false,
        null,
      ], error.message);
    }
  },
});

Deno.test({
  name: "gssapi: a client without a ticket or a keytab fails with the library's reason",
  ignore: !hasGssapi(),
  async fn() {
    const kerberos = { service: "kafka", keytab: null };
    const credentials = { user: "", password: "", kerberos };
    const exchange = kerberosExchange(credentials, "localhost");
    const { message } = await assertRejects(
      () => exchange.next(EMPTY_TOKEN),
      SaslAuthenticationError,
    );
    assertEquals(message.startsWith("Kerberos: ") && message.length > 10, true, message);
  },
});
