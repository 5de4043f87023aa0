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
import { untilMetadataApplied } from "../topics_setup.ts";
import {
  authenticate,
  authenticateWith,
  getApiVersions,
  getPrincipal,
  getTopicCount,
  handshake,
  type Step,
} from "./sasl_steps.ts";
import { legacyAuthentication } from "./legacy_authentication.ts";
import { sessionCases } from "./sessions.ts";
import {
  bearerMessages,
  bytesOf,
  PLAIN,
  PROOFS,
  SCRAM,
  VALID_PLAIN_MESSAGE,
} from "./sasl_messages.ts";
import { asUser, passwordOf } from "./setup.ts";

/** Sends a valid client-first message, then the given client-final message. */
const prove = (final: (nonce: string) => string): Step => async (connection) => {
  const { authBytes } = await connection.request(SaslAuthenticate, 2, {
    authBytes: bytesOf(SCRAM.good),
  });
  const [, nonce = ""] = /r=([^,]+)/.exec(new TextDecoder().decode(authBytes)) ?? [];
  return authenticate(final(nonce))(connection);
};

function* authenticationCases(): Generator<[title: string, ...steps: Step[]]> {
  for (const mechanism of ["PLAIN", "SCRAM-SHA-512", "plain", ""]) {
    yield [`handshake for "${mechanism}"`, handshake(mechanism), getTopicCount];
  }
  yield ["unknown mechanism, old version", handshake("X", 0), getTopicCount];
  const mechanisms = {
    "PLAIN": PLAIN,
    "SCRAM-SHA-256": SCRAM,
    "OAUTHBEARER": bearerMessages(Date.now() / 1000 | 0),
  };
  for (const [mechanism, messages] of Object.entries(mechanisms)) {
    for (const [title, message] of Object.entries(messages)) {
      yield [`${mechanism}, ${title}`, handshake(mechanism), authenticate(message), getTopicCount];
    }
  }
  for (const [title, final] of Object.entries(PROOFS)) {
    yield [`SCRAM-SHA-256, ${title}`, handshake("SCRAM-SHA-256"), prove(final), getTopicCount];
  }
  for (const user of UNUSUAL_NAMES) {
    const credentials = { mechanism: "SCRAM-SHA-256", user, password: passwordOf(user) };
    yield [`SCRAM-SHA-256, as "${user}"`, authenticateWith(credentials), getPrincipal];
  }
  for (const version of [0, 1]) {
    yield [
      `PLAIN, version ${version}`,
      handshake("PLAIN"),
      authenticate(VALID_PLAIN_MESSAGE, version),
      getTopicCount,
    ];
  }
  yield [
    "versions first",
    getApiVersions,
    handshake("PLAIN"),
    authenticate(VALID_PLAIN_MESSAGE),
    getApiVersions,
    getTopicCount,
  ];
  yield ["versions twice", getApiVersions, getApiVersions];
  yield [
    "versions after the handshake",
    handshake("PLAIN"),
    getApiVersions,
    authenticate(VALID_PLAIN_MESSAGE),
  ];
  yield ["request without authentication", getTopicCount];
  yield [
    "request after the handshake",
    handshake("PLAIN"),
    getTopicCount,
    authenticate(VALID_PLAIN_MESSAGE),
  ];
  yield ["no handshake", authenticate(VALID_PLAIN_MESSAGE)];
  yield ["two handshakes", handshake("PLAIN"), handshake("PLAIN")];
  yield [
    "handshake after authentication",
    handshake("PLAIN"),
    authenticate(VALID_PLAIN_MESSAGE),
    handshake("PLAIN"),
    getTopicCount,
  ];
  yield [
    "authenticate twice",
    handshake("PLAIN"),
    authenticate(VALID_PLAIN_MESSAGE),
    authenticate(VALID_PLAIN_MESSAGE),
    getTopicCount,
  ];
}

/** SCRAM usernames that are, or might be, escaped on the wire. */
const UNUSUAL_NAMES = ["a,b", "a=b", "a=2Cb", "zoë", " a b ", "User:a", "*", "a/b@C"];

/** Creates SCRAM credentials for alice, bob and the unusual usernames. */
async function prepare(admin: Target): Promise<void> {
  const salt = bytesOf("salt");
  const upsertions = await Promise.all(["alice", "bob", ...UNUSUAL_NAMES].map(async (name) => {
    const saltedPassword = await saltPassword(SCRAM_SHA_256, passwordOf(name), salt, 4096);
    return { name, mechanism: 1, iterations: 4096, salt, saltedPassword };
  }));
  await admin.send("users", AlterUserScramCredentials, 0, { upsertions });
  await untilMetadataApplied(admin);
}

const LEGACY_CASES:
  readonly (readonly [title: string, mechanism: string, ...messages: string[]])[] = [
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

export async function testAuthentication(target: Target): Promise<void> {
  await asUser(target, "admin", prepare);
  const waiting = [...authenticationCases(), ...sessionCases()];
  const responses = new Map(waiting.map(([title]): [string, Json] => [title, null]));
  const work = async () => {
    for (let run = waiting.shift(); run !== undefined; run = waiting.shift()) {
      const [title, ...steps] = run;
      responses.set(title, await runSteps(steps, target));
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, work));
  for (const [title, response] of responses) {
    await target.save(`authentication: ${title}`, title, response);
  }
  for (const [title, mechanism, ...messages] of LEGACY_CASES) {
    await target.save(
      `legacy authentication: ${title}`,
      title,
      await legacyAuthentication(target, mechanism, messages),
    );
  }
}

/** Runs the steps on a new connection and returns their results. Stops if the connection closes. */
async function runSteps(steps: readonly Step[], { host, port }: Target): Promise<Json> {
  const connection = await ClientConnection.connect({ host, port, requestTimeoutMs: TIMEOUT_MS });
  const responses: Json[] = [];
  try {
    for (const step of steps) responses.push(await step(connection));
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    responses.push("(connection closed)");
  } finally {
    connection.close();
  }
  return responses;
}
