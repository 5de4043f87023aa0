/** Mechanisms with the users alice and mallory, and clients that log in with them: for tests. */
import type { Clock } from "../../lib/async/clock.ts";
import type { Random } from "../../lib/random.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { Login, LoginMechanism } from "../login.ts";
import { userNamed } from "../principal.ts";
import { clientExchange, type Credentials } from "../sasl/client_exchange.ts";
import { bearerExchange } from "../sasl/oauthbearer.ts";
import { plainExchange } from "../sasl/plain.ts";
import {
  makeScramCredential,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramCredential,
} from "../sasl/scram_keys.ts";
import { scramExchange, type ScramUsers } from "../sasl/scram_server.ts";
import { unsecuredTokens } from "../sasl/tokens.ts";

export const PASSWORDS = new Map([["alice", "alice-secret"], ["mallory", "mallory-secret"]]);

/** The user's credentials, by mechanism and name: they take long to make, and tests begin often. */
const credentials = new Map<string, ScramCredential>();
for (const mechanism of SCRAM_MECHANISMS) {
  for (const [user, password] of PASSWORDS) {
    const salt = new TextEncoder().encode(user);
    const made = await makeScramCredential(mechanism, password, salt, SCRAM_ITERATIONS_MIN);
    credentials.set(`${mechanism.name}/${user}`, made);
  }
}

/** Delegation tokens: `token-1` is alice's. */
export const TOKEN_SECRET = "dG9rZW4=";

export const scramUsers: ScramUsers = {
  credentialOf: ({ name }, user) => credentials.get(`${name}/${user}`) ?? null,
  async tokenOf(mechanism, id) {
    if (id !== "token-1") return null;
    const made = await makeScramCredential(mechanism, TOKEN_SECRET, new Uint8Array([1]));
    return { ...made, owner: userNamed("alice"), expiresMs: Infinity };
  },
};

export function testMechanisms(
  clock: Clock,
  { sessionMsMax = 0, random = new SeededRandom(1) as Random } = {},
): Map<string, LoginMechanism> {
  const rules = { subjectClaim: "sub", scopeClaim: "scope", requiredScopes: [], clockSkewMs: 0 };
  return new Map<string, LoginMechanism>([
    ["PLAIN", { begin: () => plainExchange(PASSWORDS), sessionMsMax }],
    ["OAUTHBEARER", { begin: () => bearerExchange(unsecuredTokens(rules, clock)), sessionMsMax }],
    ...SCRAM_MECHANISMS.map((mechanism): [string, LoginMechanism] => [
      mechanism.name,
      { begin: () => scramExchange(mechanism, scramUsers, random), sessionMsMax },
    ]),
  ]);
}

/** Logs in as a client does. Returns how long the session lasts, as the client is told. */
export async function logIn(
  login: Login,
  mechanism: string,
  credentials: Credentials,
): Promise<number> {
  const result = login.handshake(mechanism);
  if (result !== "begun") throw new Error(result);
  const client = clientExchange(mechanism, credentials, new SeededRandom(2), "localhost");
  let reply: Uint8Array = new Uint8Array();
  let sessionMs = 0;
  for (;;) {
    const message = await client.next(reply);
    if (message === null) return sessionMs;
    ({ bytes: reply, sessionMs } = await login.token(message));
  }
}
