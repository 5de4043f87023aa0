/** The role that each HTTP route requires, on a node with all HTTP services. */
import { ROLES } from "../../../services/host.ts";
import { run } from "../../../cli/testing/run.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { UNSECURED_VALIDATOR } from "../../../config/security/sasl_classes.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { unsecuredToken } from "../../../security/sasl/token_source.ts";
import { startNode } from "../../../server/start_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

type Role = typeof ROLES[number];

interface RouteCase {
  readonly needs: Role;
  readonly query?: string;
  readonly body?: unknown;
  /** The content type, if the body is not JSON. */
  readonly type?: string;
  /** The expected status (default: 200 or 201). */
  readonly status?: number;
}

const BINARY = "application/vnd.kafka.binary.v2+json";
const ACL = {
  ...{ resourceType: "topic", resourceName: "t", patternType: "literal", principal: "User:app" },
  ...{ host: "*", operation: "read", permission: "allow" },
};
const SCHEMA = '{"type":"string"}';
const DRY = "?dryRun=true";
const move = { partitions: [{ topic: "t", partition: 0, replicas: [1] }] };
const quota = { entity: { user: "app" }, values: { producer_byte_rate: 1000 } };
/** It lacks required keys, so that no connector is created. */
const connector = { name: "t", "connector.class": "HttpSink" };

