/** What each role may do by HTTP, on a node with all that it serves. */
import { ROLES } from "../../../services/host.ts";
import { run } from "../../../cli/testing/run.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { startNode } from "../../../server/start_node.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

type Role = typeof ROLES[number];

interface Wish {
  readonly needs: Role;
  readonly query?: string;
  readonly body?: unknown;
  /** Of a body that is no JSON. */
  readonly type?: string;
  /** 200 or 201 unless given. */
  readonly status?: number;
}

const BINARY = "application/vnd.kafka.binary.v2+json";
const ACL = {
  ...{ resourceType: "topic", resourceName: "t", patternType: "literal", principal: "User:app" },
  ...{ host: "*", operation: "read", permission: "allow" },
};
const DRY = "?dryRun=true";
const move = { partitions: [{ topic: "t", partition: 0, replicas: [1] }] };
const quota = { entity: { user: "app" }, values: { producer_byte_rate: 1000 } };

/** Every operation of the console's API, in an order in which each finds what it needs. */
const API: Readonly<Record<string, Wish>> = {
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
  "get /schemas/{id}/messages": { needs: "view", status: 404 },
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
  "get /groups": { needs: "view" },
  "get /groups/{group}": { needs: "view" },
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
  "get /history": { needs: "view" },
  "get /clients": { needs: "view" },
  "get /transactions": { needs: "view" },
  "delete /transactions/{transactionalId}": { needs: "admin", query: DRY, status: 404 },
  "get /reassignments": { needs: "view" },
  "post /reassignments": { needs: "admin", query: DRY, body: move },
  "get /acls": { needs: "view" },
  "post /acls": { needs: "admin", query: DRY, body: { create: [ACL] } },
  "get /quotas": { needs: "view" },
  "patch /quotas": { needs: "admin", query: DRY, body: quota },
  "put /users/{user}": { needs: "admin", body: { password: "secret" } },
  "get /users": { needs: "admin" },
  "delete /users/{user}": { needs: "admin", query: DRY },
  "post /batch": { needs: "view", body: { operations: [{ method: "GET", path: "/me" }] } },
};

/** What stands in their paths. */
const PLACES: Readonly<Record<string, string>> = {
  ...{ topic: "t", partition: "0", offset: "0", group: "g", kind: "topic", name: "t" },
  ...{ user: "alice", transactionalId: "nobody" },
  part: "value",
};

/** What else is served beside it. */
const OTHERS: Readonly<Record<string, Wish>> = {
  "get /clients": { needs: "view" },
  "get /health": { needs: "view" },
  "get /metrics": { needs: "view" },
  "get /registry/subjects": { needs: "view" },
  "get /proxy/topics": { needs: "view" },
  "post /proxy/topics/t": {
    ...{ needs: "write", type: BINARY, body: { records: [{ value: "YQ==" }] } },
  },
  "post /registry/subjects/s/versions": {
    ...{ needs: "write", body: { schema: '{"type":"string"}' } },
  },
  "delete /registry/subjects/s": { needs: "admin" },
};

/** A node that wants a login of everybody, with a key for each role; no ACL limits them further. */
async function start() {
  const folder = await TemporaryFolder.make();
  const node = await startNode({
    httpAddress: "127.0.0.1:0",
    config: {
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": folder.path,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": ["User:ANONYMOUS", ...ROLES.map((role) => `ApiKey:${role}`)].join(";"),
      "takhin.http.auth": "required",
      "connection.failed.authentication.delay.ms": "0",
    },
  });
  const keys = new Map<Role, string>();
  for (const role of ROLES) {
    const command = ["api-key", "create", role, "--role", role, "-b", node.bootstrapServers];
    const { code, out, err } = await run(...command);
    assertEquals(code, 0, err);
    keys.set(role, out.trim());
  }
  const ask = async (what: string, { query = "", body, type }: Wish, role: Role | null) => {
    const [method, path] = what.split(" ");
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
    ask,
    async [Symbol.asyncDispose]() {
      await node.close();
      await folder[Symbol.asyncDispose]();
    },
  };
}

/** Whether an answer is what a role, or nobody, is to get. */
function requireRight(
  { needs, status: expected }: Wish,
  role: Role | null,
  { status, text }: { readonly status: number; readonly text: string },
  what: string,
): void {
  const problem = `${what} as ${role ?? "nobody"}: ${status} ${text.slice(0, 200)}`;
  if (role === null) return assertEquals(status, 401, problem);
  if (ROLES.indexOf(role) >= ROLES.indexOf(needs)) {
    return assert(
      expected === undefined ? status === 200 || status === 201 : status === expected,
      problem,
    );
  }
  assertEquals(status, 403, problem);
  assert(new RegExp(`(?:needs|requires) the role \\\\"${needs}\\\\"`).test(text), problem);
}

Deno.test("roles: every operation of the API is for those whom its document names", async () => {
  await using node = await start();
  const document = JSON.parse(
    (await node.ask("get /api/v1/openapi.json", API["get /me"], "view")).text,
  );
  const declared = Object.entries<object>(document.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method} ${path}`)
  );
  assertEquals(declared.toSorted(), Object.keys(API).toSorted(), "each has its line in this test");
  for (const role of [...ROLES.toReversed(), null]) {
    let id = "none";
    for (const [operation, wish] of Object.entries(API)) {
      const path = operation.replace("/schemas/{id}", "/schemas/1")
        .replace(/\{(\w+)\}/g, (_, name) => name === "id" ? id : PLACES[name]);
      const answer = await node.ask(path.replace(" ", " /api/v1"), wish, role);
      requireRight(wish, role, answer, operation);
      if (operation.endsWith("/searches") && answer.status === 201) id = JSON.parse(answer.text).id;
    }
  }
});

Deno.test("roles: metrics, registry and proxy are for the same roles", async () => {
  await using node = await start();
  await node.ask("post /api/v1/topics", API["post /topics"], "admin");
  for (const [what, wish] of Object.entries(OTHERS)) {
    for (const role of [null, ...ROLES]) {
      requireRight(wish, role, await node.ask(what, wish, role), what);
    }
  }
});
