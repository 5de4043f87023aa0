import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { type Configs, TestBroker } from "../../tests/support/test_broker.ts";
import { ConfigError } from "../../config/parse.ts";
import {
  JWKS_VALIDATOR,
  LOGIN_MODULES,
  SERVER_HANDLERS,
  STRIMZI_OVER_PLAIN,
  STRIMZI_VALIDATOR,
  UNSECURED_VALIDATOR,
} from "../../config/security/sasl_classes.ts";
import { run } from "../testing/run.ts";

const HANDLER = "sasl.server.callback.handler.class";
const VALIDATOR = "sasl.oauthbearer.jwt.validator.class";
const PACKAGE = "org.apache.kafka.common.security.oauthbearer";
/** Never contacted: neither a start nor a check fetches the keys. */
const URL = "http://127.0.0.1:1/jwks";
const JWKS = { "sasl.oauthbearer.jwks.endpoint.url": URL };
const UNSIGNED = 'unsecuredLoginStringClaim_sub="x"';

/** A listener with one mechanism. The keys in `overrides` get that mechanism's prefix. */
function listener(mechanism: string, options: string | null, overrides: Configs = {}): Configs {
  const prefix = `listener.name.sasl_plaintext.${mechanism.toLowerCase()}.`;
  const jaas = `${LOGIN_MODULES[mechanism][0]} required ${options};`;
  const keys = Object.entries({
    ...options === null ? {} : { "sasl.jaas.config": jaas },
    ...overrides,
  });
  return {
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": mechanism,
    ...Object.fromEntries(keys.map(([key, value]) => [prefix + key, value])),
  };
}

const oauth = (options: string | null, overrides?: Configs) =>
  listener("OAUTHBEARER", options, overrides);
const plain = (overrides: Configs) => listener("PLAIN", 'user_a="hunter2"', overrides);
const strimzi = (options: string) =>
  oauth(`${UNSIGNED} oauth.client.secret="hunter2" ${options}`, { [HANDLER]: STRIMZI_VALIDATOR });
const strimziJwks = (options: string) =>
  strimzi(`oauth.jwks.endpoint.uri="${URL}" oauth.valid.issuer.uri="i" ${options}`);

const check = (configs: Configs) =>
  run("config", "check", ...Object.entries(configs).flatMap(([k, v]) => ["--set", `${k}=${v}`]));

async function assertRejected(configs: Configs, text: string): Promise<void> {
  const start = async () => await (await TestBroker.start(configs))[Symbol.asyncDispose]();
  await assertRejects(start, ConfigError, text);
  const { code, err } = await check(configs);
  assertEquals(
    [code === 0, err.includes(text), err.includes("hunter2")],
    [false, true, false],
    err,
  );
}

const REJECTED: readonly (readonly [Configs, string])[] = [
  [plain({ [HANDLER]: "com.example.Ldap" }), "com.example.Ldap"],
  [{ ...plain({}), [HANDLER]: "com.example.Ldap" }, "com.example.Ldap"],
  [plain({ [HANDLER]: STRIMZI_OVER_PLAIN }), "OAuth over PLAIN"],
  [plain({ [HANDLER]: JWKS_VALIDATOR }), "not built in for PLAIN"],
  [plain({ "sasl.login.class": "com.example.Login" }), "com.example.Login"],
  [plain({ "sasl.login.callback.handler.class": "com.example.Vault" }), "com.example.Vault"],
  [plain({ "sasl.client.callback.handler.class": "com.example.Vault" }), "com.example.Vault"],
  [plain({ "sasl.jaas.config": 'my.PlainLoginModule required user_a="hunter2";' }), "my.Plain"],
  [listener("SCRAM-SHA-512", null, { [HANDLER]: "com.example.Scram" }), "com.example.Scram"],
  [oauth(UNSIGNED, { [HANDLER]: "com.example.Validator" }), "com.example.Validator"],
  [oauth(null, { ...JWKS, [VALIDATOR]: "com.example.Jwt" }), "com.example.Jwt"],
  [oauth(null, { ...JWKS, [VALIDATOR]: `${PACKAGE}.ClientJwtValidator` }), "ClientJwtValidator"],
  [oauth(null, { ...JWKS, "sasl.oauthbearer.jwt.retriever.class": "my.Get" }), "my.Get"],
  [oauth(null, { "sasl.oauthbearer.jwks.endpoint.url": "ftp://127.0.0.1/" }), "must be an https:"],
  [oauth(""), "requires the URL"],
  [oauth(UNSIGNED, { [HANDLER]: JWKS_VALIDATOR }), "requires the URL"],
  [oauth(UNSIGNED, { [VALIDATOR]: `${PACKAGE}.BrokerJwtValidator` }), "implies signed"],
  [oauth(UNSIGNED, { "sasl.oauthbearer.expected.audience": "kafka" }), "implies signed"],
  [oauth(UNSIGNED, { "sasl.oauthbearer.expected.issuer": "i" }), "implies signed"],
  [oauth(`${UNSIGNED} oauth.client.id="kafka"`), "implies signed"],
  [oauth(`${UNSIGNED} oauth.jwks.endpoint.uri="${URL}"`), STRIMZI_VALIDATOR],
  [oauth(`${UNSIGNED} publicKeyPath="/key.pem"`), "publicKeyPath"],
  [oauth('unsecuredValidatorRequiredScopes="a"'), "unsecuredValidatorRequiredScopes"],
  [oauth('unsecuredValidatorAllowableClockSkewMs="soon"'), "must be an integer"],
  [oauth('unsecuredValidatorRequiredScope="a"', JWKS), "unsecuredValidatorRequiredScope"],
  [oauth('oauth.check.audience="true"', JWKS), "oauth.check.audience"],
  [oauth('ssl.truststore.location="/trust.jks"', JWKS), "no effect with an http: URL"],
  [
    { ...oauth(null, JWKS), "sasl.jaas.config": 'OAuthBearerLoginModule required oauth.x="y";' },
    "without a prefix",
  ],
  [strimzi('oauth.valid.issuer.uri="i"'), "oauth.jwks.endpoint.uri is required"],
  [strimzi(`oauth.jwks.endpoint.uri="${URL}"`), "oauth.valid.issuer.uri is required"],
  [strimzi(`oauth.introspection.endpoint.uri="${URL}"`), "introspection.endpoint.uri is not"],
  [strimziJwks("oauth.custom.claim.check=\"@.org == 'a'\""), "oauth.custom.claim.check"],
  [strimziJwks('oauth.check.audiance="true"'), "oauth.check.audiance"],
  [strimziJwks('oauth.check.audience="true"'), "requires oauth.client.id"],
  [strimziJwks('oauth.check.audience="on"'), 'must be "true" or "false"'],
  [strimziJwks('oauth.access.token.is.jwt="false"'), "opaque tokens"],
  [strimziJwks('oauth.valid.token.type="at"'), "oauth.valid.token.type"],
  [strimziJwks('oauth.username.prefix="oidc-"'), "requires oauth.username.claim"],
  [strimziJwks('oauth.username.claim="[?(@.a)]"'), "JsonPath of names"],
  [
    strimziJwks(
      'oauth.jwks.endpoint.uri="https://127.0.0.1:1" oauth.ssl.truststore.location="/no"',
    ),
    "oauth.ssl.truststore.location is invalid",
  ],
];

