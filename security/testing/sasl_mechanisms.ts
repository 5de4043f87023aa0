/**
 * Test SASL mechanisms with the users alice and mallory, and a client that authenticates with them.
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { Random } from "../../lib/random.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { SaslMechanism, SaslServerAuthenticator } from "../sasl_server_authenticator.ts";
import { userNamed } from "../principal.ts";
import { clientExchange, type Credentials } from "../sasl/client_exchange.ts";
import { bearerExchange } from "../sasl/oauthbearer.ts";
import { plainExchange } from "../sasl/plain.ts";
import {
  createScramCredential,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramCredential,
} from "../sasl/scram_keys.ts";
import { scramExchange, type ScramUsers } from "../sasl/scram_server.ts";
import { createUnsecuredTokenCheck } from "../sasl/tokens.ts";

export const PASSWORDS = new Map([["alice", "alice-secret"], ["mallory", "mallory-secret"]]);

/**
 * Precomputed credentials by mechanism and user, because deriving them in every test would be slow.
 */
const credentials = new Map<string, ScramCredential>();
for (const mechanism of SCRAM_MECHANISMS) {
  for (const [user, password] of PASSWORDS) {
    const salt = new TextEncoder().encode(user);
    const credential = await createScramCredential(mechanism, password, salt, SCRAM_ITERATIONS_MIN);
    credentials.set(`${mechanism.name}/${user}`, credential);
  }
}

/** The HMAC of the delegation token `token-1`, which alice owns. */
export const TOKEN_SECRET = "dG9rZW4=";

export const scramUsers: ScramUsers = {
  credentialOf: ({ name }, user) => credentials.get(`${name}/${user}`) ?? null,
  async tokenOf(mechanism, id) {
    if (id !== "token-1") return null;
    const credential = await createScramCredential(mechanism, TOKEN_SECRET, new Uint8Array([1]));
    return { ...credential, owner: userNamed("alice"), expiresMs: Infinity };
  },
};

export function testMechanisms(
  clock: Clock,
  { sessionMsMax = 0, random = new SeededRandom(1) as Random } = {},
): Map<string, SaslMechanism> {
  const rules = { subjectClaim: "sub", scopeClaim: "scope", requiredScopes: [], clockSkewMs: 0 };
  return new Map<string, SaslMechanism>([
    ["PLAIN", { createExchange: () => plainExchange(PASSWORDS), sessionMsMax }],
    ["OAUTHBEARER", {
      createExchange: () => bearerExchange(createUnsecuredTokenCheck(rules, clock)),
      sessionMsMax,
    }],
    ...SCRAM_MECHANISMS.map((mechanism): [string, SaslMechanism] => [
      mechanism.name,
      { createExchange: () => scramExchange(mechanism, scramUsers, random), sessionMsMax },
    ]),
  ]);
}

/** Runs a client exchange. Returns the session lifetime that the server reports. */
export async function runExchange(
  authenticator: SaslServerAuthenticator,
  mechanism: string,
  credentials: Credentials,
): Promise<number> {
  const result = authenticator.handshake(mechanism);
  if (result !== "started") throw new Error(result);
  const client = clientExchange(mechanism, credentials, new SeededRandom(2));
  let reply: Uint8Array = new Uint8Array();
  let sessionMs = 0;
  for (;;) {
    const message = await client.next(reply);
    if (message === null) return sessionMs;
    ({ bytes: reply, sessionMs } = await authenticator.token(message));
  }
}
