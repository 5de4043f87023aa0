import { pathToFileURL } from "node:url";
import { BrokerConfig } from "../../../config/broker_config.ts";
import { ListenerConfig } from "../../../config/listener_config.ts";
import { ConfigError } from "../../../config/parse.ts";
import { STRIMZI_VALIDATOR } from "../../../config/security/sasl_classes.ts";
import { assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { parseJwks } from "../../../lib/crypto/jwt.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import {
  EXPECTED_CLAIMS,
  IdentityProvider,
  jwksOf,
  SigningKey,
} from "../../testing/identity_provider.ts";
import { type CheckToken } from "../tokens.ts";
import { DOCUMENT_BYTES_MAX } from "./endpoint.ts";
import { JwksCache, JwksUnavailableError, REFRESH_WAIT_MS_MAX } from "./jwks_cache.ts";
import { JwksRegistry } from "./jwks_registry.ts";
import { tokenValidator } from "./validator.ts";

type Strings = Readonly<Record<string, string>>;
type Claims = Readonly<Record<string, unknown>>;

const KEY = new SigningKey("ec");
const NOW = Math.floor(new ManualClock().now() / 1000);
const VALID = {
  sub: "alice",
  iss: "issuer",
  aud: "kafka",
  typ: "Bearer",
  iat: NOW,
  exp: NOW + 900,
};

function setUp(environment: Strings = {}) {
  const clock = new ManualClock();
  const jwks = new JwksRegistry(clock, silentLog);
  const validator = (keys: Strings, options: Strings): CheckToken =>
    tokenValidator(
      ListenerConfig.of(new BrokerConfig(new Map(Object.entries(keys))), "external"),
      new Map(Object.entries(options)),
      { clock, jwks, files: systemFiles, environment: (name) => environment[name] },
    ).check;
  return {
    clock,
    validator,
    kafka: (url: string, options: Strings = {}) =>
      validator({
        "sasl.oauthbearer.jwks.endpoint.url": url,
        "sasl.oauthbearer.expected.audience": "kafka,other",
        "sasl.oauthbearer.expected.issuer": "issuer",
      }, options),
    strimzi: (url: string, options: Strings = {}) =>
      validator({ "sasl.server.callback.handler.class": STRIMZI_VALIDATOR }, {
        "oauth.jwks.endpoint.uri": url,
        "oauth.valid.issuer.uri": "issuer",
        ...options,
      }),
  };
}

/** The authenticated user, or null if the token is rejected. */
const userOf = (check: CheckToken, token: string): Promise<string | null> =>
  check(token).then(({ principal }) => principal.name, () => null);

async function assertUsers(check: CheckToken, cases: [Claims, string | null][]): Promise<void> {
  for (const [claims, user] of cases) {
    const token = KEY.sign({ ...VALID, ...claims });
    assertEquals(await userOf(check, token), user, Deno.inspect(claims));
  }
}

Deno.test("JWT validator: allow.unverified.audience applies only without an expected audience", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { validator } = setUp();
  const base = {
    ...EXPECTED_CLAIMS,
    "sasl.oauthbearer.jwks.endpoint.url": provider.url,
    "sasl.oauthbearer.expected.audience": "",
  };
  const allowing = { ...base, "sasl.oauthbearer.allow.unverified.audience": "true" };
  const expecting = { ...allowing, "sasl.oauthbearer.expected.audience": "other" };
  await assertUsers(validator(base, {}), [[{}, null], [{ aud: undefined }, "alice"]]);
  await assertUsers(validator(allowing, {}), [[{}, "alice"]]);
  await assertUsers(validator(expecting, {}), [[{}, null]]);
});

Deno.test("JWT validator: an issuer is required, unless allow.unverified.issuer waives it", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { validator } = setUp();
  const issuer = "sasl.oauthbearer.expected.issuer";
  const base = {
    ...EXPECTED_CLAIMS,
    "sasl.oauthbearer.jwks.endpoint.url": provider.url,
    [issuer]: "",
  };
  assertThrows(() => validator(base, {}), ConfigError, issuer);
  for (const prefix of ["", "listener.name.external."]) {
    const allowing = { ...base, [`${prefix}sasl.oauthbearer.allow.unverified.issuer`]: "true" };
    await assertUsers(validator(allowing, {}), [[{ iss: "any" }, "alice"]]);
    await assertUsers(validator({ ...allowing, [issuer]: "other" }, {}), [[{}, null]]);
  }
});

