/** Tests the credentials of Google Cloud against one mock of all its services, on loopback. */
import { Buffer } from "node:buffer";
import { generateKeyPairSync, verify } from "node:crypto";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { assert, assertEquals, assertThrows } from "../../testing/assert.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { waitUntil } from "../../testing/wait.ts";
import { RELOAD_INTERVAL_MS, RENEW_BEFORE_EXPIRY_MS } from "../http/renewed_credentials.ts";
import { type CloudLocation, StoreError, type StoreFailure } from "../object_store.ts";
import { assertFails } from "../testing/store_suite.ts";
import { GcsStore } from "./gcs_store.ts";

const HOUR_MS = 3_600_000;
const STORAGE_SCOPE = "https://www.googleapis.com/auth/devstorage.read_write";
const METADATA_PATH = "/computeMetadata/v1/instance/service-accounts/default/token";

const { publicKey, privateKey } = generateKeyPairSync("rsa", {
  modulusLength: 2048,
  publicKeyEncoding: { type: "spki", format: "pem" },
  privateKeyEncoding: { type: "pkcs8", format: "pem" },
});

interface TokenCall {
  readonly path: string;
  readonly headers: Headers;
  readonly body: string;
}

const formOf = ({ body }: TokenCall) => Object.fromEntries(new URLSearchParams(body));

class MockCloud implements AsyncDisposable {
  readonly clock = new ManualClock();
  readonly tokenCalls: TokenCall[] = [];
  /** Replaces the response of the token services. */
  respond: ((call: TokenCall) => Response) | null = null;
  revokedToken = "";
  private readonly stores: GcsStore[] = [];
  private readonly server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => this.serve(request),
  );
  readonly host = `127.0.0.1:${this.server.addr.port}`;
  readonly url = `http://${this.host}`;
  /** The same server, at an address that is not recognized as loopback. */
  readonly remoteUrl = `http://[::ffff:127.0.0.1]:${this.server.addr.port}`;

  private constructor(readonly directory: TemporaryDirectory) {}

  static async start(): Promise<MockCloud> {
    return new MockCloud(await TemporaryDirectory.create());
  }

  /** Every object contains the token with which it was requested. */
  private async serve(request: Request): Promise<Response> {
    const { headers } = request;
    const path = new URL(request.url).pathname;
    if (path.startsWith("/storage/")) {
      const token = headers.get("authorization")?.replace("Bearer ", "") ?? "";
      if (token === this.revokedToken) return new Response(`invalid: ${token}`, { status: 401 });
      return new Response(token, { headers: { "x-goog-generation": "1" } });
    }
    const call = { path, headers: new Headers(headers), body: await request.text() };
    const token = `secret-${this.tokenCalls.push(call)}`;
    if (this.respond !== null) return this.respond(call);
    if (path !== "/impersonate") return Response.json({ access_token: token, expires_in: 3600 });
    return Response.json({ accessToken: token, expireTime: new Date(this.clock.now() + HOUR_MS) });
  }

  key(changes: object = {}): object {
    return {
      type: "service_account",
      client_email: "broker@example.test",
      private_key_id: "key-1",
      private_key: privateKey,
      token_uri: `${this.url}/token`,
      universe_domain: "googleapis.com",
      ...changes,
    };
  }

  federation(changes: object = {}, format?: object): object {
    return {
      type: "external_account",
      audience: "pool",
      subject_token_type: "urn:ietf:params:oauth:token-type:jwt",
      token_url: `${this.url}/exchange`,
      credential_source: { file: this.directory.join("subject"), format },
      ...changes,
    };
  }

  write(name: "credentials" | "subject", content: string | object): void {
    const text = typeof content === "string" ? content : JSON.stringify(content);
    Deno.writeTextFileSync(this.directory.join(name), text);
  }

  open(location: Partial<CloudLocation> = {}, changes: Record<string, string> = {}): GcsStore {
    const variables: Record<string, string> = {
      GOOGLE_APPLICATION_CREDENTIALS: this.directory.join("credentials"),
      GCE_METADATA_HOST: this.host,
      ...changes,
    };
    const store = new GcsStore(
      { bucket: "logs", prefix: "", endpoint: this.url, ...location },
      { env: (name) => variables[name], clock: this.clock },
    );
    this.stores.push(store);
    return store;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const store of this.stores) store.close();
    await this.server.shutdown();
    await this.directory[Symbol.asyncDispose]();
  }
}

async function tokenOf(store: GcsStore): Promise<string> {
  return new TextDecoder().decode((await store.get("a"))!.bytes);
}

