import { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { STRIMZI_LOGIN, TOKEN_ENDPOINT_LOGINS } from "../../config/sasl_classes.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { IdentityProvider } from "../testing/identity_provider.ts";
import { readSaslCredentials } from "./client_config.ts";
import { Endpoint } from "./oauth/endpoint.ts";
import { REFRESH_WAIT_MS_MAX } from "./oauth/jwks_cache.ts";
import { LastToken, unsecuredToken } from "./token_source.ts";

const HANDLER = "sasl.login.callback.handler.class";

async function tokenOf(options: string, keys: Record<string, string>): Promise<string> {
  const configs = { "sasl.jaas.config": `OAuthBearerLoginModule required ${options};`, ...keys };
  const config = ListenerConfig.ofClient(new BrokerConfig(new Map(Object.entries(configs))));
  const sources = { config, files: systemFiles, clock: new ManualClock() };
  const getCredentials = await readSaslCredentials("OAUTHBEARER", {
    ...sources,
    environment: () => undefined,
  });
  return (await getCredentials()).password;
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
  const [last, token] = [new LastToken(clock), unsecuredToken({}, clock)];
  const get = (retrieve: () => Promise<string>) => {
    last.setSource(retrieve);
    return last.get();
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
  const [connect, read] = ["sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms"];
  assertEquals(await timeoutOf({}), "10000");
  assertEquals(await timeoutOf({ [connect]: "100" }), "10000");
  assertEquals(await timeoutOf({ [connect]: "15000", [read]: "30000" }), "45000");
  assertEquals(await timeoutOf({ [read]: "2000000000" }), "600000");
});
