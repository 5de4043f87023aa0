import { type Clock, systemClock } from "../../../lib/async/clock.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { TestSinkContext } from "../../../tests/support/connect/sink_context.ts";
import type { RawConfig } from "../../config/config_def.ts";
import { checkSecurityOptions } from "../../config/security_options.ts";
import { ConfigError, FatalError, RetriableError } from "../../data/errors.ts";
import { Catalog } from "../../plugins/catalog.ts";
import { validateConfig } from "../../validation/validate.ts";
import type { NodeRole } from "../../bucket/node_role.ts";
import { sinkSettings } from "./config.ts";
import { ICEBERG_SINK } from "./connector.ts";
import { RestCatalog } from "./rest_catalog.ts";
import { S3Files } from "./s3_files.ts";

const SCHEMA = { "type": "struct", "schema-id": 0, "fields": [] } as const;
const EMPTY_COMMIT = { requirements: [], updates: [] };

const table = (changes: object = {}) =>
  Response.json({
    metadata: {
      "format-version": 2,
      "table-uuid": "uuid",
      "location": "s3://lake/raw/t/",
      "last-sequence-number": 0,
      "last-updated-ms": 1,
      "last-column-id": 0,
      "current-schema-id": 0,
      "schemas": [SCHEMA],
      "default-spec-id": 0,
      "partition-specs": [{ "spec-id": 0, "fields": [] }],
      ...changes,
    },
  });
const error = (status: number, message = "no", headers = {}) =>
  Response.json({ error: { message } }, { status, headers });

/** A catalog, token endpoint and bucket. Its clients' backoffs take no time. */
class Server {
  readonly requests: { path: string; headers: Headers; body: string }[] = [];
  readonly delays: number[] = [];
  catalogConfig: object = {};
  respond: () => Response | Promise<Response> = table;
  nowMs = 0;
  private tokens = 0;
  private readonly http = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => this.handle(request),
  );
  readonly url: string = `http://127.0.0.1:${this.http.addr.port}`;
  readonly config: RawConfig = {
    "iceberg.tables": "db.t",
    "iceberg.catalog.uri": this.url,
    "iceberg.catalog.s3.endpoint": this.url,
    "iceberg.catalog.s3.access-key-id": "id",
    "iceberg.catalog.s3.secret-access-key": "made-up",
  };

  private async handle(request: Request): Promise<Response> {
    const path = request.url.slice(this.url.length);
    this.requests.push({ path, headers: new Headers(request.headers), body: await request.text() });
    if (path.includes("/v1/config")) return Response.json(this.catalogConfig);
    if (path.includes("list-type")) {
      return new Response("<Error><Code>AccessDenied</Code></Error>", { status: 403 });
    }
    if (!path.endsWith("/tokens")) return this.respond();
    return Response.json({
      access_token: `issued-${++this.tokens}`,
      token_type: "bearer",
      expires_in: 100,
    });
  }

  script(...responses: Response[]): void {
    this.respond = () => responses.shift() ?? table();
  }

  open(extra: RawConfig = {}): RestCatalog {
    const clock: Clock = Object.create(systemClock);
    clock.now = () => this.nowMs;
    clock.schedule = (ms, callback) => {
      this.delays.push(ms);
      return systemClock.schedule(0, callback);
    };
    return new RestCatalog({ ...this.config, ...extra }, clock);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.http.shutdown();
  }
}

const context = { ...new TestSinkContext(), clock: new ManualClock(0) };

async function problemsOf(config: RawConfig): Promise<string[]> {
  const problems = [
    ...checkSecurityOptions(ICEBERG_SINK, config),
    ...await ICEBERG_SINK.validate!(config, context),
  ];
  return [...new Set(problems.map(({ severity, key }) => `${severity} ${key}`))];
}

Deno.test("Iceberg sink: a config of the Java connector is valid, and runs one task", async () => {
  await using server = new Server();
  const ignored = {
    "iceberg.control.topic": "control",
    "iceberg.kafka.sasl.mechanism": "PLAIN",
    "iceberg.tables.write-props.write.target-file-size-bytes": "1",
  };
  const config = {
    ...server.config,
    ...ignored,
    "name": "events",
    "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
    "tasks.max": "2",
    "topics": "events",
    "iceberg.tables": "auth.users",
    "iceberg.tables.route-field": "type",
    "iceberg.table.auth.users.route-regex": "list",
    "iceberg.tables.upsert-mode-enabled": "false",
    "iceberg.tables.schema-case-insensitive": "true",
    "iceberg.catalog.type": "rest",
    "iceberg.catalog.credential": "id:secret",
    "iceberg.catalog.token-refresh-enabled": "true",
    "iceberg.catalog.io-impl": "org.apache.iceberg.aws.s3.S3FileIO",
    "iceberg.catalog.s3.path-style-access": "true",
  };
  assertEquals(await problemsOf(config), Object.keys(ignored).map((key) => `warning ${key}`));
  const environment = {
    context,
    pluginDirectories: [],
    resolve: (raw: RawConfig) => Promise.resolve(raw),
  };
  const { connector } = await validateConfig(Object.entries(config), new Catalog(), environment);
  assertEquals(connector?.taskCount, 1);
});

