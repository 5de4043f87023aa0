/** Valid, invalid and malformed authentication attempts for every SASL mechanism. */
import { ClientConnection, ConnectionError } from "../../../../peers/connection.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import { SaslAuthenticate } from "../../../../protocol/messages/36_sasl_authenticate.ts";
import {
  AlterUserScramCredentials,
} from "../../../../protocol/messages/51_alter_user_scram_credentials.ts";
import { saltPassword, SCRAM_SHA_256 } from "../../../../security/sasl/scram_keys.ts";
import type { Target } from "../target.ts";
import { TIMEOUT_MS } from "../target.ts";
import { askTopics, askVersions, askWho, logIn, say, shake, type Step } from "./login_steps.ts";
import { oldLogin } from "./old_logins.ts";
import { sessionTalks } from "./sessions.ts";
import { bearerMessages, bytesOf, GOOD, PLAIN, PROOFS, SCRAM } from "./login_messages.ts";
import { asUser, passwordOf } from "./setup.ts";

/** Sends a valid client-first message, then the given client-final message. */
const prove = (final: (nonce: string) => string): Step => async (connection) => {
  const { authBytes } = await connection.request(SaslAuthenticate, 2, {
    authBytes: bytesOf(SCRAM.good),
  });
  const [, nonce = ""] = /r=([^,]+)/.exec(new TextDecoder().decode(authBytes)) ?? [];
  return say(final(nonce))(connection);
};

function* talks(): Generator<[title: string, ...steps: Step[]]> {
  for (const mechanism of ["PLAIN", "SCRAM-SHA-512", "plain", ""]) {
    yield [`handshake for "${mechanism}"`, shake(mechanism), askTopics];
  }
  yield ["unknown mechanism, old version", shake("X", 0), askTopics];
  const mechanisms = {
    "PLAIN": PLAIN,
    "SCRAM-SHA-256": SCRAM,
    "OAUTHBEARER": bearerMessages(Date.now() / 1000 | 0),
  };
  for (const [mechanism, messages] of Object.entries(mechanisms)) {
    for (const [title, message] of Object.entries(messages)) {
      yield [`${mechanism}, ${title}`, shake(mechanism), say(message), askTopics];
    }
  }
  for (const [title, final] of Object.entries(PROOFS)) {
    yield [`SCRAM-SHA-256, ${title}`, shake("SCRAM-SHA-256"), prove(final), askTopics];
  }
  for (const user of ODD_NAMES) {
    const login = { mechanism: "SCRAM-SHA-256", user, password: passwordOf(user) };
    yield [`SCRAM-SHA-256, as "${user}"`, logIn(login), askWho];
  }
  for (const version of [0, 1]) {
    yield [`PLAIN, version ${version}`, shake("PLAIN"), say(GOOD, version), askTopics];
  }
  yield ["versions first", askVersions, shake("PLAIN"), say(GOOD), askVersions, askTopics];
  yield ["versions twice", askVersions, askVersions];
  yield ["versions after the handshake", shake("PLAIN"), askVersions, say(GOOD)];
  yield ["request without authentication", askTopics];
  yield ["request after the handshake", shake("PLAIN"), askTopics, say(GOOD)];
  yield ["no handshake", say(GOOD)];
  yield ["two handshakes", shake("PLAIN"), shake("PLAIN")];
  yield ["handshake after authentication", shake("PLAIN"), say(GOOD), shake("PLAIN"), askTopics];
  yield ["authenticate twice", shake("PLAIN"), say(GOOD), say(GOOD), askTopics];
}

/** SCRAM usernames that are, or might be, escaped on the wire. */
const ODD_NAMES = ["a,b", "a=b", "a=2Cb", "zoë", " a b ", "User:a", "*", "a/b@C"];

/** Creates SCRAM credentials for alice, bob and the unusual usernames. */
async function prepare(admin: Target): Promise<void> {
  const salt = bytesOf("salt");
  const upsertions = await Promise.all(["alice", "bob", ...ODD_NAMES].map(async (name) => {
    const saltedPassword = await saltPassword(SCRAM_SHA_256, passwordOf(name), salt, 4096);
    return { name, mechanism: 1, iterations: 4096, salt, saltedPassword };
  }));
  await admin.ask("users", AlterUserScramCredentials, 0, { upsertions });
}

const OLD_LOGINS: readonly (readonly [title: string, mechanism: string, ...messages: string[]])[] =
  [
    ["PLAIN", "PLAIN", PLAIN.good],
    ["PLAIN, wrong password", "PLAIN", PLAIN["wrong password"]],
    ["PLAIN, nothing", "PLAIN", ""],
    ["PLAIN, twice", "PLAIN", PLAIN.good, PLAIN.good],
    ["SCRAM, first message only", "SCRAM-SHA-256", SCRAM.good],
    ["SCRAM, unknown user", "SCRAM-SHA-256", SCRAM["unknown user"]],
    ["SCRAM, wrong proof", "SCRAM-SHA-256", SCRAM.good, "c=biws,r=abc,p=AAAA"],
    ["OAUTHBEARER, garbage", "OAUTHBEARER", "x"],
    ["OAUTHBEARER, expired", "OAUTHBEARER", bearerMessages(0).expired, "\x01"],
    ["an unknown mechanism", "X", PLAIN.good],
    ["no message", "PLAIN"],
  ];

/** Number of concurrent clients. Some of them wait for their session to expire. */
const CLIENTS = 8;

export async function askLogins(target: Target): Promise<void> {
  await asUser(target, "admin", prepare);
  const waiting = [...talks(), ...sessionTalks()];
  const answers = new Map(waiting.map(([title]): [string, Json] => [title, null]));
  const work = async () => {
    for (let talk = waiting.shift(); talk !== undefined; talk = waiting.shift()) {
      const [title, ...steps] = talk;
      answers.set(title, await answersTo(steps, target));
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, work));
  for (const [title, answer] of answers) {
    await target.keep(`authentication: ${title}`, title, answer);
  }
  for (const [title, mechanism, ...messages] of OLD_LOGINS) {
    await target.keep(
      `legacy authentication: ${title}`,
      title,
      await oldLogin(target, mechanism, messages),
    );
  }
}

/** Runs the steps on a new connection and returns their results. Stops if the connection closes. */
async function answersTo(steps: readonly Step[], { host, port }: Target): Promise<Json> {
  const connection = await ClientConnection.connect({ host, port, requestTimeoutMs: TIMEOUT_MS });
  const answers: Json[] = [];
  try {
    for (const step of steps) answers.push(await step(connection));
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    answers.push("(connection closed)");
  } finally {
    connection.close();
  }
  return answers;
}