Deno.test("GCS credentials: a service account key signs a JWT that its public key verifies", async () => {
  await using cloud = await MockCloud.start();
  cloud.write("credentials", cloud.key());
  assertEquals(await tokenOf(cloud.open()), "secret-1");
  const { grant_type, assertion } = formOf(cloud.tokenCalls[0]);
  assertEquals(grant_type, "urn:ietf:params:oauth:grant-type:jwt-bearer");
  const [header, claims, signature] = assertion.split(".").map((part) =>
    Buffer.from(part, "base64url")
  );
  const signed = Buffer.from(assertion.slice(0, assertion.lastIndexOf(".")));
  assert(verify("sha256", signed, publicKey, signature));
  assertEquals(JSON.parse(header.toString()), { alg: "RS256", typ: "JWT", kid: "key-1" });
  const iat = cloud.clock.now() / 1000;
  assertEquals(JSON.parse(claims.toString()), {
    iss: "broker@example.test",
    scope: STORAGE_SCOPE,
    aud: `${cloud.url}/token`,
    iat,
    exp: iat + 3600,
  });
});

Deno.test("GCS credentials: federation exchanges the content of the token file", async () => {
  await using cloud = await MockCloud.start();
  cloud.write("credentials", cloud.federation());
  cloud.write("subject", "secret-subject\n");
  assertEquals(await tokenOf(cloud.open()), "secret-1");
  assertEquals(cloud.tokenCalls.map(formOf), [{
    grant_type: "urn:ietf:params:oauth:grant-type:token-exchange",
    audience: "pool",
    scope: STORAGE_SCOPE,
    requested_token_type: "urn:ietf:params:oauth:token-type:access_token",
    subject_token: "secret-subject",
    subject_token_type: "urn:ietf:params:oauth:token-type:jwt",
  }]);
});

Deno.test("GCS credentials: federation reads a JSON token file, and impersonates an account", async () => {
  await using cloud = await MockCloud.start();
  const impersonation = { service_account_impersonation_url: `${cloud.url}/impersonate` };
  const format = { type: "json", subject_token_field_name: "id" };
  cloud.write("credentials", cloud.federation(impersonation, format));
  cloud.write("subject", { id: "secret-subject" });
  assertEquals(await tokenOf(cloud.open()), "secret-2");
  const [exchange, { headers, body }] = cloud.tokenCalls;
  assertEquals(formOf(exchange).subject_token, "secret-subject");
  assertEquals(formOf(exchange).scope, "https://www.googleapis.com/auth/cloud-platform");
  assertEquals(headers.get("authorization"), "Bearer secret-1");
  assertEquals(JSON.parse(body), { scope: [STORAGE_SCOPE] });
});

Deno.test("GCS credentials: a token is renewed before it expires, from the rotated files", async () => {
  await using cloud = await MockCloud.start();
  cloud.write("credentials", cloud.federation());
  cloud.write("subject", "old");
  const store = cloud.open();
  assertEquals([await tokenOf(store), await tokenOf(store)], ["secret-1", "secret-1"]);
  cloud.write("credentials", cloud.federation({ audience: "new pool" }));
  cloud.write("subject", "new");
  cloud.clock.advance(HOUR_MS - RENEW_BEFORE_EXPIRY_MS + 1);
  await waitUntil(async () => await tokenOf(store) === "secret-2");
  const { audience, subject_token } = formOf(cloud.tokenCalls[1]);
  assertEquals([audience, subject_token], ["new pool", "new"]);
});

Deno.test("GCS credentials: a token is renewed after a 401", async () => {
  await using cloud = await MockCloud.start();
  cloud.revokedToken = "secret-1";
  const store = cloud.open({ usesMetadataService: true });
  await assertFails(
    store.get("a"),
    "unavailable",
    "will be renewed (HTTP 401, invalid: [redacted])",
  );
  cloud.clock.advance(RELOAD_INTERVAL_MS);
  assertEquals(await tokenOf(store), "secret-2");
});

Deno.test("GCS credentials: the metadata server is contacted only if the config selects it", async () => {
  await using cloud = await MockCloud.start();
  const anonymous = cloud.open({}, { GOOGLE_APPLICATION_CREDENTIALS: "" });
  await assertFails(anonymous.get("a"), "misconfigured", "no Google Cloud credentials");
  await assertFails(cloud.open().get("a"), "misconfigured", "it does not exist");
  assertEquals(cloud.tokenCalls, []);
  const store = cloud.open({ usesMetadataService: true }, { GCE_METADATA_HOST: cloud.url });
  assertEquals(await tokenOf(store), "secret-1");
  const [{ path, headers }] = cloud.tokenCalls;
  assertEquals([path, headers.get("metadata-flavor")], [METADATA_PATH, "Google"]);
});

