/** The client side of GSSAPI. It needs FFI, so the libraries for applications do not include it. */
import { GssapiInitiator } from "../../lib/crypto/gssapi_initiator.ts";
import { GssapiError } from "../../lib/crypto/gssapi_library.ts";
import { isSamePrincipal } from "../kerberos_names.ts";
import { type ClientExchange, type Credentials, toClientExchange } from "./client_exchange.ts";
import { EMPTY_TOKEN, SaslAuthenticationError } from "./exchange.ts";

/** Selects no security layer (1), with a maximum message size of 0 (RFC 4752). */
const NO_SECURITY_LAYER = Uint8Array.of(1, 0, 0, 0);

async function* kerberos(
  { user, kerberos: settings }: Credentials,
  host: string,
): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const { service, keytab, ticketCache } = settings!;
  const identity = keytab === null ? null : { principal: user, keytab };
  const context = new GssapiInitiator({ service: `${service}@${host}`, identity, ticketCache });
  try {
    let reply: Uint8Array = EMPTY_TOKEN;
    while (!context.isEstablished) reply = yield await context.next(reply);
    const principal = context.principalOf("initiator");
    if (user !== "" && !isSamePrincipal(user, principal)) {
      throw new SaslAuthenticationError(
        `the cached ticket is for ${principal}, not ${user}; run kinit`,
      );
    }
    // The server offers its security layers after the last context token.
    const [offered] = context.unwrap(reply.length > 0 ? reply : yield EMPTY_TOKEN);
    if ((offered & NO_SECURITY_LAYER[0]) === 0) {
      throw new SaslAuthenticationError(
        "the server requires a GSSAPI security layer, which is not supported; use TLS instead",
      );
    }
    yield context.wrap(NO_SECURITY_LAYER);
  } catch (error) {
    if (!(error instanceof GssapiError)) throw error;
    throw new SaslAuthenticationError(`Kerberos: ${error.message}`);
  } finally {
    context.close();
  }
}

export function kerberosExchange(credentials: Credentials, host: string): ClientExchange {
  return toClientExchange(kerberos(credentials, host));
}
