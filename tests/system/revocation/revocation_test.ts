import { pathToFileURL } from "node:url";
import { ConnectError, createClient } from "@connectrpc/connect";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import { type AuthHeaders, basic, bearer, plainJaas } from "../../support/credentials.ts";
import { WireClient } from "../../support/wire_client.ts";
import {
  file_takhin_console_v1_console,
  RecordService,
} from "../../../services/console/grpc/generated/takhin/console/v1/console_pb.ts";
import { OPERATIONS } from "../../../services/console/http/routes/mod.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { altNames, basicConstraints, certificate } from "../../../lib/testing/certificates.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../protocol/messages/31_delete_acls.ts";
import { createAcl } from "../../../security/testing/acls.ts";
import {
  EXPECTED_CLAIMS,
  ISSUED_FOR_KAFKA,
  jwksOf,
  SigningKey,
} from "../../../security/testing/identity_provider.ts";
import * as streams from "./streams.ts";
import { ABORTED, type Open, StreamsFixture } from "./streams.ts";
import { waitUntil, withTimeout } from "../../../lib/testing/wait.ts";

const JAAS = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
const live = streams.webSocket("/api/v1/live");

/** How each stream ends; null if any end will do. */
const STREAMS: Readonly<Record<string, readonly [Open, string | null]>> = {
  "idle WebSocket": [live, "closed 1008"],
  "WebSocket with metrics": [streams.webSocket("/api/v1/live", "topics"), "closed 1008"],
  "Tail by gRPC": [streams.tail("grpc"), "Unauthenticated"],
  "Tail by gRPC-web": [streams.tail("grpcWeb"), "Unauthenticated"],
  "Tail by Connect": [streams.tail("connect"), "Unauthenticated"],
  "Watch by gRPC": [streams.watch("grpc"), "Unauthenticated"],
  "Watch by Connect": [streams.watch("connect"), "Unauthenticated"],
  "gRPC reflection": [streams.reflection, null],
  "produce stream": [streams.produceStream, "401"],
  "import": [streams.upload, null],
  "long poll": [streams.longPoll, null],
  "response of a careless route": [streams.revocationUnaware, ABORTED],
  "WebSocket of a careless route": [streams.webSocket("/careless/"), ABORTED],
};

Deno.test("revocation: the tests cover every declared streaming route", () => {
  const methods = file_takhin_console_v1_console.services.flatMap(({ methods }) => methods);
  const streaming = [
    ...methods.filter(({ methodKind }) => methodKind !== "unary").map(({ name }) => name),
    ...OPERATIONS.filter((each) => each.contentTypes ?? each.bodyTypes).map(({ path }) => path),
  ];
  // Search and the exports need data, so they have a separate test. Both exports share their implementation.
  // The download of a key or value is read completely before the response starts.
  assertEquals(streaming.sort(), [
    "/searches/{id}/export",
    "/topics/{topic}/export",
    "/topics/{topic}/import",
    "/topics/{topic}/records/{partition}/{offset}/{part}",
    "Search",
    "Tail",
    "Watch",
  ]);
});

Deno.test("revocation: revoking an API key ends every kind of stream, and no other key's", async () => {
  await using fixture = await StreamsFixture.start();
  await fixture.createTopic("idle");
  const headers = bearer(await fixture.credentials.createKey("ci"));
  const other = bearer(await fixture.credentials.createKey("other"));
  let hasOtherEnded = false;
  void (await live(fixture, other)).ended.then(() => hasOtherEnded = true);
  const open = [];
  for (const [name, [start, expected]] of Object.entries(STREAMS)) {
    open.push({ name, expected, ...await start(fixture, headers) });
  }
  await fixture.credentials.revokeKey("ci");
  for (const { name, expected, ended } of open) {
    const how = await withTimeout(name, ended);
    if (expected !== null) assertEquals(how, expected, name);
  }
  assertEquals(hasOtherEnded, false);
  assertEquals(fixture.node.logger.lines.filter(({ level }) => level === "error"), []);
  assertEquals(await fixture.status(other, "GET", `${streams.CONSUMER}/assignments`), 404);
});

Deno.test("revocation: a new key of the same name gets neither the searches nor the export", async () => {
  await using fixture = await StreamsFixture.start();
  const headers = bearer(await fixture.credentials.createKey("ci"));
  const records = [{ value: { data: "x".repeat(900_000) } }];
  for (let i = 0; i < 30; i++) {
    assertEquals(
      await fixture.status(headers, "POST", "/api/v1/topics/t/records", { records }),
      201,
    );
  }
  const search = await fixture.fetch(headers, "POST", "/api/v1/topics/t/searches", { limit: 1 });
  const path = `/api/v1/searches/${(await search.json()).id}`;
  const unread = await fixture.fetch(headers, "GET", `${path}/export`);
  const streamed = createClient(RecordService, fixture.transport("grpc"))
    .search({ topic: "t" }, { headers })[Symbol.asyncIterator]();
  await streamed.next();
  const { ended } = await live(fixture, headers);
  const recreated = bearer(await fixture.credentials.createKey("ci"));
  await withTimeout("the WebSocket", ended);
  await assertRejects(() => unread.text());
  await assertRejects(async () => {
    while (!(await streamed.next()).done);
  }, ConnectError);
  assertEquals(await fixture.status(recreated, "GET", path), 404);
});

