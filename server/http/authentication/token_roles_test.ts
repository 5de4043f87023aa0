import { STRIMZI_VALIDATOR, UNSECURED_VALIDATOR } from "../../../config/security/sasl_classes.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { ConfigError } from "../../../config/parse.ts";
import { isUnknownSecurityKey } from "../../../config/security/keys.ts";
import { unsecuredToken } from "../../../security/sasl/token_source.ts";
import {
  EXPECTED_CLAIMS,
  IdentityProvider,
  jwksOf,
  SigningKey,
} from "../../../security/testing/identity_provider.ts";
import { SECURED } from "../../../tests/support/secured_broker.ts";
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";

const PREFIX = "listener.name.sasl_plaintext.oauthbearer";
const HANDLER = `${PREFIX}.sasl.server.callback.handler.class`;
const MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const CLAIM = "takhin.http.roles.claim";
const MAPPING = "takhin.http.roles.mapping";
const DN = "cn=Kafka Users, ou=groups,dc=example";
const KEY = new SigningKey("first");

const UNSECURED: Configs = { [HANDLER]: UNSECURED_VALIDATOR };
const BY_GROUPS: Configs = {
  [CLAIM]: "groups",
  [MAPPING]: `admin:/teams/platform,write:urn:example:writers; read:${DN}, view:staff,view:both,` +
    "write:both,read:42,write:cn=Doe\\, J,ou=groups",
};

const start = (configs: Configs) =>
  TestBroker.start({
    ...SECURED,
    "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
    "super.users": "User:admin;User:carol",
    ...configs,
  }, { httpAddress: "127.0.0.1:0" });

function claims(extra: object): Record<string, unknown> {
  const now = Math.floor(Date.now() / 1000);
  return {
    sub: "carol",
    iss: "issuer",
    aud: "kafka",
    typ: "Bearer",
    iat: now,
    exp: now + 600,
    ...extra,
  };
}

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const unsigned = (extra: object) => bearer(unsecuredToken(claims(extra), systemClock));

async function send({ broker }: TestBroker, path: string, init: RequestInit) {
  const response = await fetch(broker.httpUrl + path, init);
  return { status: response.status, headers: response.headers, text: await response.text() };
}

/** Returns the caller's role, or the status of the rejection. */
async function roleOf(node: TestBroker, headers: HeadersInit): Promise<string | number> {
  const { status, text } = await send(node, "/session", { headers });
  return status === 200 ? JSON.parse(text).role : status;
}

const loggedReasons = ({ logger }: TestBroker) =>
  logger.lines.filter(({ message }) => message === "login refused")
    .map(({ fields }) => String(fields.reason));

Deno.test("token roles: the highest role of the claim's exact values applies", async () => {
  await using node = await start({ ...UNSECURED, ...BY_GROUPS });
  const cases = [
    { groups: "staff", role: "view", why: "a single value" },
    { groups: [DN], role: "read", why: "a DN with commas" },
    {
      groups: ["other", 1, null, "urn:example:writers"],
      role: "write",
      why: "a value with colons, among unmapped ones",
    },
    { groups: ["both"], role: "write", why: "a value with two roles" },
    { groups: [42], role: "read", why: "a number" },
    { groups: ["cn=Doe\\, J,ou=groups"], role: "write", why: "a DN with an escaped comma" },
    {
      groups: ["staff", "/teams/platform", DN],
      role: "admin",
      why: "the highest of several roles",
    },
  ];
  for (const { groups, role, why } of cases) {
    assertEquals(await roleOf(node, unsigned({ groups })), role, why);
  }
  const absent = [undefined, null, "", []];
  const inexact = ["admin", "Staff", " staff", "staff,both", "/teams", "constructor"];
  const nested = [[["staff"]], { staff: true }];
  for (const groups of [...absent, ...inexact, ...nested]) {
    assertEquals(await roleOf(node, unsigned({ groups })), 403, JSON.stringify(groups));
  }
  assertEquals(await roleOf(node, { authorization: `Basic ${btoa("bob:bob-secret")}` }), "admin");
});

Deno.test("token roles: the claim can be nested, or have dots in its name", async () => {
  const url = "https://example.org/roles";
  const cases = {
    "realm_access.roles": { realm_access: { roles: ["staff"] } },
    [url]: { [url]: ["staff"] },
  };
  for (const [claim, extra] of Object.entries(cases)) {
    await using node = await start({ ...UNSECURED, ...BY_GROUPS, [CLAIM]: claim });
    assertEquals(await roleOf(node, unsigned(extra)), "view");
    assertEquals(await roleOf(node, unsigned({ groups: ["staff"], realm_access: null })), 403);
  }
});

