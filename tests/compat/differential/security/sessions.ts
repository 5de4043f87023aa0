/** Session expiration and reauthentication (KIP-368). */
import {
  askTopics,
  askVersions,
  askWho,
  logIn,
  pause,
  say,
  shake,
  type Step,
} from "./login_steps.ts";
import { bearerToken, GOOD } from "./login_messages.ts";
import { passwordOf } from "./setup.ts";

/** Lifetime of a session that the test lets expire, in seconds. */
const SHORT_S = 3;
/** Delays that exceed the short session lifetime and the minimum reauthentication interval. */
const OVER_MS = 4_500;
const REPEAT_MS = 1_100;

const LONG_S = 3_600;

const byToken = (user: string, lifetimeS = LONG_S): Step => (connection) => {
  const exp = Math.ceil(Date.now() / 1000) + lifetimeS;
  const password = bearerToken({ sub: user, iat: exp - lifetimeS - 10, exp });
  return logIn({ mechanism: "OAUTHBEARER", user, password })(connection);
};

const byPassword = (user: string, mechanism = "PLAIN"): Step =>
  logIn({ mechanism, user, password: passwordOf(user) });

const wrongPassword = logIn({ mechanism: "SCRAM-SHA-256", user: "alice", password: "x" });

export function* sessionTalks(): Generator<[title: string, ...steps: Step[]]> {
  const alice = byToken("alice");
  yield ["a session by token", alice, askWho];
  yield ["a session by PLAIN", byPassword("alice"), askWho];
  yield ["a session by SCRAM", byPassword("alice", "SCRAM-SHA-256"), askWho];
  yield ["reauthenticate as the same user", alice, alice, askWho];
  yield ["reauthenticate as another user", alice, byToken("bob"), askWho];
  yield ["reauthenticate with another mechanism", alice, byPassword("alice"), askWho];
  yield ["reauthenticate with an unknown mechanism", alice, shake("X"), askWho];
  yield ["reauthenticate with handshake v0", alice, shake("OAUTHBEARER", 0), askTopics];
  yield ["reauthenticate twice immediately", alice, alice, alice, askWho];
  yield ["reauthenticate twice with a delay", alice, alice, pause(REPEAT_MS), alice, askWho];
  yield ["reauthenticate with garbage", alice, shake("OAUTHBEARER"), say("x"), askTopics];
  yield ["reauthenticate with an expired token", alice, byToken("alice", -LONG_S), askTopics];
  yield ["request during reauthentication", alice, shake("OAUTHBEARER"), askTopics, askTopics];
  yield [
    "ApiVersions during reauthentication",
    alice,
    shake("OAUTHBEARER"),
    askVersions,
    askTopics,
  ];
  yield ["a message without a handshake", alice, say(GOOD), askTopics];
  const short = byToken("alice", SHORT_S);
  yield ["request after expiration", short, askTopics, pause(OVER_MS), askTopics];
  yield ["ApiVersions after expiration", short, pause(OVER_MS), askVersions];
  yield ["reauthenticate after expiration", short, pause(OVER_MS), alice, askWho];
  yield ["reauthenticate before expiration", short, alice, pause(OVER_MS), askWho];
  yield ["PLAIN again, without expiration", byPassword("alice"), byPassword("alice"), askTopics];
  const scram = byPassword("alice", "SCRAM-SHA-256");
  yield ["SCRAM again", scram, scram, askWho];
  yield ["SCRAM again as another user", scram, byPassword("bob", "SCRAM-SHA-256"), askWho];
  yield ["SCRAM again with a wrong password", scram, wrongPassword, askWho];
  yield ["SCRAM, then a token", scram, alice, askWho];
  yield ["SCRAM after expiration", scram, pause(OVER_MS), askWho];
  yield ["SCRAM again after expiration", scram, pause(OVER_MS), scram, askWho];
  yield ["SCRAM, then PLAIN", byPassword("alice", "SCRAM-SHA-256"), shake("PLAIN"), askTopics];
}