Deno.test("JWT validator: both validators reject invalid claims and signatures", async () => {
  const rsa = new SigningKey("rsa", "RS256");
  const encryption = new SigningKey("enc");
  await using provider = new IdentityProvider(
    jwksOf(KEY, rsa, { jwk: { ...encryption.jwk, use: "enc" } }),
  );
  const { kafka, strimzi } = setUp();
  const audience = { "oauth.check.audience": "true", "oauth.client.id": "kafka" };
  for (const check of [kafka(provider.url), strimzi(provider.url, audience)]) {
    const invalid: Claims[] = [
      ...[undefined, null, "", " ", 7, ["alice"], {}].map((sub) => ({ sub })),
      ...[undefined, "", "kafka2", [], ["x"], [["kafka"]]].map((aud) => ({ aud })),
      ...[undefined, "issuer/", ["issuer"]].map((iss) => ({ iss })),
      ...[undefined, null, String(NOW + 900), NOW - 31].map((exp) => ({ exp })),
      { nbf: NOW + 31 },
    ];
    await assertUsers(check, [
      [{}, "alice"],
      [{ aud: ["x", "kafka"] }, "alice"],
      [{ sub: "alice\u00a0" }, "alice\u00a0"],
      ...invalid.map((claims): [Claims, null] => [claims, null]),
    ]);
    assertEquals(await userOf(check, rsa.sign(VALID)), "alice");
    assertEquals(await userOf(check, KEY.sign(VALID, { kid: undefined })), "alice");
    const forger = new SigningKey(KEY.kid);
    for (
      const token of [
        forger.sign(VALID),
        forger.sign(VALID, { jwk: forger.jwk, kid: undefined }),
        encryption.sign(VALID),
        rsa.signWithPublicKey(VALID),
        KEY.sign(VALID, { alg: "none" }).replace(/[^.]+$/, ""),
        KEY.sign(VALID).replace(/[^.]+$/, ""),
        KEY.sign(VALID, { crit: ["x"], x: 1 }),
        "text",
      ]
    ) assertEquals(await userOf(check, token), null, token);
  }
});

Deno.test("JWT validator: Kafka and Strimzi differ in iat, typ, clock skew and trimming", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { kafka, strimzi } = setUp();
  const claims = [{ iat: undefined }, { typ: "ID" }, { exp: NOW - 1 }, { sub: " a" }];
  const expect = (...users: (string | null)[]) =>
    claims.map((each, i): [Claims, string | null] => [each, users[i]]);
  await assertUsers(kafka(provider.url), expect(null, "alice", "alice", "a"));
  await assertUsers(strimzi(provider.url), expect("alice", null, null, " a"));
  await assertUsers(strimzi(provider.url), [
    [{ typ: undefined }, null],
    [{ typ: undefined, token_type: "Bearer" }, "alice"],
    [{ aud: "account" }, "alice"],
  ]);
  const anyType = strimzi(provider.url, { "oauth.check.access.token.type": "false" });
  await assertUsers(anyType, [[{ typ: undefined }, "alice"]]);
});

Deno.test("JWT validator: Strimzi's user name claims, prefixes and environment variables apply", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { strimzi } = setUp({ OAUTH_USERNAME_PREFIX: "user-" });
  const check = strimzi(provider.url, {
    "oauth.username.claim": "['info'].['user.name']",
    "oauth.fallback.username.claim": "client.id",
    "oauth.fallback.username.prefix": "client-",
  });
  await assertUsers(check, [
    [{ info: { "user.name": "bob" }, "client.id": "app" }, "user-bob"],
    [{ info: { "user.name": "" }, "client.id": "app" }, "client-app"],
    [{ info: { "user.name": true }, "client.id": "app" }, null],
    [{ client: { id: "app" } }, null],
  ]);
});

Deno.test("JWT validator: unknown key IDs cause at most one request per second", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { kafka, clock } = setUp();
  // Each new validator simulates a configuration change, which must not reset the rate limit.
  const flood = async () => {
    const attempt = (i: number) => userOf(kafka(provider.url), KEY.sign(VALID, { kid: `k${i}` }));
    await Promise.all(Array.from({ length: 20 }, (_, i) => attempt(i)));
    for (let i = 0; i < 20; i++) await attempt(i);
  };
  await flood();
  assertEquals(provider.requests.length, 1);
  provider.status = 503;
  clock.advance(1_000);
  await flood();
  assertEquals(provider.requests.length, 2);
  const next = new SigningKey("next");
  Object.assign(provider, { status: 200, body: jwksOf(next) });
  clock.advance(1_000);
  assertEquals(await userOf(kafka(provider.url), next.sign(VALID)), "alice");
});

