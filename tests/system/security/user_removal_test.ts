/** Removing a user, through any interface, ends every credential that acts as them. */
import { run } from "../../../cli/testing/run.ts";
import { setPassword } from "../../../client/admin/scram_passwords.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { CreateDelegationToken } from "../../../protocol/messages/38_create_delegation_token.ts";
import { DescribeUserScramCredentials } from "../../../protocol/messages/50_describe_user_scram_credentials.ts";
import { AlterUserScramCredentials } from "../../../protocol/messages/51_alter_user_scram_credentials.ts";
import { authenticateClient } from "../../../security/sasl/client_authentication.ts";
import { SaslAuthenticationError } from "../../../security/sasl/exchange.ts";
import { SCRAM_MECHANISMS } from "../../../security/sasl/scram_keys.ts";
import { basic, bearer } from "../../support/credentials.ts";
import { StreamsFixture } from "../revocation/streams.ts";

const [SCRAM_SHA_256, SCRAM_SHA_512] = SCRAM_MECHANISMS;

const ADMIN = basic("admin", "admin-secret");

const CONFIGS = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0",
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
  "delegation.token.secret.key": "secret",
  "super.users": "User:admin;User:ANONYMOUS;User:cli;User:console;User:kafka",
};

const takhin = ({ node }: StreamsFixture, ...args: string[]) =>
  run(...args, `-b127.0.0.1:${node.broker.listeners[1].port}`);

/** Creates a user with other credentials, and returns a function that lists the valid ones. */
async function addUser(fixture: StreamsFixture, user: string): Promise<() => Promise<string[]>> {
  const { credentials, node } = fixture;
  await setPassword(credentials.client, user, "p");
  const key = bearer(await credentials.createKey(`${user}-key`, { user }));
  const session = await fixture.session(key);
  const mechanism = SCRAM_SHA_256.name;
  const client = await node.connect();
  await authenticateClient(client, { mechanism, user, password: "p" }, systemRandom);
  const tokenFor = async (ownerPrincipalName: string): Promise<() => Promise<boolean>> => {
    const request = { ownerPrincipalType: "User", ownerPrincipalName, maxLifetimeMs: -1 };
    const { tokenId, hmac } = await client.request(CreateDelegationToken, 3, request);
    const login = { mechanism, user: tokenId, password: hmac.toBase64(), isToken: true };
    return async () =>
      await authenticateClient(await node.connect(), login, systemRandom).then(
        () => true,
        (error) => {
          if (error instanceof SaslAuthenticationError) return false;
          throw error;
        },
      );
  };
  const checks = {
    "key": async () => await fixture.status(key, "GET", "/session") === 200,
    "session": async () => await fixture.status(session, "GET", "/session") === 200,
    "own token": await tokenFor(user),
    "requested token": await tokenFor("another"),
  };
  return async () => {
    const valid: string[] = [];
    for (const [name, isValid] of Object.entries(checks)) if (await isValid()) valid.push(name);
    return valid;
  };
}

const ALL = ["key", "session", "own token", "requested token"];

async function deleteCredential(fixture: StreamsFixture, name: string, mechanism: number) {
  const request = { deletions: [{ name, mechanism }] };
  const { results } = await fixture.credentials.client.request(AlterUserScramCredentials, request);
  assertEquals(results[0].errorCode, 0);
}

const REMOVALS: Readonly<Record<string, (fixture: StreamsFixture) => Promise<void>>> = {
  async cli(fixture) {
    for (const flags of [["--dry-run"], []]) {
      const { code, out } = await takhin(fixture, "user", "remove", "cli", ...flags);
      assertEquals(code, 0);
      assertStringIncludes(out, "API keys that this revokes: cli-key\n");
    }
  },
  async console(fixture) {
    for (const query of ["?dryRun=true", ""]) {
      const response = await fixture.fetch(ADMIN, "DELETE", `/api/v1/users/console${query}`);
      assertEquals((await response.json()).warnings[0].values, { keys: "console-key" });
    }
  },
  async kafka(fixture) {
    for (const { code } of SCRAM_MECHANISMS) {
      await deleteCredential(fixture, "kafka", code);
    }
  },
};

Deno.test("user removal: every interface revokes that user's keys, tokens and sessions, for good", async () => {
  await using fixture = await StreamsFixture.start(CONFIGS);
  const users = new Map<string, () => Promise<string[]>>();
  for (const user of Object.keys(REMOVALS)) users.set(user, await addUser(fixture, user));
  for (const [user, valid] of users) {
    assertEquals(await valid(), ALL, user);
    await REMOVALS[user](fixture);
    assertEquals(await valid(), [], user);
    await setPassword(fixture.credentials.client, user, "p");
    assertEquals(await valid(), [], user);
  }
});

Deno.test("user removal: a new password, or the deletion of one of two mechanisms, revokes nothing", async () => {
  await using fixture = await StreamsFixture.start(CONFIGS);
  const valid = await addUser(fixture, "cli");
  const { client } = fixture.credentials;
  await setPassword(client, "cli", "new");
  await deleteCredential(fixture, "cli", SCRAM_SHA_512.code);
  assertEquals(await valid(), ALL);

  // The console probes for a credential by deleting it, if its broker's metadata lacks the user.
  const request = client.request.bind(client);
  client.request = (api, ...rest) =>
    api.key === DescribeUserScramCredentials.key
      ? Promise.resolve({ errorCode: 0, results: [] } as never)
      : request(api, ...rest);
  await setPassword(client, "cli", "newer", { mechanism: SCRAM_SHA_512.name });
  assertEquals(await valid(), ALL);
});

Deno.test("user removal: a key cannot have a principal that only resembles a user's", async () => {
  const { code, err } = await run("api-key", "create", "k", "--role=read", "--principal=user:bob");
  assertEquals(code, 2);
  assertStringIncludes(err, "is not of the form User:NAME");
});
