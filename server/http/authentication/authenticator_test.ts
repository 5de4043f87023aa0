import { apiKeyConfig } from "../../../config/api_keys.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { createApiKey } from "../../../security/api_keys.ts";
import { parsePrincipal, principalText } from "../../../security/principal.ts";
import { type HttpService, type Role, roleIncludes, ROLES } from "../../../services/host.ts";
import { SECURED } from "../../../tests/support/secured_broker.ts";
import { type Configs, TestBroker } from "../../../tests/support/test_broker.ts";

/** Responds with the caller's principal and role. */
const ECHO_SERVICE: HttpService = {
  path: "",
  open: () => ({
    handle: (_, { caller: { principal, role } }) =>
      Response.json({ principal: principalText(principal), role }),
    close() {},
  }),
  handleUnauthenticated: (_, { url }) =>
    url.pathname === "/login" ? new Response("log in here") : null,
};

const START = { httpAddress: "127.0.0.1:0", mounts: [ECHO_SERVICE] };
const ANONYMOUS_ADMIN = { principal: "User:ANONYMOUS", role: "admin" };

const basic = (user: string, password: string) => {
  return { authorization: `Basic ${new TextEncoder().encode(`${user}:${password}`).toBase64()}` };
};
const bearer = (key: string) => ({ authorization: `Bearer ${key}` });

interface KeyOptions {
  readonly role?: Role;
  readonly principal?: string;
  readonly expiresMs?: number;
}

class TestServer implements AsyncDisposable {
  private constructor(readonly node: TestBroker) {}

  static async start(configs: Configs = {}): Promise<TestServer> {
    return new TestServer(
      await TestBroker.start(
        { "connection.failed.authentication.delay.ms": "0", ...configs },
        START,
      ),
    );
  }

  get url(): string {
    return this.node.broker.httpUrl!;
  }

  /** Creates an API key like `takhin api-key create`. */
  async key(name: string, { role = "view", principal = "", expiresMs }: KeyOptions = {}) {
    const grant = { role, principal: parsePrincipal(principal), expiresMs: expiresMs ?? null };
    const { key, value } = createApiKey(name, grant, Date.now(), systemRandom);
    await this.setKey(name, JSON.stringify(value));
    return key;
  }

  async setKey(name: string, value: string | null): Promise<void> {
    using client = this.node.broker.serviceHost.internalClient("test");
    const configs = [{ name: apiKeyConfig(name), configOperation: value === null ? 1 : 0, value }];
    const { responses } = await client.request(IncrementalAlterConfigs, {
      resources: [{ resourceType: 4, resourceName: "", configs }],
    });
    assertEquals(responses.map(({ errorMessage }) => errorMessage), [null]);
  }