Deno.test("SASL: start and config check reject settings that would be ignored", async () => {
  for (const [configs, text] of REJECTED) await assertRejected(configs, text);
});

Deno.test("SASL: a JAAS file is rejected if part of a section would be ignored", async () => {
  const path = await Deno.makeTempFile({ prefix: "takhin_" });
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  const configs = { ...listener("PLAIN", null), "java.security.auth.login.config": path };
  const module = `${LOGIN_MODULES.PLAIN[0]} required user_a="hunter2";`;
  for (
    const [content, text] of [
      [`KafkaServer { ${module} com.example.Otp requisite; };`, "com.example.Otp"],
      [`KafkaServer { ${module} ${module} };`, "more than once"],
      [`KafkaServer { ${module} }; KafkaServer { ${module} };`, "appears twice"],
      [`SASL_PLAINTEXT.KafkaServer { ${module} }; KafkaServer { ${module} };`, "rename it"],
      ['KafkaServer { PlainLoginModule required user_a="${password}"; };', "placeholder"],
    ]
  ) {
    await Deno.writeTextFile(path, content);
    await assertRejected(configs, text);
  }
  const others = "ScramLoginModule optional; }; Client { com.example.ZooKeeper required; };";
  await Deno.writeTextFile(path, `KafkaServer { ${module} ${others}`);
  assertEquals((await check(configs)).code, 0);
});

Deno.test("SASL: a listener with a dot in its name uses its own JAAS section", async () => {
  const path = await Deno.makeTempFile({ prefix: "takhin_" });
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  await Deno.writeTextFile(path, 'a.b.KafkaServer { PlainLoginModule required user_a="b"; };');
  const { code, err } = await check({
    "listeners": "A.B://127.0.0.1:0",
    "listener.security.protocol.map": "A.B:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "java.security.auth.login.config": path,
  });
  assertEquals(code, 0, err);
});

Deno.test("SASL: config check accepts built-in classes, and warns about weak validation", async () => {
  const strict = {
    ...JWKS,
    "sasl.oauthbearer.expected.audience": "kafka",
    "sasl.oauthbearer.expected.issuer": "i",
  };
  const safeOptions = 'oauth.enable.metrics="true" oauth.read.timeout.seconds="5" debug=true ' +
    'oauth.groups.claim="$.groups" oauth.fail.fast="false" oauth.http.retries="2"';
  const accepted: [Configs, string | null][] = [
    [plain({ [HANDLER]: SERVER_HANDLERS.PLAIN[0] }), null],
    [oauth(UNSIGNED, { ...strict, [HANDLER]: JWKS_VALIDATOR }), null],
    [oauth('clientId="a"', { ...strict, [VALIDATOR]: `${PACKAGE}.BrokerJwtValidator` }), null],
    [strimziJwks(`${safeOptions} oauth.check.audience="true" oauth.client.id="kafka"`), null],
    [strimziJwks(""), "any audience"],
    [strimzi(`oauth.jwks.endpoint.uri="${URL}" oauth.check.issuer="false"`), "any issuer"],
    [
      oauth(null, {
        ...JWKS,
        "sasl.oauthbearer.expected.issuer": "i",
        "sasl.oauthbearer.allow.unverified.audience": "true",
      }),
      "any audience",
    ],
    [oauth(null, { ...strict, [HANDLER]: UNSECURED_VALIDATOR }), "requires signed tokens"],
    [
      oauth(null, { ...strict, "sasl.oauthbearer.jwks.endpoint.url": "file:/no" }),
      "does not exist",
    ],
    [oauth(null, { [HANDLER]: UNSECURED_VALIDATOR }), "accepts unsigned tokens"],
    [oauth(UNSIGNED), "accepts unsigned tokens"],
  ];
  for (const [configs, warning] of accepted) {
    const { code, err } = await check(configs);
    const isExpected = warning === null ? !/OAUTHBEARER|JWKS/.test(err) : err.includes(warning);
    assertEquals([code, isExpected], [0, true], `${warning}: ${err}`);
  }
});