Deno.test("GCS credentials: the metadata server is not contacted through a proxy", async () => {
  await using cloud = await MockCloud.start();
  await using proxy = await MockCloud.start();
  // The proxy is read from the environment of the process, which other tests share.
  const script = `
    import { GcsStore } from "${import.meta.resolve("./gcs_store.ts")}";
    const location = { bucket: "logs", prefix: "", endpoint: "${cloud.url}" };
    const store = new GcsStore({ ...location, usesMetadataService: true });
    await store.get("a").finally(() => store.close());`;
  const { stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-check", script],
    env: { GCE_METADATA_HOST: cloud.host, HTTP_PROXY: proxy.url, NO_PROXY: "", no_proxy: "" },
  }).output();
  const calls = [cloud.tokenCalls.length, proxy.tokenCalls.length];
  assertEquals(calls, [1, 0], new TextDecoder().decode(stderr));
});

Deno.test("GCS credentials: an endpoint without TLS is rejected", async () => {
  await using cloud = await MockCloud.start();
  assertThrows(() => cloud.open({ endpoint: cloud.remoteUrl }), StoreError, "https:// URL");
});

/** Each secret of these tests contains the word, except the private key and the JWT. */
function assertNoSecret(message: string): void {
  assert(!/secret|PRIVATE KEY|eyJ/.test(message), message);
}

const INVALID_FILES: Record<string, [(cloud: MockCloud) => string | object, string]> = {
  "truncated JSON": [(cloud) => JSON.stringify(cloud.key()).slice(0, 300), "not valid JSON"],
  "a user's credentials": [
    () => ({ type: "authorized_user", refresh_token: "secret" }),
    "must have the type",
  ],
  "an invalid key": [(cloud) => cloud.key({ private_key: "secret" }), "no valid RSA key"],
  "no account": [(cloud) => cloud.key({ client_email: null }), "has no client_email"],
  "another universe": [
    (cloud) => cloud.key({ universe_domain: "example.test" }),
    "universe_domain",
  ],
  "a token_uri without TLS": [(cloud) => cloud.key({ token_uri: cloud.remoteUrl }), "https:// URL"],
  "a token_url without TLS": [
    (cloud) => cloud.federation({ token_url: cloud.remoteUrl }),
    "https:// URL",
  ],
  "a URL as the token source": [
    (cloud) => cloud.federation({ credential_source: { url: cloud.url } }),
    "must name a token file",
  ],
  "the wrong token format": [
    (cloud) => cloud.federation({}, { type: "json", subject_token_field_name: "id" }),
    "has no token",
  ],
};

for (const [name, [content, text]] of Object.entries(INVALID_FILES)) {
  Deno.test(`GCS credentials: a file with ${name} is rejected without a request`, async () => {
    await using cloud = await MockCloud.start();
    cloud.write("credentials", content(cloud));
    cloud.write("subject", "secret-subject");
    assertNoSecret(await assertFails(cloud.open().get("a"), "misconfigured", text));
    assertEquals(cloud.tokenCalls, []);
  });
}

Deno.test("GCS credentials: a key in place of its path is not quoted", async () => {
  await using cloud = await MockCloud.start();
  const store = cloud.open({}, { GOOGLE_APPLICATION_CREDENTIALS: JSON.stringify(cloud.key()) });
  assertNoSecret(await assertFails(store.get("a"), "misconfigured", "failed to read the file"));
});

const TOKEN_ERRORS: Record<string, [(call: TokenCall) => Response, StoreFailure, string]> = {
  "a rejection": [
    ({ body }) =>
      Response.json({ error: "invalid_grant", error_description: body }, { status: 400 }),
    "misconfigured",
    "invalid_grant",
  ],
  "an outage": [({ body }) => new Response(body, { status: 503 }), "unavailable", "HTTP 503"],
  "a redirect": [
    () => new Response(null, { status: 307, headers: { location: "/other" } }),
    "misconfigured",
    "HTTP 307",
  ],
  "no expiry": [() => Response.json({ access_token: "secret" }), "misconfigured", "no valid token"],
  "a line break in the token": [
    () => Response.json({ access_token: "secret\r\na: b", expires_in: 1 }),
    "misconfigured",
    "no valid token",
  ],
};

for (const [name, [respond, failure, text]] of Object.entries(TOKEN_ERRORS)) {
  Deno.test(`GCS credentials: a token response with ${name} is "${failure}", and no secret is quoted`, async () => {
    await using cloud = await MockCloud.start();
    cloud.respond = respond;
    // A SAML assertion is in base64, which a form encodes.
    cloud.write("subject", "secret+subject=");
    for (const file of [cloud.key(), cloud.federation()]) {
      cloud.write("credentials", file);
      assertNoSecret(await assertFails(cloud.open().get("a"), failure, text));
    }
  });
}