const unsignedToken = (claims: object) =>
  [{ alg: "none" }, claims].map((part) =>
    new TextEncoder().encode(JSON.stringify(part))
      .toBase64({ alphabet: "base64url", omitPadding: true })
  ).join(".") + ".";

/** Long enough to open a stream on a busy machine. */
const LIFETIME_MS = 2_500;

Deno.test("revocation: every kind of credential ends its streams and sessions", async () => {
  const plain = { admin: "a", removed: "p", changed: "p", readded: "p", kept: "p" };
  await using fixture = await StreamsFixture.start({
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
    [JAAS]: plainJaas(plain),
    "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config":
      "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required " +
      'unsecuredValidatorPrincipalClaimName="sub";',
  });
  const { credentials } = fixture;
  const open: { name: string; headers: AuthHeaders; ended: Promise<string> }[] = [];
  const add = async (name: string, headers: AuthHeaders) =>
    open.push({ name, headers, ...await live(fixture, headers) });
  const addBoth = async (name: string, headers: AuthHeaders) => {
    await add(name, headers);
    await add(`${name}, session`, await fixture.session(headers));
  };
  for (const user of ["removed", "changed", "readded", "kept"]) {
    await credentials.setScram(`scram-${user}`, "p");
    if (user === "kept") continue;
    await addBoth(`PLAIN ${user}`, basic(user, "p"));
    await addBoth(`SCRAM ${user}`, basic(`scram-${user}`, "p"));
  }
  await addBoth("key with a new role", bearer(await credentials.createKey("role")));
  const expiresMs = Date.now() + LIFETIME_MS;
  await addBoth("expired key", bearer(await credentials.createKey("short", { expiresMs })));
  const exp = (Date.now() + LIFETIME_MS) / 1000;
  await addBoth("expired token", bearer(unsignedToken({ sub: "admin", exp })));
  const kept = [
    await fixture.session(basic("kept", "p")),
    await fixture.session(basic("scram-kept", "p")),
  ];
  for (const credential of [basic("kept", "p"), bearer(await credentials.createKey("browser"))]) {
    const cookie = await fixture.session(credential);
    await add("logout", cookie);
    assertEquals(await fixture.status(cookie, "DELETE", "/session"), 204);
  }

  const remaining = { admin: "a", changed: "new", kept: "p" };
  await credentials.setConfig(JAAS, plainJaas(remaining));
  await credentials.setConfig(JAAS, plainJaas({ ...remaining, readded: "p" }));
  await credentials.setScram("scram-removed", null);
  await credentials.setScram("scram-changed", "new");
  await credentials.setScram("scram-readded", null);
  await credentials.setScram("scram-readded", "p");
  const stored = JSON.parse(fixture.node.broker.serviceHost.config.value(apiKeyConfig("role"))!);
  await credentials.setConfig(
    apiKeyConfig("role"),
    JSON.stringify({ ...stored, role: "view" }),
    true,
  );

  for (const { name, headers, ended } of open) {
    assertEquals(await withTimeout(name, ended), "closed 1008", name);
    const isValidAgain = /(readded|new role)$/.test(name);
    assertEquals(await fixture.status(headers, "GET", "/session"), isValidAgain ? 200 : 401, name);
  }
  for (const cookie of kept) assertEquals(await fixture.status(cookie, "GET", "/session"), 200);
});

Deno.test("revocation: withdrawing a signing key ends the streams and sessions of its tokens", async () => {
  const withdrawn = new SigningKey("withdrawn");
  const kept = new SigningKey("kept");
  const path = await Deno.makeTempFile();
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  await Deno.writeTextFile(path, jwksOf(withdrawn, kept));
  await using fixture = await StreamsFixture.start({
    "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(path).href,
    ...EXPECTED_CLAIMS,
  });
  const iat = Math.floor(Date.now() / 1000);
  const sessionOf = (key: SigningKey) =>
    fixture.session(bearer(key.sign({ ...ISSUED_FOR_KAFKA, sub: "admin", iat, exp: iat + 600 })));
  const cookies = [await sessionOf(withdrawn), await sessionOf(kept)];
  const { ended } = await live(fixture, cookies[0]);
  // This rebuilds the listener's mechanisms.
  await fixture.credentials.createKey("unrelated");
  await Deno.writeTextFile(`${path}.new`, jwksOf(kept));
  await Deno.rename(`${path}.new`, path);
  assertEquals(await withTimeout("the WebSocket", ended), "closed 1008");
  const statuses = cookies.map((cookie) => fixture.status(cookie, "GET", "/session"));
  assertEquals(await Promise.all(statuses), [401, 200]);
});

