/** Session expiration and reauthentication (KIP-368). */
import {
  authenticate,
  authenticateWith,
  getApiVersions,
  getPrincipal,
  getTopicCount,
  handshake,
  sleepStep,
  type Step,
} from "./sasl_steps.ts";
import { bearerToken, VALID_PLAIN_MESSAGE } from "./sasl_messages.ts";
import { passwordOf } from "./setup.ts";

/** Lifetime of a session that the test lets expire, in seconds. */
const SHORT_S = 3;
/** Delays that exceed the short session lifetime and the minimum reauthentication interval. */
const EXPIRATION_WAIT_MS = 4_500;
const REPEAT_MS = 1_100;

const LONG_S = 3_600;

const byToken = (user: string, lifetimeS = LONG_S): Step => (connection) => {
  const exp = Math.ceil(Date.now() / 1000) + lifetimeS;
  const password = bearerToken({ sub: user, iat: exp - lifetimeS - 10, exp });
  return authenticateWith({ mechanism: "OAUTHBEARER", user, password })(connection);
};

const byPassword = (user: string, mechanism = "PLAIN"): Step =>
  authenticateWith({ mechanism, user, password: passwordOf(user) });

const wrongPassword = authenticateWith({
  mechanism: "SCRAM-SHA-256",
  user: "alice",
  password: "x",
});

type SessionCases = Generator<[title: string, ...steps: Step[]]>;

const alice = byToken("alice");

export function* sessionCases(): SessionCases {
  yield* reauthenticationCases();
  yield* expirationCases();
  yield* passwordCases();
}

function* reauthenticationCases(): SessionCases {
  yield ["a session by token", alice, getPrincipal];
  yield ["a session by PLAIN", byPassword("alice"), getPrincipal];
  yield ["a session by SCRAM", byPassword("alice", "SCRAM-SHA-256"), getPrincipal];
  yield ["reauthenticate as the same user", alice, alice, getPrincipal];
  yield ["reauthenticate as another user", alice, byToken("bob"), getPrincipal];
  yield ["reauthenticate with another mechanism", alice, byPassword("alice"), getPrincipal];
  yield ["reauthenticate with an unknown mechanism", alice, handshake("X"), getPrincipal];
  yield ["reauthenticate with handshake v0", alice, handshake("OAUTHBEARER", 0), getTopicCount];
  yield ["reauthenticate twice immediately", alice, alice, alice, getPrincipal];
  yield [
    "reauthenticate twice with a delay",
    alice,
    alice,
    sleepStep(REPEAT_MS),
    alice,
    getPrincipal,
  ];
  yield [
    "reauthenticate with garbage",
    alice,
    handshake("OAUTHBEARER"),
    authenticate("x"),
    getTopicCount,
  ];
  yield ["reauthenticate with an expired token", alice, byToken("alice", -LONG_S), getTopicCount];
  yield [
    "request during reauthentication",
    alice,
    handshake("OAUTHBEARER"),
    getTopicCount,
    getTopicCount,
  ];
  yield [
    "ApiVersions during reauthentication",
    alice,
    handshake("OAUTHBEARER"),
    getApiVersions,
    getTopicCount,
  ];
  yield ["a message without a handshake", alice, authenticate(VALID_PLAIN_MESSAGE), getTopicCount];
}

function* expirationCases(): SessionCases {
  const short = byToken("alice", SHORT_S);
  yield [
    "request after expiration",
    short,
    getTopicCount,
    sleepStep(EXPIRATION_WAIT_MS),
    getTopicCount,
  ];
  yield ["ApiVersions after expiration", short, sleepStep(EXPIRATION_WAIT_MS), getApiVersions];
  yield [
    "reauthenticate after expiration",
    short,
    sleepStep(EXPIRATION_WAIT_MS),
    alice,
    getPrincipal,
  ];
  yield [
    "reauthenticate before expiration",
    short,
    alice,
    sleepStep(EXPIRATION_WAIT_MS),
    getPrincipal,
  ];
}

function* passwordCases(): SessionCases {
  yield [
    "PLAIN again, without expiration",
    byPassword("alice"),
    byPassword("alice"),
    getTopicCount,
  ];
  const scram = byPassword("alice", "SCRAM-SHA-256");
  yield ["SCRAM again", scram, scram, getPrincipal];
  yield ["SCRAM again as another user", scram, byPassword("bob", "SCRAM-SHA-256"), getPrincipal];
  yield ["SCRAM again with a wrong password", scram, wrongPassword, getPrincipal];
  yield ["SCRAM, then a token", scram, alice, getPrincipal];
  yield ["SCRAM after expiration", scram, sleepStep(EXPIRATION_WAIT_MS), getPrincipal];
  yield ["SCRAM again after expiration", scram, sleepStep(EXPIRATION_WAIT_MS), scram, getPrincipal];
  yield [
    "SCRAM, then PLAIN",
    byPassword("alice", "SCRAM-SHA-256"),
    handshake("PLAIN"),
    getTopicCount,
  ];
}