/** Every operation of the console API, ordered so that the resources it needs already exist. */
const API: Readonly<Record<string, RouteCase>> = {
  "post /topics": { needs: "admin", body: { name: "t" } },
  "post /topics/{topic}/records": { needs: "write", body: { records: [{ value: { data: "a" } }] } },
  "post /topics/{topic}/import": {
    ...{ needs: "write", type: "application/jsonl", body: { value: { data: "a" } } },
  },
  "get /imports": { needs: "write" },
  "get /imports/{id}": { needs: "write", status: 404 },
  "post /topics/{topic}/resend": { needs: "write", query: DRY, body: {} },
  "get /topics/{topic}/records": { needs: "read" },
  "get /topics/{topic}/records/{partition}/{offset}": { needs: "read" },
  "get /topics/{topic}/records/{partition}/{offset}/{part}": { needs: "read" },
  "get /schemas/{id}/messages": { needs: "view" },
  "get /schemas/{id}/example": { needs: "view" },
  "get /schemas/{id}/subjects": { needs: "view" },
  "post /schemas/decode": { needs: "view", body: { name: "s.avsc", data: btoa(SCHEMA) } },
  "get /subjects": { needs: "view" },
  "get /subjects/{subject}": { needs: "view" },
  "post /subjects/{subject}/check": { needs: "view", body: { type: "AVRO", schema: SCHEMA } },
  "put /subjects/{subject}/compatibility": { needs: "admin", body: { level: "FULL" } },
  "delete /subjects/{subject}": { needs: "admin", query: DRY },
  "post /topics/{topic}/export": { needs: "read", body: {} },
  "post /topics/{topic}/searches": { needs: "read", body: {} },
  "get /searches/{id}": { needs: "read" },
  "post /searches/{id}/continue": { needs: "read" },
  "get /searches/{id}/export": { needs: "read" },
  "delete /searches/{id}": { needs: "read" },
  "get /topics": { needs: "view" },
  "get /topics/{topic}": { needs: "view" },
  "get /topics/{topic}/groups": { needs: "view" },
  "get /topics/{topic}/history": { needs: "view" },
  "get /topics/{topic}/producers": { needs: "view" },
  "patch /topics/{topic}": { needs: "admin", query: DRY, body: { partitions: 2 } },
  "delete /topics/{topic}": { needs: "admin", query: DRY },
  "delete /topics/{topic}/records": { needs: "admin", query: DRY },
  "post /groups/{group}/offsets": {
    ...{ needs: "write", body: { targets: [{ to: "earliest", topic: "t" }] } },
  },
  "post /groups/{group}/replay": { needs: "write", query: DRY, body: { topic: "t" } },
  "get /groups": { needs: "view" },
  "get /groups/{group}": { needs: "view" },
  "get /queues": { needs: "view" },
  "get /groups/{group}/queues/{topic}": { needs: "view" },
  "get /groups/{group}/queues/{topic}/{state}": { needs: "read" },
  "get /groups/{group}/history": { needs: "view" },
  "delete /groups/{group}/offsets": { needs: "admin", query: `${DRY}&topic=t` },
  "delete /groups/{group}": { needs: "admin", query: DRY },
  "get /configs": { needs: "view" },
  "get /configs/{kind}/{name}": { needs: "view" },
  "patch /configs/{kind}/{name}": {
    ...{ needs: "admin", query: DRY, body: { configs: { "retention.ms": "1000" } } },
  },
  "get /me": { needs: "view" },
  "get /cluster": { needs: "view" },
  "get /availability": { needs: "view" },
  "get /stalls": { needs: "view" },
  "get /brokers": { needs: "view" },
  "get /partitions": { needs: "view" },
  "get /history": { needs: "view" },
  "get /clients": { needs: "view" },
  "get /hanging-transactions": { needs: "view" },
  "delete /hanging-transactions/{topic}/{partition}/{offset}": { needs: "admin", status: 409 },
  "get /transactions": { needs: "view" },
  "delete /transactions/{transactionalId}": { needs: "admin", query: DRY, status: 404 },
  "get /reassignments": { needs: "view" },
  "post /reassignments": { needs: "admin", query: DRY, body: move },
  "post /reassignments/cancel": { needs: "admin", query: DRY, body: {} },
  "post /reassignments/drain": { needs: "admin", query: DRY, body: { broker: 1 } },
  "post /reassignments/rebalance": { needs: "admin", query: DRY, body: {} },
  "post /reassignments/elect-leaders": { needs: "admin", query: DRY, body: {} },
  "put /reassignments/throttle": {
    needs: "admin",
    query: DRY,
    body: { throttleBytesPerSecond: null },
  },
  "get /replication-throttles": { needs: "view" },
  "delete /replication-throttles": { needs: "admin", query: DRY },
  "get /acls": { needs: "view" },
  "post /acls": { needs: "admin", query: DRY, body: { create: [ACL] } },
  "get /quotas": { needs: "view" },
  "patch /quotas": { needs: "admin", query: DRY, body: quota },
  "put /users/{user}": { needs: "admin", body: { password: "secret" } },
  "get /users": { needs: "admin" },
  "delete /users/{user}": { needs: "admin", query: DRY },
  "get /connector-plugins": { needs: "view" },
  "get /connector-plugins/{plugin}/keys": { needs: "view" },
  "post /connector-plugins/validate": { needs: "admin", body: { config: connector } },
  "get /connectors": { needs: "view" },
  "post /connectors": { needs: "admin", body: { name: "t", config: connector }, status: 409 },
  "get /connectors/{name}": { needs: "view", status: 404 },
  "delete /connectors/{name}": { needs: "admin", status: 404 },
  "get /connectors/{name}/config": { needs: "admin", status: 404 },
  "patch /connectors/{name}/config": { needs: "admin", body: { config: {} }, status: 404 },
  "put /connectors/{name}/state": { needs: "admin", body: { state: "PAUSED" }, status: 404 },
  "post /connectors/{name}/restart": { needs: "admin", body: {}, status: 404 },
  "get /connectors/{name}/snapshots": { needs: "view", status: 404 },
  "post /connectors/{name}/snapshots": { needs: "admin", body: { tables: ["a.b"] }, status: 404 },
  "get /connectors/{name}/offsets": { needs: "view", status: 404 },
  "patch /connectors/{name}/offsets": {
    ...{ needs: "admin", body: { offsets: [{ partition: "{}", offset: "null" }] }, status: 404 },
  },
  "delete /connectors/{name}/offsets": { needs: "admin", status: 404 },
  "post /batch": { needs: "view", body: { operations: [{ method: "GET", path: "/me" }] } },
};

/** Values for the path parameters. */
const PATH_PARAMETERS: Readonly<Record<string, string>> = {
  ...{ topic: "t", partition: "0", offset: "0", group: "g", kind: "topic", name: "t" },
  ...{ user: "alice", transactionalId: "nobody" },
  ...{ part: "value", state: "delayed", subject: "s", plugin: "HttpSink" },
};

/** Routes outside the console API. */
const OTHER_ROUTES: Readonly<Record<string, RouteCase>> = {
  "get /clients": { needs: "view" },
  "get /health": { needs: "view" },
  "get /metrics": { needs: "view" },
  "get /registry/subjects": { needs: "view" },
  "get /connect/connectors": { needs: "view" },
  "get /connect/connectors/c/config": { needs: "admin", status: 404 },
  "get /proxy/topics": { needs: "view" },
  "post /proxy/topics/t": {
    ...{ needs: "write", type: BINARY, body: { records: [{ value: "YQ==" }] } },
  },
  "post /registry/subjects/s/versions": {
    ...{ needs: "write", body: { schema: SCHEMA } },
  },
  "delete /registry/subjects/s": { needs: "admin" },
};

const CREDENTIALS = ["API key", "token"] as const;