Deno.test("Iceberg sink: validation rejects unsupported settings and tables by name", async () => {
  await using server = new Server();
  const cases = Object.entries({
    "tables": "events",
    "tables.upsert-mode-enabled": "true",
    "tables.cdc-field": "op",
    "tables.default-partition-by": "day(ts)",
    "tables.auto-create-enable": "true",
    "tables.auto-create-props.format-version": "3",
    "table.db.t.partition-by": "id",
    "table.db.t.id-columns": "id",
    "table.db.t.route-regex": "a",
    "catalog.type": "hive",
    "catalog.catalog-impl": "org.apache.iceberg.aws.glue.GlueCatalog",
    "catalog.rest.auth.type": "google",
    "catalog.header.X-Iceberg-Access-Delegation": "remote-signing",
    "catalog.header.Host": "a",
    "catalog.token": "a\nb",
    "catalog.uri": server.url.replace("//", "//user:password@"),
    "catalog.ssl.truststore.certificates": "text",
    "catalog.s3.secret-access-key": "",
    "catalog.s3.sse.type": "kms",
  });
  for (const [name, value] of cases) {
    const key = `iceberg.${name}`;
    assertEquals(await problemsOf({ ...server.config, [key]: value }), [`error ${key}`]);
  }
  assertEquals(server.requests, []);
  const partitioned = { "partition-specs": [{ "spec-id": 0, "fields": [{}] }] };
  for (
    const changes of [partitioned, { "format-version": 1 }, { "format-version": 3 }, {
      location: "gs://lake/t",
    }]
  ) {
    server.script(table(changes));
    assertEquals(await problemsOf(server.config), ["error iceberg.tables"]);
  }
  server.script(error(404), error(403));
  assertEquals(await problemsOf(server.config), ["warning iceberg.tables"]);
  assertEquals(await problemsOf(server.config), ["warning iceberg.catalog.uri"]);
});

Deno.test("RestCatalog: applies the catalog's config, but stays on the configured server", async () => {
  await using server = new Server();
  await using other = new Server();
  const cases: [object, string][] = [
    [{}, "/api/v1/namespaces/a%1Fb%20c"],
    [
      { defaults: { prefix: "main%7Cw" }, overrides: { uri: `${server.url}/` } },
      "/v1/main%7Cw/namespaces/a%1Fb%20c",
    ],
    [
      { defaults: { prefix: "d" }, overrides: { prefix: "o/p", uri: other.url } },
      "/api/v1/o/p/namespaces/a%1Fb%20c",
    ],
    [{ overrides: { "namespace-separator": "%2E" } }, "/api/v1/namespaces/a%2Eb%20c"],
  ];
  const config = { "iceberg.catalog.uri": `${server.url}/api/`, "iceberg.catalog.warehouse": "w&" };
  for (const [catalogConfig, namespace] of cases) {
    server.catalogConfig = catalogConfig;
    await server.open(config).loadTable("a.b c.t?");
    assertEquals(server.requests.splice(0).map(({ path }) => path), [
      "/api/v1/config?warehouse=w%26",
      `${namespace}/tables/t%3F?snapshots=refs`,
    ]);
  }
  server.script(Response.redirect(other.url, 307));
  await assertRejects(() => server.open().loadTable("db.t"), RetriableError, "307");
  assertEquals(other.requests, []);
});

Deno.test("RestCatalog: snapshot IDs are exact in both directions", async () => {
  await using server = new Server();
  for (const id of [1n, 2n ** 53n + 1n, 1234567890123456800n, 2n ** 63n - 1n, -(2n ** 63n)]) {
    const json = parseExactJson(String(id));
    server.script(
      table({
        "current-snapshot-id": json,
        "snapshots": [{ "snapshot-id": json, "manifest-list": "list" }],
      }),
    );
    assertEquals((await server.open().loadTable("db.t"))?.refs.main?.["snapshot-id"], id);
    await server.open().commit("db.t", {
      requirements: [{ type: "t", id }],
      updates: [],
    });
    assertStringIncludes(server.requests.at(-1)!.body, `"id":${id}}`);
  }
});

