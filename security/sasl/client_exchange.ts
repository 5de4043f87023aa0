/**
 * The client side of the SASL mechanisms, used by commands and by nodes that connect to other
 * nodes.
 */
import { base64Of, bytesEqual } from "../../lib/bytes.ts";
import type { Random } from "../../lib/random.ts";
import { GssapiInitiator } from "../../lib/crypto/gssapi_initiator.ts";
import { GssapiError } from "../../lib/crypto/gssapi_library.ts";
import { isSamePrincipal } from "../kerberos_names.ts";
import { EMPTY_TOKEN, SaslAuthenticationError } from "./exchange.ts";
import { bearerMessage } from "./oauthbearer.ts";
import { plainMessage } from "./plain.ts";
import {
  clientKeyOf,
  digest,
  hmac,
  saltPassword,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  serverKeyOf,
  xor,
} from "./scram_keys.ts";

import { encodeName, parseServerFinal, parseServerFirst, scramBytes } from "./scram_messages.ts";

/**
 * The highest SCRAM iteration count accepted, so that a malicious server cannot tie up the client's
 * CPU.
 */
const ITERATIONS_MAX = 1_000_000;
const NONCE_BYTES = 18;

export interface ClientExchange {
  /**
   * Takes the server's challenge (empty at first) and returns the next message, or null when the
   * exchange is complete.
   */
  next(reply: Uint8Array): Promise<Uint8Array | null>;
}

/** The client's Kerberos settings. */
export interface KerberosCredentials {
  /** The brokers' Kerberos service name, such as `kafka`. */
  readonly service: string;
  /** The user's keytab, or null to use a cached ticket. */
  readonly keytab: string | null;
  /** The credential cache with the ticket, if it is not the default one. */
  readonly ticketCache?: string;
}

export interface Credentials {
  readonly user: string;
  readonly password: string;
  /** Whether `user` is a delegation token ID and `password` is its HMAC. */
  readonly isToken?: boolean;
  /** For GSSAPI, which has no password. */
  readonly kerberos?: KerberosCredentials;
}

/** Adapts a generator that yields messages and receives the server's responses. */
function toClientExchange(messages: AsyncGenerator<Uint8Array, void, Uint8Array>): ClientExchange {
  return {
    async next(reply) {
      const { done, value } = await messages.next(reply);
      return done ? null : value as Uint8Array;
    },
  };
}

async function* plain({ user, password }: Credentials) {
  yield plainMessage(user, password);
}

async function* scram(
  mechanism: ScramMechanism,
  { user, password, isToken }: Credentials,
  random: Random,
): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const clientNonce = base64Of(random.bytes(NONCE_BYTES));
  const bare = `n=${encodeName(user)},r=${clientNonce}${isToken ? ",tokenauth=true" : ""}`;
  const first = yield scramBytes(`n,,${bare}`);
  const { nonce, salt, iterations } = parseServerFirst(first);
  if (!nonce.startsWith(clientNonce) || nonce === clientNonce || iterations > ITERATIONS_MAX) {
    throw new SaslAuthenticationError(
      "the server's first SCRAM message has an invalid nonce or too many iterations",
    );
  }
  // A false server could otherwise obtain a proof that is cheap to crack.
  if (iterations < SCRAM_ITERATIONS_MIN) {
    throw new SaslAuthenticationError(
      `Requested iterations ${iterations} is less than the minimum ${SCRAM_ITERATIONS_MIN} for ` +
        `${mechanism.name}; check that the address is that of your broker`,
    );
  }
  const salted = await saltPassword(mechanism, password, salt, iterations);
  const clientKey = clientKeyOf(mechanism, salted);
  const withoutProof = `c=biws,r=${nonce}`;
  const signed = `${bare},${new TextDecoder().decode(first)},${withoutProof}`;
  const proof = xor(clientKey, hmac(mechanism, digest(mechanism, clientKey), signed));
  const final = yield scramBytes(`${withoutProof},p=${base64Of(proof)}`);
  const expected = hmac(mechanism, serverKeyOf(mechanism, salted), signed);
  if (!bytesEqual(parseServerFinal(final), expected)) {
    throw new SaslAuthenticationError("Invalid server signature in server final message");
  }
}

/** Authenticates with an OAuth bearer token (RFC 7628). */
async function* bearer(token: string): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const reply = yield bearerMessage(token);
  // A non-empty response is an error. The server fails the exchange after this acknowledgment.
  if (reply.length > 0) yield Uint8Array.of(1);
}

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

/**
 * Creates an exchange with the server `host`. Throws `SaslAuthenticationError` for an unknown
 * mechanism.
 */
export function clientExchange(
  mechanism: string,
  credentials: Credentials,
  random: Random,
  host: string,
): ClientExchange {
  if (mechanism === "GSSAPI") return toClientExchange(kerberos(credentials, host));
  if (mechanism === "PLAIN") return toClientExchange(plain(credentials));
  if (mechanism === "OAUTHBEARER") return toClientExchange(bearer(credentials.password));
  const scramMechanism = SCRAM_MECHANISMS.find(({ name }) => name === mechanism);
  if (scramMechanism === undefined) {
    throw new SaslAuthenticationError(`unsupported SASL mechanism ${mechanism}`);
  }
  return toClientExchange(scram(scramMechanism, credentials, random));
}