Deno.test("revocation: a client certificate that expires ends its streams and connections", async () => {
  const ca = certificate({ name: "ca", extensions: [basicConstraints(true)] });
  const server = certificate({ name: "node", issuer: ca, extensions: [altNames("127.0.0.1")] });
  await using fixture = await StreamsFixture.start({
    "listeners": "SSL://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
    "takhin.http.address": "https://127.0.0.1:0",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.key": server.key,
    "ssl.keystore.certificate.chain": server.pem,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.certificates": ca.pem,
    "ssl.client.auth": "required",
  });
  const { pem: cert, key } = certificate({
    name: "alice",
    issuer: ca,
    days: [-1, (LIFETIME_MS + 500) / 86_400_000],
    extensions: [basicConstraints(false)],
  });
  const connect = () => Deno.createHttpClient({ caCerts: [ca.pem], cert, key });
  using streaming = connect();
  using client = connect();
  const getSession = async () => await (await fetch(`${fixture.url}/session`, { client })).json();
  const tls = { hostname: "127.0.0.1", port: fixture.node.port, caCerts: [ca.pem], cert, key };
  using kafka = WireClient.over(await Deno.connectTls(tls));
  await kafka.request(Metadata, 12, { topics: [] });
  const stream = await fetch(`${fixture.url}/careless/`, { client: streaming });
  assertEquals((await getSession()).principal, "User:CN=alice");
  await withTimeout("the response", assertRejects(() => stream.text()));
  assertEquals((await getSession()).message, "the client certificate has expired.");
  assertEquals(await withTimeout("the Kafka connection", kafka.isClosed()), true);
});

Deno.test("revocation: removing an ACL ends open streams and hides stored results", async () => {
  await using fixture = await StreamsFixture.start();
  const { client } = fixture.credentials;
  const creations = [createAcl("", {}), createAcl("", { type: "GROUP", name: "g" })]
    .map(({ id: _, patternType, ...acl }) => ({ ...acl, resourcePatternType: patternType }));
  await client.request(CreateAcls, { creations });
  const alice = basic("alice", "alice-secret");
  const records = ["a", "b"].map((data) => ({ value: { data } }));
  await fixture.status(basic("admin", "admin-secret"), "POST", "/api/v1/topics/t/records", {
    records,
  });
  const socket = await streams.webSocket("/api/v1/live", "records:t")(fixture, alice);
  const tail = await streams.tail("grpc")(fixture, alice);
  const search = await fixture.fetch(alice, "POST", "/api/v1/topics/t/searches", {});
  const path = `/api/v1/searches/${(await search.json()).id}`;
  await waitUntil(async () => (await (await fixture.fetch(alice, "GET", path)).json()).found === 2);
  const settings = { "name": "i", "auto.offset.reset": "earliest" };
  await fixture.status(alice, "POST", "/proxy/consumers/g", settings);
  const partitions = [{ topic: "t", partition: 0 }];
  await fixture.status(alice, "POST", `${streams.CONSUMER}/assignments`, { partitions });
  const poll = () => fixture.fetch(alice, "GET", `${streams.CONSUMER}/records?max_bytes=2`);
  // The second record stays in the instance's buffer.
  await waitUntil(async () => (await (await poll()).json()).length === 1);

  const any = { resourceNameFilter: null, principalFilter: null, hostFilter: null };
  const filter = {
    ...any,
    resourceTypeFilter: 2,
    patternTypeFilter: 1,
    operation: 1,
    permissionType: 1,
  };
  await client.request(DeleteAcls, { filters: [filter] });
  assertEquals(await withTimeout("the WebSocket", socket.ended), "TOPIC_AUTHORIZATION_FAILED");
  assertEquals(await withTimeout("Tail", tail.ended), "PermissionDenied");
  assertEquals(await fixture.status(alice, "GET", path), 403);
  assertEquals(await fixture.status(alice, "GET", `${streams.CONSUMER}/records`), 403);
});

Deno.test("revocation: a consumer instance survives the rotation of its client's key", async () => {
  await using fixture = await StreamsFixture.start();
  const old = bearer(await fixture.credentials.createKey("old"));
  const rotated = bearer(await fixture.credentials.createKey("new"));
  const use = () => fixture.status(rotated, "GET", `${streams.CONSUMER}/assignments`);
  assertEquals(await fixture.status(old, "POST", "/proxy/consumers/g", { name: "i" }), 200);
  assertEquals(await use(), 200);
  const { ended } = await live(fixture, old);
  await fixture.credentials.revokeKey("old");
  await withTimeout("the WebSocket", ended);
  assertEquals(await use(), 200);
});