Deno.test("RestCatalog: a commit is repeated only if it was certainly not applied", async () => {
  await using server = new Server();
  const commit = () => server.open().commit("db.t", EMPTY_COMMIT);
  const outcomes = {
    unknown: [408, 500, 502, 503, 504],
    conflict: [404, 409],
    committed: [429],
  };
  for (const [outcome, statuses] of Object.entries(outcomes)) {
    for (const status of statuses) {
      server.script(error(status, "no", { "retry-after": "7" }));
      assertEquals((await commit()).outcome, outcome, String(status));
    }
  }
  assertEquals(server.delays, [7000]);
  server.script(new Response("<html>"), table({ history: "a".repeat(300_000) }));
  assertEquals((await commit()).outcome, "unknown");
  assertEquals((await commit()).outcome, "committed");
  server.script(error(400), error(403));
  await assertRejects(commit, FatalError);
  await assertRejects(commit, RetriableError);

  const catalog = server.open();
  server.respond = () => {
    catalog.close();
    return table();
  };
  assertEquals((await catalog.commit("db.t", EMPTY_COMMIT)).outcome, "unknown");
});

Deno.test("RestCatalog: an invalid response is neither a missing nor an empty table", async () => {
  await using server = new Server();
  const responses = [
    () => new Response("no route", { status: 404 }),
    () => new Response("<html>"),
    () => table({ "current-snapshot-id": 5 }),
    () => error(503),
  ];
  for (const respond of responses) {
    server.respond = respond;
    await assertRejects(() => server.open().loadTable("db.t"), RetriableError);
  }
});

Deno.test("RestCatalog: creates each level of a namespace, and loads a table that exists", async () => {
  await using server = new Server();
  server.script(error(403), error(409), error(503), error(409));
  assertEquals((await server.open().createTable("a.b.t", SCHEMA, {})).location, "s3://lake/raw/t");
  assertEquals(server.requests.slice(1, 3).map(({ body }) => JSON.parse(body).namespace), [["a"], [
    "a",
    "b",
  ]]);
});

Deno.test("RestCatalog: a failure to create a namespace matters only if it is missing", async () => {
  await using server = new Server();
  const create = () => server.open().createTable("a.t", SCHEMA, {});
  for (const status of [400, 401, 403, 405]) {
    server.script(error(status));
    await create();
  }
  server.script(error(403), error(404));
  const { message } = await assertRejects(create, RetriableError, "create namespace a");
  assertStringIncludes(message, "privileges");
});

Deno.test("RestCatalog: renews expired and rejected tokens, and hides secrets", async () => {
  await using server = new Server();
  await using issuer = new Server();
  const catalog = server.open({
    "iceberg.catalog.credential": "id:very:secret",
    "iceberg.catalog.oauth2-server-uri": `${issuer.url}/tokens`,
    "iceberg.catalog.header.X-Key": "header-value",
  });
  const tokenUsed = async () => {
    await catalog.commit("db.t", EMPTY_COMMIT);
    return server.requests.at(-1)!.headers.get("authorization");
  };
  assertEquals(await tokenUsed(), "Bearer issued-1");
  server.nowMs = 90_000;
  assertEquals(await tokenUsed(), "Bearer issued-2");
  server.script(error(401), error(419));
  assertEquals(await tokenUsed(), "Bearer issued-4");
  server.script(error(400, "issued-4 very:secret header-value"));
  await assertRejects(tokenUsed, FatalError, "([hidden] [hidden] [hidden])");
  const [{ body, headers }] = issuer.requests;
  assertEquals(
    body,
    "grant_type=client_credentials&client_id=id&client_secret=very%3Asecret&scope=catalog",
  );
  assertEquals(headers.get("x-key"), null);
});

Deno.test("RestCatalog: derives a table's location from its namespace if the catalog requires one", async () => {
  await using server = new Server();
  const create = () => server.open().createTable("db.t", SCHEMA, {});
  const required = () => error(400, "Location information cannot be null");
  server.script(error(409), required(), Response.json({ properties: { location: "s3://a/db/" } }));
  await create();
  const [first, namespace, second] = server.requests.slice(2);
  assertEquals(namespace.path, "/v1/namespaces/db");
  assertEquals(JSON.parse(second.body), { ...JSON.parse(first.body), location: "s3://a/db/t" });
  server.script(error(409), required(), Response.json({ properties: {} }));
  await assertRejects(create, RetriableError, "Set the location of its namespace");
});