  async get(headers: HeadersInit = {}, path = "/"): Promise<unknown> {
    const response = await fetch(this.url + path, { headers });
    const text = await response.text();
    return response.ok ? JSON.parse(text) : response.status;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

Deno.test("HttpAuthenticator: a local client has full access, and may still authenticate", async () => {
  await using server = await TestServer.start();
  assertEquals(await server.get(), ANONYMOUS_ADMIN);
  for (const role of ROLES) {
    const key = await server.key(role, { role });
    const holder = { principal: `ApiKey:${role}`, role };
    assertEquals(await server.get(bearer(key)), holder);
    assertEquals(await server.get({ "x-api-key": key }), holder);
    assertEquals(await server.get(basic("anyone", key)), holder);
  }
  assertEquals(ROLES.map((role) => roleIncludes(role, "read")), [false, true, true, true]);
  // The cluster has no users, so the password is ignored.
  assertEquals(await server.get(basic("alice", "pw")), ANONYMOUS_ADMIN);
});

Deno.test("HttpAuthenticator: an API key is valid until it is revoked or expires, and others are rejected", async () => {
  await using server = await TestServer.start();
  const key = await server.key("ci", { principal: "User:alice", role: "write" });
  assertEquals(await server.get(bearer(key)), { principal: "User:alice", role: "write" });
  const invalid = key.replace(/.$/, (last) => last === "0" ? "1" : "0");
  for (const each of [invalid, "takhin_ci_", "takhin_other_1", "takhin_"]) {
    assertEquals(await server.get(bearer(each)), 401, each);
  }
  const expired = await server.key("old", { expiresMs: Date.now() - 1 });
  assertEquals(await server.get(bearer(expired)), 401);
  await server.node.restart();
  assertEquals(await server.get(bearer(key)), { principal: "User:alice", role: "write" });
  await server.setKey("ci", null);
  assertEquals(await server.get(bearer(key)), 401);
});

Deno.test("HttpAuthenticator: if authentication is required, a 401 response explains what to send", async () => {
  await using server = await TestServer.start({ "takhin.http.auth": "required" });
  const rejected = await fetch(server.url);
  assertEquals(rejected.status, 401);
  assertEquals(
    rejected.headers.get("www-authenticate"),
    'Basic realm="takhin", charset="UTF-8", Bearer realm="takhin"',
  );
  assertMatch((await rejected.json()).message, /an API key, or a username and password/);
  const fromScript = await fetch(server.url, { headers: { "sec-fetch-mode": "cors" } });
  await fromScript.body?.cancel();
  assertEquals(fromScript.headers.get("www-authenticate"), 'Bearer realm="takhin"');
  assertEquals(await (await fetch(`${server.url}/login`)).text(), "log in here");
  for (const authorization of ["Digest x", "Basic ???", "Basic YQ==", "Bearer"]) {
    assertEquals(await server.get({ authorization }), 401, authorization);
  }
  for (const path of ["/metrics", "/health", "/clients", "/session"]) {
    assertEquals(await server.get({}, path), 401, path);
  }
  assertEquals(await (await fetch(`${server.url}/health/live`)).text(), "alive\n");
  const key = await server.key("monitor");
  assertMatch(JSON.stringify(await server.get(bearer(key), "/health")), /^{/);
});

Deno.test("HttpAuthenticator: SCRAM and PLAIN users can authenticate over HTTP", async () => {
  await using server = await TestServer.start({ ...SECURED, "initial.users": "carol:c-pw" });
  // With an authorizer, every client must authenticate.
  assertEquals(await server.get(), 401);
  const user = (name: string) => ({ principal: `User:${name}`, role: "admin" });
  for (let i = 0; i < 2; i++) {
    assertEquals(await server.get(basic("carol", "c-pw")), user("carol"));
    assertEquals(await server.get(basic("alice", "alice-secret")), user("alice"));
  }
  for (
    const [name, password] of [["carol", "c-p"], ["carol", ""], ["alice", "x"], ["dora", "x"]]
  ) {
    assertEquals(await server.get(basic(name, password)), 401);
  }
  const lines = server.node.logger.lines.filter(({ fields }) => fields.listener === "HTTP");
  const events = lines.map(({ message, fields }) => `${message} ${fields.principal ?? ""}`.trim());
  assertEquals(events, [
    "logged in User:carol",
    "logged in User:alice",
    ...Array(4).fill("login refused"),
  ]);
  assertEquals(/c-pw?|secret/.test(JSON.stringify(lines)), false);
});

Deno.test("HttpAuthenticator: a browser logs in once and then uses a cookie", async () => {
  await using server = await TestServer.start({ ...SECURED, "initial.users": "carol:c-pw" });
  const session = async (method: string, headers: Record<string, string>) => {
    const response = await fetch(`${server.url}/session`, { method, headers });
    const cookies = response.headers.getSetCookie();
    const text = await response.text();
    return { status: response.status, cookies, report: response.ok && text && JSON.parse(text) };
  };
  const cookieOf = ([cookie]: string[]) => ({ cookie: cookie.split(";")[0] });
  const carol = { principal: "User:carol", role: "admin" };
  const started = await session("POST", basic("carol", "c-pw"));
  assertEquals(started.report, carol);
  assertMatch(
    started.cookies[0],
    /^takhin_session_1=[0-9a-f]+; Path=\/; HttpOnly; SameSite=Strict$/,
  );
  assertEquals(await server.get(cookieOf(started.cookies)), carol);
  assertEquals((await session("GET", cookieOf(started.cookies))).report, carol);
  assertEquals((await session("POST", basic("carol", "no"))).status, 401);
  assertEquals((await session("POST", {})).status, 400);
  const ended = await session("DELETE", cookieOf(started.cookies));
  assertEquals([ended.status, ended.cookies.every((each) => /=; .*Max-Age=0/.test(each))], [
    204,
    true,
  ]);
  assertEquals(await server.get(cookieOf(started.cookies)), 401);
});

Deno.test("HttpAuthenticator: the cookie of an API key login is a session ID, which a logout ends", async () => {
  await using server = await TestServer.start(SECURED);
  const key = await server.key("console", { role: "read" });
  const holder = { principal: "ApiKey:console", role: "read" };
  const session = async (method: string, headers: Record<string, string>) => {
    const response = await fetch(`${server.url}/session`, { method, headers });
    await response.body?.cancel();
    return response.headers.getSetCookie().map((cookie) => cookie.split(";")[0]);
  };
  const [cookie] = await session("POST", bearer(key));
  assertMatch(cookie, /^takhin_session_1=[0-9a-f]+$/);
  assertEquals(key.includes(cookie.split("=")[1]), false);
  assertEquals(await server.get({ cookie: `a=b; ${cookie}` }), holder);

  // Another browser still has the cookie of release 0.4.0.
  const earlier = { cookie: `takhin_key=${key}` };
  assertEquals(await server.get(earlier), 401);
  const [other, ...deleted] = await session("POST", { ...earlier, ...bearer(key) });
  assertEquals(deleted, ["takhin_key="]);

  await session("DELETE", { cookie });
  assertEquals(await server.get({ cookie }), 401);
  assertEquals(await server.get({ cookie: other }), holder);
  assertEquals(await server.get(bearer(key)), holder);
  await server.setKey("console", null);
  assertEquals(await server.get({ cookie: other }), 401);
});
