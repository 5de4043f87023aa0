import { apiKeyConfig } from "../../../config/api_keys.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { makeApiKey } from "../../../security/api_keys.ts";
import { parsePrincipal, principalText } from "../../../security/principal.ts";
import { type HttpService, includes, type Role, ROLES } from "../../../services/host.ts";
import { SECURED } from "../../../tests/support/secured_broker.ts";
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";

/** Tells who asks. */
const MIRROR: HttpService = {
  path: "",
  open: () => ({
    handle: (_, { asker: { principal, role } }) =>
      Response.json({ principal: principalText(principal), role }),
    welcome: (_, { url }) => url.pathname === "/login" ? new Response("log in here") : null,
    close() {},
  }),
};

const START = { httpAddress: "127.0.0.1:0", mounts: [MIRROR] };
const ANYBODY = { principal: "User:ANONYMOUS", role: "admin" };

const basic = (user: string, password: string) => {
  return { authorization: `Basic ${new TextEncoder().encode(`${user}:${password}`).toBase64()}` };
};
const bearer = (key: string) => ({ authorization: `Bearer ${key}` });

interface KeyOptions {
  readonly role?: Role;
  readonly principal?: string;
  readonly expiresMs?: number;
}

class Site implements AsyncDisposable {
  private constructor(readonly node: TestBroker) {}

  static async start(configs: Configs = {}): Promise<Site> {
    return new Site(
      await TestBroker.start(
        { "connection.failed.authentication.delay.ms": "0", ...configs },
        START,
      ),
    );
  }

  get url(): string {
    return this.node.broker.httpUrl!;
  }

  /** Makes an API key as `takhin api-key create` does. */
  async key(name: string, { role = "view", principal = "", expiresMs }: KeyOptions = {}) {
    const grant = { role, principal: parsePrincipal(principal), expiresMs: expiresMs ?? null };
    const { key, value } = makeApiKey(name, grant, Date.now(), systemRandom);
    await this.setKey(name, JSON.stringify(value));
    return key;
  }

  async setKey(name: string, value: string | null): Promise<void> {
    using client = this.node.broker.surface.ownClient("test");
    const configs = [{ name: apiKeyConfig(name), configOperation: value === null ? 1 : 0, value }];
    const { responses } = await client.ask(IncrementalAlterConfigs, {
      resources: [{ resourceType: 4, resourceName: "", configs }],
    });
    assertEquals(responses.map(({ errorMessage }) => errorMessage), [null]);
  }

