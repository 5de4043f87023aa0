/**
 * Authenticates a client connection: SaslHandshake, then SaslAuthenticate until the exchange is
 * complete.
 */
import type { Random } from "../../lib/random.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { SaslAuthenticate } from "../../protocol/messages/36_sasl_authenticate.ts";
import type { SaslTransport } from "../../peers/sasl_session.ts";
import { type ClientExchange, clientExchange, type Credentials } from "./client_exchange.ts";
import { EMPTY_TOKEN, SaslAuthenticationError } from "./exchange.ts";

export type { SaslTransport };

export interface SaslCredentials extends Credentials {
  /** `PLAIN`, `SCRAM-SHA-256`, `SCRAM-SHA-512`, `GSSAPI`; or `OAUTHBEARER`, with the token as password. */
  readonly mechanism: string;
}

/**
 * Authenticates with the server. Returns the session lifetime in milliseconds, or 0 if it is
 * unlimited. Throws `SaslAuthenticationError` or a connection error.
 */
export async function authenticateClient(
  server: SaslTransport,
  credentials: SaslCredentials,
  random: Random,
  exchange: ClientExchange = clientExchange(credentials.mechanism, credentials, random),
): Promise<number> {
  const { mechanism } = credentials;
  const { errorCode, mechanisms } = await server.request(SaslHandshake, 1, { mechanism });
  if (errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM) {
    const offered = mechanisms.join(", ");
    throw new SaslAuthenticationError(
      `Client SASL mechanism '${mechanism}' not enabled in the server, enabled mechanisms are ` +
        `[${offered}]`,
    );
  }
  if (errorCode !== ErrorCode.NONE) throw new SaslAuthenticationError(errorName(errorCode));
  let sessionMs = 0;
  let reply = EMPTY_TOKEN;
  for (;;) {
    const authBytes = await exchange.next(reply);
    if (authBytes === null) return sessionMs;
    const response = await server.request(SaslAuthenticate, 2, { authBytes });
    if (response.errorCode !== ErrorCode.NONE) {
      throw new SaslAuthenticationError(response.errorMessage ?? errorName(response.errorCode));
    }
    reply = response.authBytes as typeof EMPTY_TOKEN;
    sessionMs = response.sessionLifetimeMs;
  }
}
