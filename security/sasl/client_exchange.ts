/** The client's side of a login: how a node or a command logs in at another node. */
import type { Random } from "../../lib/random.ts";
import { GssapiInitiator } from "../../lib/crypto/gssapi_initiator.ts";
import { GssapiError } from "../../lib/crypto/gssapi_library.ts";
import { isSamePrincipal } from "../kerberos_names.ts";
import { LoginRefusedError, NOTHING } from "./exchange.ts";
import { bearerMessage } from "./oauthbearer.ts";
import { plainMessage } from "./plain.ts";
import {
  clientKeyOf,
  digest,
  hmac,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  serverKeyOf,
  xor,
} from "./scram_keys.ts";

import { encodeName, parseServerFinal, parseServerFirst, scramBytes } from "./scram_messages.ts";

/** How often a server may have a password hashed: a hostile one could keep a client busy. */
const ITERATIONS_MAX = 1_000_000;
const NONCE_BYTES = 18;

export interface ClientExchange {
  /** The next message, after what the server has said; the first one after nothing. Null at the end. */
  next(reply: Uint8Array): Promise<Uint8Array | null>;
}

/** Whom Kerberos is to prove this side to. */
export interface KerberosLogin {
  /** What brokers are called in Kerberos: `kafka`. */
  readonly service: string;
  /** The file with the user's key; null where there is a ticket already. */
  readonly keytab: string | null;
  /** The credential cache with the ticket, if it is not the default one. */
  readonly ticketCache?: string;
}

export interface Credentials {
  readonly user: string;
  readonly password: string;
  /** The user is the id of a delegation token, the password its HMAC. */
  readonly isToken?: boolean;
  /** For GSSAPI, which has no password. */
  readonly kerberos?: KerberosLogin;
}

/** Messages one after the other; each waits for what the server says to the one before. */
function conversation(talk: AsyncGenerator<Uint8Array, void, Uint8Array>): ClientExchange {
  return {
    async next(reply) {
      const { done, value } = await talk.next(reply);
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
  const clientNonce = random.bytes(NONCE_BYTES).toBase64();
  const bare = `n=${encodeName(user)},r=${clientNonce}${isToken ? ",tokenauth=true" : ""}`;
  const first = yield scramBytes(`n,,${bare}`);
  const { nonce, salt, iterations } = parseServerFirst(first);
  if (!nonce.startsWith(clientNonce) || nonce === clientNonce || iterations > ITERATIONS_MAX) {
    throw new LoginRefusedError("the server's SCRAM message is not acceptable");
  }
  const salted = await saltPassword(mechanism, password, salt, iterations);
  const clientKey = clientKeyOf(mechanism, salted);
  const withoutProof = `c=biws,r=${nonce}`;
  const signed = `${bare},${new TextDecoder().decode(first)},${withoutProof}`;
  const proof = xor(clientKey, hmac(mechanism, digest(mechanism, clientKey), signed));
  const final = yield scramBytes(`${withoutProof},p=${proof.toBase64()}`);
  const expected = hmac(mechanism, serverKeyOf(mechanism, salted), signed).toBase64();
  if (parseServerFinal(final).toBase64() !== expected) {
    throw new LoginRefusedError("the server does not know the password either");
  }
}

/** Logs in with a token of an identity provider (RFC 7628). */
async function* bearer(token: string): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const reply = yield bearerMessage(token);
  // What it says is told with the answer to this.
  if (reply.length > 0) yield Uint8Array.of(1);
}

/** The layers that this side takes: none (1), with messages of no size (RFC 4752). */
const NO_LAYER = Uint8Array.of(1, 0, 0, 0);

async function* kerberos(
  { user, kerberos: login }: Credentials,
  host: string,
): AsyncGenerator<Uint8Array, void, Uint8Array> {
  const { service, keytab, ticketCache } = login!;
  const identity = keytab === null ? null : { principal: user, keytab };
  const context = new GssapiInitiator({ service: `${service}@${host}`, identity, ticketCache });
  try {
    let reply: Uint8Array = NOTHING;
    while (!context.isEstablished) reply = yield await context.next(reply);
    const principal = context.principalOf("initiator");
    if (user !== "" && !isSamePrincipal(user, principal)) {
      throw new LoginRefusedError(`the cached ticket is for ${principal}, not ${user}; run kinit`);
    }
    // The server offers layers, once it has nothing else to say.
    const [offered] = context.unwrap(reply.length > 0 ? reply : yield NOTHING);
    if ((offered & NO_LAYER[0]) === 0) {
      throw new LoginRefusedError("the server wants to encrypt by Kerberos, which TLS is for");
    }
    yield context.wrap(NO_LAYER);
  } catch (error) {
    if (!(error instanceof GssapiError)) throw error;
    throw new LoginRefusedError(`Kerberos: ${error.message}`);
  } finally {
    context.close();
  }
}

/** The exchange with a server by the name of `host`. Throws `LoginRefusedError` for an unknown mechanism. */
export function clientExchange(
  mechanism: string,
  credentials: Credentials,
  random: Random,
  host: string,
): ClientExchange {
  if (mechanism === "GSSAPI") return conversation(kerberos(credentials, host));
  if (mechanism === "PLAIN") return conversation(plain(credentials));
  if (mechanism === "OAUTHBEARER") return conversation(bearer(credentials.password));
  const hashed = SCRAM_MECHANISMS.find(({ name }) => name === mechanism);
  if (hashed === undefined) throw new LoginRefusedError(`${mechanism} is no mechanism for clients`);
  return conversation(scram(hashed, credentials, random));
}
