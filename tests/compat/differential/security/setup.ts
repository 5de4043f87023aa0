/**
 * Broker configs for authentication and authorization, and a helper that runs test cases as a user.
 */
import { systemRandom } from "../../../../lib/random.ts";
import { type SaslCredentials } from "../../../../security/sasl/client_authentication.ts";
import { secureConnect } from "../../../../security/secure_connect.ts";
import { Target } from "../target.ts";

const MODULES = "org.apache.kafka.common.security";

export const USERS = ["admin", "alice", "bob", "carol", "dave", "erin"] as const;
export type User = (typeof USERS)[number];

export const passwordOf = (user: string) => `${user}-secret`;

const plainUsers = USERS.map((user) => `user_${user}="${passwordOf(user)}"`).join(" ");
const JAAS = "listener.name.plaintext";

/** Enables SASL on the listener named PLAINTEXT, which all test cases use. */
export const SECURITY_CONFIGS: Readonly<Record<string, string>> = {
  "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
  "sasl.mechanism.inter.broker.protocol": "PLAIN",
  [`${JAAS}.plain.sasl.jaas.config`]:
    `${MODULES}.plain.PlainLoginModule required username="admin" password="${
      passwordOf("admin")
    }" ${plainUsers};`,
  [`${JAAS}.scram-sha-256.sasl.jaas.config`]: `${MODULES}.scram.ScramLoginModule required;`,
  [`${JAAS}.oauthbearer.sasl.jaas.config`]:
    `${MODULES}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="admin";`,
  // OAUTHBEARER sessions expire with their token, and PLAIN sessions never expire.
  [`${JAAS}.scram-sha-256.connections.max.reauth.ms`]: "3000",
  "connection.failed.authentication.delay.ms": "0",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  // The controller listener does not authenticate.
  "super.users": "User:admin;User:ANONYMOUS",
  "delegation.token.secret.key": "compat",
  // The member of a share group sends no heartbeats while the test cases run.
  "group.share.session.timeout.ms": "3600000",
  "group.share.max.session.timeout.ms": "3600000",
};

/** Runs test cases as `user` and appends the username to their labels. */
export async function asUser(
  target: Target,
  user: User,
  run: (target: Target) => Promise<void>,
): Promise<void> {
  const { name, host, port, controllerPort } = target;
  const credentials: SaslCredentials = { mechanism: "PLAIN", user, password: passwordOf(user) };
  const connect = secureConnect(
    Deno.connect,
    { tls: null, credentials: () => credentials },
    systemRandom,
  );
  const userTarget = new Target(name, host, port, controllerPort, connect);
  try {
    await run(userTarget);
  } finally {
    userTarget.close();
  }
  for (const response of userTarget.responses) {
    target.responses.push({ ...response, label: `${response.label}, as ${user}` });
  }
}
