import { STRIMZI_LOGIN } from "../../config/security/sasl_classes.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { unsecuredToken } from "../../security/sasl/token_source.ts";
import { IdentityProvider } from "../../security/testing/identity_provider.ts";
import { ConnectNode } from "../../tests/support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { parseProfile } from "../profiles/profile.ts";
import { runWith } from "../testing/run.ts";
import { profileToken } from "./http_target.ts";

const MODULE = "OAuthBearerLoginModule required";
const TOKEN = unsecuredToken({ sub: "alice" }, systemClock);

const loginAt = ({ url }: IdentityProvider, protocol = "SASL_PLAINTEXT") => ({
  "security.protocol": protocol,
  "sasl.mechanism": "OAUTHBEARER",
  "sasl.oauthbearer.token.endpoint.url": url,
  "sasl.jaas.config": `${MODULE} clientId=a clientSecret=b;`,
});

/** Creates the current profile `prod`, and returns a function that runs a command. */
async function withProfile(
  home: TemporaryDirectory,
  addresses: string[],
  properties: Record<string, string>,
) {
  const takhin = (...args: string[]) =>
    runWith({ environment: { XDG_CONFIG_HOME: home.path } }, ...args);
  const settings = Object.entries(properties).map(([key, value]) => `--config=${key}=${value}`);
  const created = await takhin("profile", "create", "prod", "--use", ...addresses, ...settings);
  assertEquals(created.code, 0, created.err);
  return takhin;
}

Deno.test("OAuth profile: commands that use HTTP authenticate with its token", async () => {
  await using provider = new IdentityProvider(JSON.stringify({ access_token: TOKEN }));
  await using connect = await ConnectNode.start({
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config":
      `${MODULE} unsecuredLoginStringClaim_sub=node;`,
    "takhin.http.auth": "required",
  });
  await using home = await TemporaryDirectory.create();
  const addresses = ["-b", `127.0.0.1:${connect.node.port}`, "--http", connect.httpUrl];
  const takhin = await withProfile(home, addresses, loginAt(provider));
  for (const noun of ["connector", "client"]) {
    const { code, err } = await takhin(noun, "list");
    assertEquals(code, 0);
    assertEquals(err, "");
  }
  provider.status = 503;
  const { code, err } = await takhin("connector", "list");
  assertEquals(code, 1);
  assertMatch(err, /status 503.*HTTP 401/s);
});

Deno.test("OAuth profile: its token goes only to its address, unless --profile names it", async () => {
  await using provider = new IdentityProvider(JSON.stringify({ access_token: TOKEN }));
  await using own = new IdentityProvider("{}");
  await using other = new IdentityProvider("{}");
  await using home = await TemporaryDirectory.create();
  const [ownUrl, otherUrl] = [own, other].map(({ url }) => new URL(url).origin);
  const brokers = ["-b", new URL(ownUrl).host];
  const takhin = await withProfile(home, [...brokers, "--http", ownUrl], loginAt(provider));
  const secret = home.join("secret");
  await Deno.writeTextFile(secret, "key");
  const sentTo = async (server: IdentityProvider, ...args: string[]) => {
    await takhin(...args);
    return [...new Set(server.requests.splice(0).map(({ authorization }) => authorization))];
  };
  const list = ["connector", "list"];
  const explicit = "--profile=prod";
  const bearer = `Bearer ${TOKEN}`;
  assertEquals(await sentTo(own, ...list), [bearer]);
  assertEquals(await sentTo(other, ...list, "--http", otherUrl), [null]);
  assertEquals(await sentTo(other, "client", "list", "--http", otherUrl), [null]);
  assertEquals(await sentTo(other, ...list, explicit, "--http", otherUrl), [bearer]);
  assertEquals(await sentTo(other, ...list, explicit, "--url", otherUrl), [null]);
  assertEquals(await sentTo(own, ...list, explicit, "--api-key-file", secret), ["Bearer key"]);
  const user = ["--user", "u", "--password-file", secret];
  assertEquals(await sentTo(own, ...list, explicit, ...user), [`Basic ${btoa("u:key")}`]);
  provider.body = JSON.stringify({ access_token: "hunter\n2" });
  assertEquals((await takhin(...list)).err.includes("hunter"), false);
});

Deno.test("profileToken() renews the token, and requires TLS if the profile does", async () => {
  await using provider = new IdentityProvider('{"access_token":"first"}');
  const clock = new ManualClock();
  const sourceFor = (
    url: string,
    properties: Record<string, string>,
    environment = (_name: string): string | undefined => undefined,
  ) => {
    const entries = Object.entries({ "bootstrap.servers": "127.0.0.1:1", ...properties })
      .map(([key, value]) => ({ key, value, line: 0 }));
    const profile = parseProfile("prod", { path: "prod", format: "properties", entries }, () => {});
    const credentials = profileToken({}, profile, url, clock, environment);
    return async () => (await credentials()).headers?.authorization;
  };
  // No request is sent to these URLs.
  const plain = "http://node.invalid:8080";
  const secure = "https://node.invalid:8443";
  const tls = loginAt(provider, "SASL_SSL");
  const fixed = {
    "sasl.login.callback.handler.class": STRIMZI_LOGIN,
    "sasl.jaas.config": `${MODULE} oauth.access.token=t;`,
  };
  const password = {
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": "PlainLoginModule required username=u password=p;",
  };
  assertEquals(await sourceFor(plain, tls)(), undefined);
  assertEquals(await sourceFor("http://localhost:1@node.invalid:1", tls)(), undefined);
  assertEquals(await sourceFor(secure, { ...tls, ...password })(), undefined);
  assertEquals(await sourceFor(secure, loginAt(provider, "SSL"))(), undefined);
  assertEquals(await sourceFor("http://localhost:1", { ...tls, ...fixed })(), "Bearer t");
  const viaProxy = (name: string) => name === "HTTP_PROXY" ? "http://proxy.invalid:1" : undefined;
  assertEquals(await sourceFor("http://localhost:1", { ...tls, ...fixed }, viaProxy)(), undefined);
  assertEquals(await sourceFor(plain, loginAt(provider))(), "Bearer first");
  const source = sourceFor(secure, tls);
  await source();
  provider.body = '{"access_token":"second"}';
  assertEquals(await source(), "Bearer first");
  clock.advance(10_000);
  assertEquals(await source(), "Bearer second");
});
