import { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { STRIMZI_LOGIN, TOKEN_ENDPOINT_LOGINS } from "../../config/security/sasl_classes.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { IdentityProvider } from "../testing/identity_provider.ts";
import { readSaslCredentials } from "./client_config.ts";
import { clientExchange } from "./client_exchange.ts";
import { EMPTY_TOKEN } from "./exchange.ts";
import { Endpoint } from "./oauth/endpoint.ts";
import { REFRESH_WAIT_MS_MAX } from "./oauth/jwks_cache.ts";
import { LastToken, unsecuredToken } from "./token_source.ts";

const HANDLER = "sasl.login.callback.handler.class";

type Keys = Record<string, string>;

async function credentialsOf(options: string, keys: Keys, variables: Keys = {}) {
  const configs = { "sasl.jaas.config": `OAuthBearerLoginModule required ${options};`, ...keys };
  const config = ListenerConfig.ofClient(new BrokerConfig(new Map(Object.entries(configs))));
  const sources = { config, files: systemFiles, clock: new ManualClock() };
  const getCredentials = await readSaslCredentials("OAUTHBEARER", {
    ...sources,
    environment: (name) => variables[name],
  });
  return await getCredentials();
}

async function tokenOf(options: string, keys: Keys): Promise<string> {
  return (await credentialsOf(options, keys)).password;
}

/** Returns the extensions in the client's first message, each with its terminator. */
async function extensionsOf(options: string, keys: Keys, variables?: Keys): Promise<string> {
  const credentials = await credentialsOf(options, keys, variables);
  const message = await clientExchange("OAUTHBEARER", credentials, systemRandom).next(EMPTY_TOKEN);
  return new TextDecoder().decode(message!)
    .replace(`n,,\x01auth=Bearer ${credentials.password}\x01`, "").slice(0, -1);
}

Deno.test("OAuth client: a login handler overrides the unsigned placeholder claim", async () => {
  await using provider = new IdentityProvider('{"access_token":"signed"}');
  const placeholder = 'unsecuredLoginStringClaim_sub="x"';
  const kafka = await tokenOf(`${placeholder} clientId=a clientSecret=b scope=c`, {
    [HANDLER]: TOKEN_ENDPOINT_LOGINS[0],
    "sasl.oauthbearer.token.endpoint.url": provider.url,
  });
  const strimzi = await tokenOf(
    `${placeholder} oauth.client.id=a oauth.client.secret=b oauth.audience=d ` +
      `oauth.token.endpoint.uri="${provider.url}"`,
    { [HANDLER]: STRIMZI_LOGIN },
  );
  assertEquals([kafka, strimzi], ["signed", "signed"]);
  assertEquals(provider.requests, [
    { authorization: "Basic YTpi", body: "grant_type=client_credentials&scope=c" },
    { authorization: "Basic YTpi", body: "grant_type=client_credentials&audience=d" },
  ]);
});

Deno.test("OAuth client: options that would be ignored are rejected", async () => {
  const strimzi = { [HANDLER]: STRIMZI_LOGIN };
  assertEquals(await tokenOf("oauth.access.token=given", strimzi), "given");
  await assertRejects(
    () => tokenOf("oauth.refresh.token=r", strimzi),
    ConfigError,
    "not supported",
  );
  await assertRejects(() => tokenOf("oauth.access.token=t", {}), ConfigError, STRIMZI_LOGIN);
});

Deno.test("OAuth client: an error never quotes the token response", async () => {
  await using provider = new IdentityProvider("access_token=hunter2");
  const keys = { "sasl.oauthbearer.token.endpoint.url": provider.url };
  const { message } = await assertRejects(
    () => tokenOf("clientId=a", keys),
    Error,
    "not valid JSON",
  );
  assertEquals(message.includes("hunter2"), false);
});

Deno.test("OAuth client: a node's last token bridges an outage until it expires", async () => {
  const clock = new ManualClock();
  const last = new LastToken(clock);
  const token = unsecuredToken({}, clock);
  const get = async (retrieve: () => Promise<string>) => {
    last.setSource(async () => ({
      mechanism: "OAUTHBEARER",
      user: "",
      password: await retrieve(),
    }));
    return (await last.get()).password;
  };
  const fail = () => Promise.reject(new Error("status 503"));
  await assertRejects(() => get(fail), Error, "503");
  const expired = unsecuredToken({ exp: 0 }, clock);
  for (const text of [token, "", token.slice(0, 30), expired]) {
    assertEquals(await get(() => Promise.resolve(text)), token);
  }
  assertEquals([await get(fail), last.failure], [token, "status 503"]);
  const hanging = Promise.withResolvers<string>();
  const waiting = get(() => hanging.promise);
  clock.advance(REFRESH_WAIT_MS_MAX);
  assertEquals(await waiting, token);
  clock.advance(3_600_000);
  hanging.reject(new Error("timed out"));
  await assertRejects(() => get(fail), Error, "timed out");
});

Deno.test("OAuth client: Kafka's login timeouts extend the timeout for the identity provider", async () => {
  const timeoutOf = async (keys: Record<string, string>) => {
    const { read } = Endpoint.prototype;
    Endpoint.prototype.read = function () {
      return Promise.resolve(`{"access_token":"${this["timeoutMs"]}"}`);
    };
    const url = { "sasl.oauthbearer.token.endpoint.url": "http://127.0.0.1/" };
    return await tokenOf("clientId=a", { ...url, ...keys })
      .finally(() => Endpoint.prototype.read = read);
  };
  const connect = "sasl.login.connect.timeout.ms";
  const read = "sasl.login.read.timeout.ms";
  assertEquals(await timeoutOf({}), "10000");
  assertEquals(await timeoutOf({ [connect]: "100" }), "10000");
  assertEquals(await timeoutOf({ [connect]: "15000", [read]: "30000" }), "45000");
  assertEquals(await timeoutOf({ [read]: "2000000000" }), "600000");
});

Deno.test("OAuth client: each login handler sends the extensions that have its prefix", async () => {
  await using provider = new IdentityProvider('{"access_token":"signed"}');
  const all = 'extension_logicalCluster="lkc-1" extension_pool=" a=\\"b\\", c" ' +
    "unsecuredLoginStringClaim_sub=x unsecuredLoginExtension_trace=1";
  const kafka = {
    [HANDLER]: TOKEN_ENDPOINT_LOGINS[0],
    "sasl.oauthbearer.token.endpoint.url": provider.url,
  };
  assertEquals(await extensionsOf(all, kafka), 'logicalCluster=lkc-1\x01pool= a="b", c\x01');
  assertEquals(await extensionsOf(all, {}), "trace=1\x01");
  assertEquals(await extensionsOf("clientId=a", kafka), "");
  const strimzi = [
    `${all} oauth.access.token=t oauth.sasl.extension.poolId=p`,
    { [HANDLER]: STRIMZI_LOGIN },
  ] as const;
  assertEquals(await extensionsOf(...strimzi), "poolId=p\x01");
  assertEquals(
    await extensionsOf(...strimzi, { OAUTH_SASL_EXTENSION_POOLID: "q" }),
    "poolId=q\x01",
  );
});

Deno.test("OAuth client: an extension that Kafka rejects is rejected without its value", async () => {
  const invalid = [
    "auth=hunter",
    "a1=hunter",
    "a_b=hunter",
    "=hunter",
    'a=""',
    'a="hunter\\1"',
    "a=hunteré",
  ];
  for (const option of invalid) {
    const { message } = await assertRejects(
      () => tokenOf(`unsecuredLoginStringClaim_sub=x unsecuredLoginExtension_${option}`, {}),
      ConfigError,
      `option unsecuredLoginExtension_${option.split("=")[0]} is not a valid SASL extension`,
    );
    assertEquals(message.includes("hunter"), false);
  }
});

Deno.test("OAuth client: sasl.oauthbearer.header.urlencode encodes as Java's URLEncoder does", async () => {
  await using provider = new IdentityProvider('{"access_token":"signed"}');
  const headerWith = async (keys: Keys) => {
    const url = { "sasl.oauthbearer.token.endpoint.url": provider.url };
    await tokenOf(`clientId="a:b" clientSecret="+ /~!'()*-._%é "`, { ...url, ...keys });
    const encoded = provider.requests.at(-1)!.authorization!.replace("Basic ", "");
    return new TextDecoder().decode(Uint8Array.fromBase64(encoded));
  };
  const key = "sasl.oauthbearer.header.urlencode";
  assertEquals(await headerWith({ [key]: "TRUE" }), "a%3Ab:%2B+%2F%7E%21%27%28%29*-._%25%C3%A9");
  assertEquals(await headerWith({}), "a:b:+ /~!'()*-._%é ");
  await assertRejects(() => headerWith({ [key]: "yes" }), ConfigError, key);
});

Deno.test("OAuth client: oauth.include.accept.header=false does not request JSON", async () => {
  await using provider = new IdentityProvider('{"access_token":"signed"}');
  const login =
    `oauth.client.id=a oauth.client.secret=b oauth.token.endpoint.uri="${provider.url}"`;
  for (const option of ["", "oauth.include.accept.header=false"]) {
    await tokenOf(`${login} ${option}`, { [HANDLER]: STRIMZI_LOGIN });
  }
  assertEquals(provider.acceptHeaders, ["application/json", "*/*"]);
});