Deno.test("JWT validator: cached keys expire in an outage, which revokes no session", async () => {
  await using provider = new IdentityProvider(jwksOf(KEY));
  const { strimzi, clock } = setUp();
  const check = strimzi(provider.url, {
    "oauth.client.id": "a",
    "oauth.client.secret": "b",
    "oauth.jwks.expiry.seconds": "360",
  });
  const token = KEY.sign(VALID);
  const { revocation } = await check(token);
  assertEquals(provider.requests[0].authorization, "Basic YTpi");
  provider.body = jwksOf(KEY) + " ".repeat(DOCUMENT_BYTES_MAX);
  clock.advance(300_000);
  assertEquals(await userOf(check, token), "alice");
  clock.advance(60_000);
  await assertRejects(() => check(token), Error, "the JWKS is unavailable");
  assertEquals(revocation!(), null);
  provider.body = jwksOf(new SigningKey(KEY.kid));
  clock.advance(10_000);
  assertEquals(await userOf(check, token), null);
  assertEquals(revocation!(), "the token's signing key was withdrawn");
});

Deno.test("JWT validator: the revocation check alone reloads a JWKS file", async () => {
  const path = await Deno.makeTempFile({ prefix: "takhin_" });
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  await Deno.writeTextFile(path, jwksOf(KEY));
  const { kafka, clock } = setUp();
  const { revocation } = await kafka(pathToFileURL(path).href)(KEY.sign(VALID));
  const checkAfter = async (content: string) => {
    await Deno.writeTextFile(path, content);
    clock.advance(500);
    revocation!();
    await new Promise((resolve) => setTimeout(resolve));
    return revocation!();
  };
  assertEquals(await checkAfter(""), null);
  assertEquals(await checkAfter(jwksOf(new SigningKey("next"), KEY)), null);
  assertEquals(await checkAfter(jwksOf()), "the token's signing key was withdrawn");
});

Deno.test("JWT validator: an HTTPS JWKS must be trusted by the JAAS truststore", async () => {
  const pem = await Deno.readTextFile(testdataPath("tls/server.pem"));
  await using provider = new IdentityProvider(jwksOf(KEY), { cert: pem, key: pem });
  const { kafka, strimzi } = setUp();
  const trust = (prefix: string) => ({
    [`${prefix}ssl.truststore.location`]: testdataPath("tls/ca.crt"),
    [`${prefix}ssl.truststore.type`]: "PEM",
  });
  const token = KEY.sign(VALID);
  assertEquals(await userOf(kafka(provider.url), token), null);
  assertEquals(await userOf(strimzi(provider.url), token), null);
  assertEquals(provider.requests.length, 0);
  assertEquals(await userOf(kafka(provider.url, trust("")), token), "alice");
  assertEquals(await userOf(strimzi(provider.url, trust("oauth.")), token), "alice");
});

Deno.test("JWT validator: an error or an unusable JWKS keeps the old keys for the grace period", async () => {
  const token = KEY.sign({ ...VALID, exp: NOW + 86_400 });
  const unusable = [{ use: "enc" }, { x: undefined }, { alg: "ECDH-ES" }, { key_ops: [] }]
    .map((change) => ({ body: jwksOf({ jwk: { ...KEY.jwk, ...change } }) }));
  for (const fault of [{ status: 503 }, { body: "" }, { body: '{"keys":[' }, ...unusable]) {
    for (const [kind, refreshMs] of [["kafka", 3_600_000], ["strimzi", 300_000]] as const) {
      await using provider = new IdentityProvider(jwksOf(KEY));
      const { clock, [kind]: create } = setUp();
      const check = create(provider.url);
      await check(token);
      Object.assign(provider, fault);
      clock.advance(refreshMs + 3_600_000 - 1);
      assertEquals((await check(token)).revocation!(), null);
      await assertRejects(() => check(KEY.sign(VALID, { kid: "new" })), JwksUnavailableError);
      clock.advance(1);
      await assertRejects(() => check(token), JwksUnavailableError);
    }
  }
});

Deno.test("JWKS cache: a provider that hangs delays only the first authentications", async () => {
  const clock = new ManualClock();
  const keys = parseJwks(jwksOf(KEY), "sig");
  const responses = [Promise.resolve(keys), new Promise<never>(() => {})];
  const loader = { location: "provider", load: () => responses.shift()! };
  const policy = { refreshMs: 1, expiryMs: 9_000, minPauseMs: 1, backoffMs: 1, backoffMaxMs: 1 };
  const cache = new JwksCache(loader, policy, clock, silentLog);
  const header = { alg: "ES256", kid: KEY.kid };
  await cache.keysFor(header);
  clock.advance(1);
  const first = cache.keysFor(header);
  clock.advance(REFRESH_WAIT_MS_MAX);
  assertEquals([await first, await cache.keysFor(header)], [keys, keys]);
});