/** A token's `groups` claim names its role. */
const TOKEN_CONFIGS = {
  "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
  "sasl.enabled.mechanisms": "OAUTHBEARER",
  "listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class":
    UNSECURED_VALIDATOR,
  "takhin.http.roles.claim": "groups",
  "takhin.http.roles.mapping": ROLES.map((role) => `${role}:${role}`).join(),
};

/** Starts a node that requires authentication, with one credential per role. No ACL restricts them. */
async function start(credential: typeof CREDENTIALS[number]) {
  const directory = await TemporaryDirectory.create();
  const node = await startNode({
    httpAddress: "127.0.0.1:0",
    config: {
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.path,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": ["User:ANONYMOUS", ...ROLES.map((role) => `ApiKey:${role};User:${role}`)].join(
        ";",
      ),
      ...credential === "token" && TOKEN_CONFIGS,
      "takhin.http.auth": "required",
      "connection.failed.authentication.delay.ms": "0",
    },
  });
  const keys = new Map<Role, string>();
  for (const role of ROLES) {
    if (credential === "token") {
      const exp = Date.now() / 1000 + 3_600;
      keys.set(role, unsecuredToken({ sub: role, groups: [role], exp }, systemClock));
      continue;
    }
    const command = ["api-key", "create", role, "--role", role, "-b", node.bootstrapServers];
    const { code, out, err } = await run(...command);
    assertEquals(code, 0, err);
    keys.set(role, out.trim());
  }
  const send = async (route: string, { query = "", body, type }: RouteCase, role: Role | null) => {
    const [method, path] = route.split(" ");
    const response = await fetch(node.httpUrl + path + query, {
      method: method.toUpperCase(),
      headers: {
        ...role === null ? {} : { authorization: `Bearer ${keys.get(role)}` },
        ...body === undefined ? {} : { "content-type": type ?? "application/json" },
      },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  };
  return {
    send,
    async [Symbol.asyncDispose]() {
      await node.close();
      await directory[Symbol.asyncDispose]();
    },
  };
}

/** Asserts that the response is the expected one for the role. A null role is unauthenticated. */
function assertAccess(
  { needs, status: expected }: RouteCase,
  role: Role | null,
  { status, text }: { readonly status: number; readonly text: string },
  route: string,
): void {
  const problem = `${route} as ${role ?? "anonymous"}: ${status} ${text.slice(0, 200)}`;
  if (role === null) return assertEquals(status, 401, problem);
  if (ROLES.indexOf(role) >= ROLES.indexOf(needs)) {
    return assert(
      expected === undefined ? status === 200 || status === 201 : status === expected,
      problem,
    );
  }
  assertEquals(status, 403, problem);
  assert(new RegExp(`requires the role \\\\"${needs}\\\\"`).test(text), problem);
}

async function checkConsoleApi(credential: typeof CREDENTIALS[number]): Promise<void> {
  await using node = await start(credential);
  const document = JSON.parse(
    (await node.send("get /api/v1/openapi.json", API["get /me"], "view")).text,
  );
  const declared = Object.entries<object>(document.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method} ${path}`)
  );
  assertEquals(declared.toSorted(), Object.keys(API).toSorted(), "every operation has a test case");
  const register = "post /registry/subjects/s/versions";
  await node.send(register, OTHER_ROUTES[register], "admin");
  for (const role of [...ROLES.toReversed(), null]) {
    let id = "none";
    for (const [operation, routeCase] of Object.entries(API)) {
      const path = operation.replace("/schemas/{id}", "/schemas/1")
        .replace(/\{(\w+)\}/g, (_, name) => name === "id" ? id : PATH_PARAMETERS[name]);
      const response = await node.send(path.replace(" ", " /api/v1"), routeCase, role);
      assertAccess(routeCase, role, response, operation);
      if (operation.endsWith("/searches") && response.status === 201) {
        id = JSON.parse(response.text).id;
      }
    }
  }
}

async function checkOtherRoutes(credential: typeof CREDENTIALS[number]): Promise<void> {
  await using node = await start(credential);
  await node.send("post /api/v1/topics", API["post /topics"], "admin");
  for (const [route, routeCase] of Object.entries(OTHER_ROUTES)) {
    for (const role of [null, ...ROLES]) {
      assertAccess(routeCase, role, await node.send(route, routeCase, role), route);
    }
  }
}

for (const credential of CREDENTIALS) {
  Deno.test(`roles, by ${credential}: every console API operation requires its documented role`, () =>
    checkConsoleApi(credential));
  Deno.test(`roles, by ${credential}: metrics, the schema registry, the REST proxy and Connect enforce them`, () =>
    checkOtherRoutes(credential));
}