  async ask(headers: HeadersInit = {}, path = "/"): Promise<unknown> {
    const response = await fetch(this.url + path, { headers });
    const text = await response.text();
    return response.ok ? JSON.parse(text) : response.status;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

Deno.test("who comes from the node's own machine may do everything, and may say who he is", async () => {
  await using site = await Site.start();
  assertEquals(await site.ask(), ANYBODY);
  for (const role of ROLES) {
    const key = await site.key(role, { role });
    const holder = { principal: `ApiKey:${role}`, role };
    assertEquals(await site.ask(bearer(key)), holder);
    assertEquals(await site.ask({ "x-api-key": key }), holder);
    assertEquals(await site.ask(basic("whoever", key)), holder);
    assertEquals(await site.ask({ cookie: `a=b; takhin_key=${key}` }), holder);
  }
  assertEquals(ROLES.map((role) => includes(role, "read")), [false, true, true, true]);
  // Nobody has a password here, so none is wrong.
  assertEquals(await site.ask(basic("alice", "pw")), ANYBODY);
});

Deno.test("an API key counts until it is revoked or ends, and no other one does", async () => {
  await using site = await Site.start();
  const key = await site.key("ci", { principal: "User:alice", role: "write" });
  assertEquals(await site.ask(bearer(key)), { principal: "User:alice", role: "write" });
  const wrong = key.replace(/.$/, (last) => last === "0" ? "1" : "0");
  for (const each of [wrong, "takhin_ci_", "takhin_other_1", "takhin_"]) {
    assertEquals(await site.ask(bearer(each)), 401, each);
  }
  const expired = await site.key("old", { expiresMs: Date.now() - 1 });
  assertEquals(await site.ask(bearer(expired)), 401);
  await site.node.restart();
  assertEquals(await site.ask(bearer(key)), { principal: "User:alice", role: "write" });
  await site.setKey("ci", null);
  assertEquals(await site.ask(bearer(key)), 401);
  // A browser goes on showing it, and is nobody again.
  assertEquals(await site.ask({ cookie: `takhin_key=${key}` }), ANYBODY);
});

Deno.test("where a login is needed, each refusal says what is missing", async () => {
  await using site = await Site.start({ "takhin.http.auth": "required" });
  const refused = await fetch(site.url);
  assertEquals(refused.status, 401);
  assertEquals(
    refused.headers.get("www-authenticate"),
    'Basic realm="takhin", charset="UTF-8", Bearer realm="takhin"',
  );
  assertMatch((await refused.json()).message, /an API key, or a user with his password/);
  const ofPage = await fetch(site.url, { headers: { "sec-fetch-mode": "cors" } });
  await ofPage.body?.cancel();
  assertEquals(ofPage.headers.get("www-authenticate"), 'Bearer realm="takhin"');
  assertEquals(await (await fetch(`${site.url}/login`)).text(), "log in here");
  for (const authorization of ["Digest x", "Basic ???", "Basic YQ==", "Bearer"]) {
    assertEquals(await site.ask({ authorization }), 401, authorization);
  }
  for (const path of ["/metrics", "/health", "/clients", "/session"]) {
    assertEquals(await site.ask({}, path), 401, path);
  }
  assertEquals(await (await fetch(`${site.url}/health/live`)).text(), "alive\n");
  const key = await site.key("monitor");
  assertMatch(JSON.stringify(await site.ask(bearer(key), "/health")), /^{/);
});

Deno.test("the cluster's own users come by HTTP, too", async () => {
  await using site = await Site.start({ ...SECURED, "initial.users": "carol:c-pw" });
  // An authorizer wants everybody to say who he is.
  assertEquals(await site.ask(), 401);
  const user = (name: string) => ({ principal: `User:${name}`, role: "admin" });
  for (let i = 0; i < 2; i++) {
    assertEquals(await site.ask(basic("carol", "c-pw")), user("carol"));
    assertEquals(await site.ask(basic("alice", "alice-secret")), user("alice"));
  }
  for (
    const [name, password] of [["carol", "c-p"], ["carol", ""], ["alice", "x"], ["dora", "x"]]
  ) {
    assertEquals(await site.ask(basic(name, password)), 401);
  }
  const lines = site.node.logger.lines.filter(({ fields }) => fields.listener === "HTTP");
  const told = lines.map(({ message, fields }) => `${message} ${fields.principal ?? ""}`.trim());
  assertEquals(told, [
    "logged in User:carol",
    "logged in User:alice",
    ...Array(4).fill("login refused"),
  ]);
  assertEquals(/c-pw?|secret/.test(JSON.stringify(lines)), false);
});

Deno.test("a browser logs in once, and shows a cookie from then on", async () => {
  await using site = await Site.start({ ...SECURED, "initial.users": "carol:c-pw" });
  const session = async (method: string, headers: Record<string, string>) => {
    const response = await fetch(`${site.url}/session`, { method, headers });
    const cookies = response.headers.getSetCookie();
    const text = await response.text();
    return { status: response.status, cookies, report: response.ok && text && JSON.parse(text) };
  };
  const cookieOf = ([cookie]: string[]) => ({ cookie: cookie.split(";")[0] });
  const carol = { principal: "User:carol", role: "admin" };
  const begun = await session("POST", basic("carol", "c-pw"));
  assertEquals(begun.report, carol);
  assertMatch(begun.cookies[0], /^takhin_session_1=[0-9a-f]+; Path=\/; HttpOnly; SameSite=Strict$/);
  assertEquals(await site.ask(cookieOf(begun.cookies)), carol);
  assertEquals((await session("GET", cookieOf(begun.cookies))).report, carol);
  assertEquals((await session("POST", basic("carol", "no"))).status, 401);
  assertEquals((await session("POST", {})).status, 400);
  const ended = await session("DELETE", cookieOf(begun.cookies));
  assertEquals([ended.status, ended.cookies.every((each) => /=; .*Max-Age=0/.test(each))], [
    204,
    true,
  ]);
  assertEquals(await site.ask(cookieOf(begun.cookies)), 401);
  const key = await site.key("console", { role: "read" });
  const withKey = await session("POST", bearer(key));
  assertEquals(withKey.report, { principal: "ApiKey:console", role: "read" });
  await site.node.restart();
  assertEquals(await site.ask(cookieOf(withKey.cookies)), withKey.report);
});