Deno.test("RestCatalog: signs with the catalog's keys or else those for S3, and hides them", async () => {
  await using server = new Server();
  const signed = async (config: RawConfig) => {
    await server.open(config).loadTable("db.t");
    return server.requests.at(-1)!.headers;
  };
  const legacy = { "iceberg.catalog.rest.sigv4-enabled": "true" };
  assertStringIncludes(
    (await signed(legacy)).get("authorization")!,
    "Credential=id/19700101/us-east-1/execute-api/",
  );
  const config = {
    "iceberg.catalog.rest.auth.type": "SigV4",
    "iceberg.catalog.rest.signing-name": "glue",
    "iceberg.catalog.rest.signing-region": "eu-west-1",
    "iceberg.catalog.rest.access-key-id": "rest",
    "iceberg.catalog.rest.secret-access-key": "made-up",
    "iceberg.catalog.rest.session-token": "session-token",
    "iceberg.catalog.token": "bearer-token",
  };
  const headers = await signed(config);
  assertStringIncludes(headers.get("authorization")!, "Credential=rest/19700101/eu-west-1/glue/");
  assertEquals(headers.get("original-authorization"), "Bearer bearer-token");
  server.script(Response.json({ message: "session-token bearer-token" }, { status: 403 }));
  await assertRejects(() => signed(config), RetriableError, "([hidden] [hidden])");

  const invalid = { "secret-access-key": "", "session-token": "a\nb", "signing-name": "a/b" };
  for (const [name, value] of Object.entries(invalid)) {
    const key = `iceberg.catalog.rest.${name}`;
    assertEquals(await problemsOf({ ...server.config, ...config, [key]: value }), [`error ${key}`]);
  }
  const withoutKeys = { ...legacy, "iceberg.tables": "db.t", "iceberg.catalog.uri": server.url };
  assertEquals(await problemsOf(withoutKeys), ["error iceberg.catalog.rest.access-key-id"]);
});

Deno.test("Iceberg sink: SigV4's keys without SigV4 are only a warning", async () => {
  await using server = new Server();
  for (const name of ["signing-name", "signing-region", "secret-access-key"]) {
    const key = `iceberg.catalog.rest.${name}`;
    assertEquals(await problemsOf({ ...server.config, [key]: "unused" }), [`warning ${key}`]);
  }
});

Deno.test("Iceberg sink: leaves the maintenance to S3 Tables by default", () => {
  const maintenanceOf = (config: RawConfig) =>
    sinkSettings({ "iceberg.tables": "db.t", "iceberg.catalog.uri": "", ...config }).maintenance;
  const s3Tables = { "iceberg.catalog.rest.signing-name": "s3tables" };
  assertEquals(maintenanceOf({}), "created");
  assertEquals(maintenanceOf(s3Tables), "none");
  assertEquals(maintenanceOf({ "iceberg.catalog.warehouse": "1:s3tablescatalog/a" }), "none");
  assertEquals(maintenanceOf({ ...s3Tables, "iceberg.tables.maintenance": "all" }), "all");
});

Deno.test("S3Files: each location must be allowed for the node's role", async () => {
  await using server = new Server();
  const nodeRole: NodeRole = {
    policy: {
      locations: [{ bucket: "lake", prefix: "raw/" }],
      endpoint: server.url,
      addressingStyle: null,
      authoritiesPath: null,
    },
    sign: () => Promise.resolve({ headers: { host: new URL(server.url).host }, accessKeyId: "id" }),
    invalidate() {},
  };
  const files = new S3Files({ "iceberg.catalog.uri": server.url }, { ...context, nodeRole });
  try {
    server.script(new Response("a", { headers: { etag: "1" } }));
    assertEquals((await files.read("s3a://lake/raw/a%20b"))?.length, 1);
    for (const location of ["s3://lake/rawer/a", "s3://other/raw/a"]) {
      await assertRejects(() => files.read(location), ConfigError, "s3.access-key-id");
      await assertRejects(() => files.write(location, new Uint8Array(1)), ConfigError, location);
    }
    await assertRejects(() => files.read("s3://lake/raw/../a"), FatalError);
    assertEquals(server.requests.map(({ path }) => path), ["/lake/raw/a%2520b"]);
  } finally {
    files.close();
  }
});