Deno.test("token roles: Kafka's and Strimzi's validators apply them, and log why a token is invalid", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const validators: Configs[] = [
    { "sasl.oauthbearer.jwks.endpoint.url": provider.url, ...EXPECTED_CLAIMS },
    {
      [HANDLER]: STRIMZI_VALIDATOR,
      [`${PREFIX}.sasl.jaas.config`]:
        `${MODULE} oauth.valid.issuer.uri="issuer" oauth.jwks.endpoint.uri="${provider.url}";`,
    },
  ];
  for (const validator of validators) {
    await using node = await start({ ...validator, ...BY_GROUPS });
    const token = KEY.sign(claims({ groups: ["staff"], iss: "other" }));
    const { status, text } = await send(node, "/session", { headers: bearer(token) });
    assertEquals(status, 401);
    assertEquals(JSON.parse(text).message, "Authentication failed: invalid credentials.");
    assertEquals(loggedReasons(node), ["the token is not valid: the token's issuer is not issuer"]);
    assertEquals(await roleOf(node, bearer(KEY.sign(claims({ groups: ["staff"] })))), "view");
    assertEquals(await roleOf(node, bearer(KEY.sign(claims({})))), 403);
  }
});

Deno.test("token roles: a local client needs credentials even without an authorizer", async () => {
  await using node = await start({
    ...UNSECURED,
    ...BY_GROUPS,
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0",
    "authorizer.class.name": "",
    "super.users": "",
  });
  assertEquals(await roleOf(node, {}), 401);
});

Deno.test("token roles: without the keys, every token has the admin role", async () => {
  await using node = await start(UNSECURED);
  assertEquals(await roleOf(node, unsigned({ groups: ["staff"] })), "admin");
});

Deno.test("token roles: a session has the role of the token that started it", async () => {
  await using node = await start({ ...UNSECURED, ...BY_GROUPS });
  const logIn = (groups: string) =>
    send(node, "/session", { method: "POST", headers: unsigned({ groups }) });
  const [cookie] = (await logIn("staff")).headers.getSetCookie()[0].split(";");
  assertEquals(await roleOf(node, { cookie }), "view");
  const denied = await logIn("other");
  assertEquals(denied.status, 403);
  assertEquals(denied.headers.getSetCookie(), []);
});

Deno.test("token roles: a token without a role is denied without a delay, and the reason is logged", async () => {
  // With the delay of a failed authentication, this test would time out.
  const delay = { "connection.failed.authentication.delay.ms": "590000" };
  await using node = await start({ ...UNSECURED, ...BY_GROUPS, ...delay });
  const { status, text } = await send(node, "/session", { headers: unsigned({ groups: "other" }) });
  assertEquals(status, 403);
  assertMatch(JSON.parse(text).message, /^User:carol has no role: .* "groups" claim /);
  assertEquals(await roleOf(node, unsigned({})), 403);
  const [unmapped, missing] = loggedReasons(node);
  assertMatch(unmapped, /^User:carol has no role: no value of the token's "groups" claim is in/);
  assertEquals(missing, 'User:carol has no role: the token has no "groups" claim');
});

Deno.test("token roles: an incomplete or ineffective configuration stops the start", async () => {
  const cases: [Configs, string][] = [
    [{ [CLAIM]: "groups" }, "must be set together"],
    [{ [MAPPING]: "view:staff" }, "must be set together"],
    [{ ...BY_GROUPS, [MAPPING]: "" }, "ROLE:VALUE"],
    [{ ...BY_GROUPS, [CLAIM]: "" }, CLAIM],
    [{ ...BY_GROUPS, [MAPPING]: "view:staff,owner:platform" }, 'entry "owner:platform"'],
    [{ ...BY_GROUPS, [MAPPING]: "view:staff,admin:" }, "ROLE:VALUE"],
    [{ ...BY_GROUPS, [MAPPING]: "staff=view" }, "ROLE:VALUE"],
    ...["admin:a,view:b,", "admin:a,b,view:c", "admin:a view:c", "admin:a,view=c", "admin:a; staff"]
      .map((mapping): [Configs, string] => [{ ...BY_GROUPS, [MAPPING]: mapping }, "ROLE:VALUE"]),
    [{ ...BY_GROUPS, "takhin.http.auth": "none" }, "takhin.http.auth"],
    [{ ...BY_GROUPS, "sasl.enabled.mechanisms": "PLAIN" }, "OAUTHBEARER"],
  ];
  for (const [configs, message] of cases) {
    await assertRejects(() => start({ ...UNSECURED, ...configs }), ConfigError, message);
  }
  for (const key of ["takhin.http.role.claim", "takhin.http.roles"]) {
    assertEquals(isUnknownSecurityKey(key, "groups"), true, key);
  }
});

Deno.test("logout: the response has the URL that ends the proxy's session", async () => {
  await using node = await start({ ...UNSECURED, "takhin.http.logout.url": "/oauth2/sign_out" });
  const { status, text } = await send(node, "/session", { method: "DELETE" });
  assertEquals(status, 200);
  assertEquals(JSON.parse(text), { logoutUrl: "/oauth2/sign_out" });
});
