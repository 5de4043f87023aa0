/** Authorization, auditing and limits of the Connect REST API. `compat` compares its responses with Kafka's. */
import { apiKeyConfig } from "../../../config/api_keys.ts";
import { CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { createApiKey } from "../../../security/api_keys.ts";
import { userNamed } from "../../../security/principal.ts";
import { ROUTES } from "../../../services/connect/http/routes.ts";
import { CONNECT } from "../../../services/connect/mount.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { FAST_START, fileSink, fileSource } from "../../support/connect/connect_node.ts";
import { type AuthHeaders, basic, bearer } from "../../support/credentials.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { createTopic } from "../../support/test_broker.ts";

const BROKER_RESOURCE = 4;
const SOURCE = "/connectors/team%2Fsource";

/** The routes that reveal nothing about a connector. The list of connectors is filtered instead. */
const OPEN_ROUTES = [
  "get /",
  "get /health",
  "get /connectors",
  "get /connector-plugins",
  "get /connector-plugins/{plugin}/config",
];

class Fixture {
  readonly alice: ConnectApi;
  readonly bob: ConnectApi;

  constructor(readonly broker: SecuredBroker, readonly files: TemporaryDirectory) {
    this.alice = this.apiAs(basic("alice", "alice-secret"));
    this.bob = this.apiAs(basic("bob", "bob-secret"));
  }

  get host() {
    return this.broker.node.broker.serviceHost;
  }

  get source() {
    return { ...fileSource(this.files.join("in"), "t"), token: "s3cret" };
  }

  apiAs(headers: AuthHeaders): ConnectApi {
    return new ConnectApi(`${this.broker.node.broker.httpUrl}/connect`, headers);
  }

  /** Returns the routes that do not respond with 403. */
  async allowedRoutes(api: ConnectApi): Promise<string[]> {
    const allowed = [];
    for (const { method, path } of ROUTES) {
      if (OPEN_ROUTES.includes(`${method} ${path}`)) continue;
      const url = path.replace("/connectors/{name}", SOURCE).replace("{task}", "0")
        .replace("{plugin}", "FileStreamSource");
      const bodies: Record<string, object> = {
        offsets: {},
        snapshots: { tables: ["public.t"] },
        dismissals: { tables: [] },
      };
      const body = bodies[path.split("/").at(-1)!] ?? { name: "team/source" };
      const create = path === "/connectors" ? { ...body, config: {} } : body;
      const { status } = await api.send(
        method.toUpperCase(),
        url,
        method === "get" ? undefined : create,
      );
      if (status !== 403) {
        allowed.push(`${method} ${path.replace("/connectors/{name}", "")} ${status}`);
      }
    }
    return allowed;
  }
}

async function readsCreateNothing({ alice, host }: Fixture): Promise<void> {
  assertEquals(await alice.call("GET", "/connectors?expand=status"), {});
  await alice.call("GET", "/health");
  await alice.call("PUT", `${SOURCE}/topics/reset`);
  assertEquals((await alice.send("GET", `${SOURCE}/offsets`)).status, 404);
  assertEquals((await alice.send("PUT", `${SOURCE}/pause`)).status, 404);
  assertEquals(
    (await alice.send("PUT", `${SOURCE}/config`, { "connector.class": "X" })).status,
    400,
  );
  assertEquals(CONNECT_TOPICS.filter((topic) => host.topics.has(topic)), []);
}

async function aclsGuardEveryRoute(fixture: Fixture): Promise<void> {
  const { alice, bob, source: config } = fixture;
  const created = await alice.send("POST", "/connectors", {
    name: "team/source",
    config,
    initial_state: "STOPPED",
  });
  assertEquals(created.status, 201);
  assertEquals(await alice.call("GET", "/connectors"), ["team/source"]);
  assertEquals((await alice.send("PUT", "/connectors/other/config", config)).status, 403);
  assertEquals((await fixture.apiAs({}).send("GET", "/connectors")).status, 401);
  assertEquals(await fixture.allowedRoutes(bob), []);
  assertEquals(await bob.call("GET", "/connectors?expand=info"), {});
  await fixture.broker.allow({ user: "bob", type: "GROUP", name: "*", operation: "DESCRIBE" });
  assertEquals(await bob.call("GET", "/connectors?expand=info"), { "team/source": {} });
}

async function rolesGuardEveryRoute(fixture: Fixture): Promise<void> {
  const grant = { role: "write", principal: userNamed("alice"), expiresMs: null } as const;
  const { key, value } = createApiKey("writer", grant, Date.now(), systemRandom);
  using client = fixture.host.internalClient("test");
  const configs = [{
    name: apiKeyConfig("writer"),
    configOperation: 0,
    value: JSON.stringify(value),
  }];
  await client.request(IncrementalAlterConfigs, {
    resources: [{ resourceType: BROKER_RESOURCE, resourceName: "", configs }],
  });
  const writer = fixture.apiAs(bearer(key));
  await waitUntil(async () => (await writer.send("GET", "/")).status === 200);
  const statusRoutes = [
    "get /status 200",
    "get /tasks/{task}/status 404",
    "get /topics 200",
    "get /offsets 200",
    "get /snapshots 200",
  ];
  assertEquals(await fixture.allowedRoutes(writer), statusRoutes);
  assertEquals(await fixture.allowedRoutes(fixture.bob), statusRoutes);
  assertEquals((await writer.send("GET", "/connectors?expand=info")).status, 403);
}

async function onlyOwnerStartsWork({ alice, bob, broker }: Fixture): Promise<void> {
  await broker.allow({ user: "bob", type: "GROUP", name: "*", operation: "ALTER_CONFIGS" });
  for (const path of ["snapshots", "dismissals"]) {
    const { body } = await bob.send("POST", `${SOURCE}/${path}`, { tables: ["public.t"] });
    assertStringIncludes(JSON.stringify(body), "runs as User:alice");
  }
  for (const request of ["PUT /resume", "POST /restart", "DELETE /offsets"]) {
    const [method, path] = request.split(" ");
    const { status, body } = await bob.send<{ message: string }>(method, SOURCE + path);
    assertEquals(status, 403, request);
    assertStringIncludes(body.message, "runs as User:alice");
  }
  await bob.call("PUT", `${SOURCE}/stop`);
  await bob.call("PATCH", `${SOURCE}/config`, {});
  await bob.call("POST", `${SOURCE}/restart`);
  assertEquals((await alice.send("POST", `${SOURCE}/restart`)).status, 403);
  await broker.allow({ user: "alice", type: "CLUSTER", name: "kafka-cluster", operation: "ALTER" });
  await alice.call("POST", `${SOURCE}/restart`);
}

async function sinkOffsetsUseCallerAcls({ alice, broker, files }: Fixture): Promise<void> {
  await createTopic(broker.admin, "t");
  const config = fileSink(files.join("out"), "t");
  await alice.call("POST", "/connectors", { name: "team-sink", config, initial_state: "STOPPED" });
  const path = "/connectors/team-sink/offsets";
  const partition = { kafka_topic: "t", kafka_partition: 0 };
  const body = { offsets: [{ partition, offset: { kafka_offset: 5 } }] };
  await broker.allow({ type: "GROUP", name: "connect-team-sink", operation: "READ" });
  assertEquals((await alice.send("PATCH", path, body)).status, 403);
  await broker.allow({ type: "TOPIC", name: "t", operation: "READ" });
  await alice.call("PATCH", path, body);
  assertEquals(await alice.call("GET", path), body);
  assertEquals((await alice.send("DELETE", path)).status, 403);
}

async function limitsApply(fixture: Fixture): Promise<void> {
  const { alice, source: config } = fixture;
  const post = async (body: object) => (await alice.send("POST", "/connectors", body)).status;
  assertEquals(await post({ name: `team${"x".repeat(246)}`, config }), 400);
  assertEquals(await post({ name: "team\ud800", config }), 400);
  assertEquals(await post({ name: "team", config: { ...config, a: "x".repeat(300_000) } }), 400);
  assertEquals(await post({ name: "team", config: { ...config, a: "x".repeat(600_000) } }), 413);
  const browser = fixture.apiAs({ ...basic("bob", "bob-secret"), origin: "https://other.example" });
  assertEquals((await browser.send("DELETE", SOURCE)).status, 403);
}

function changesAreAudited({ broker: { node: { logger } } }: Fixture): void {
  const events = logger.lines.filter(({ fields }) => fields.request === "Connect");
  const changes = events.filter(({ message }) => message === "change")
    .map(({ fields }) => `${fields.principal} ${fields.operation} ${fields.connector}`);
  assert(changes.includes("User:alice create team/source"), changes.join());
  assert(changes.includes("User:bob patch config team/source"));
  assert(!changes.includes("User:bob resume team/source"));
  assert(events.some(({ fields }) => fields.resource === "Group:connect-other"));
  assert(!JSON.stringify(logger.lines).includes("s3cret"));
  assertEquals(logger.lines.filter(({ level }) => level === "error"), []);
}

Deno.test("Connect REST API with an authorizer", async (t) => {
  await using files = await TemporaryDirectory.create();
  await using broker = await SecuredBroker.start(
    { ...FAST_START, "takhin.connect.file.dirs": files.path },
    { httpAddress: "127.0.0.1:0", mounts: [CONNECT] },
  );
  await broker.allow(
    { type: "GROUP", name: "connect-team", pattern: "PREFIXED", operation: "ALTER_CONFIGS" },
  );
  const fixture = new Fixture(broker, files);
  const steps = {
    "reads and rejected writes create no topics": readsCreateNothing,
    "a principal without ACLs can use no route of a connector": aclsGuardEveryRoute,
    "without the admin role or with only Describe, only the status is readable":
      rolesGuardEveryRoute,
    "only the owner or a cluster administrator can make a connector do work": onlyOwnerStartsWork,
    "a sink's offsets are changed with the caller's ACLs": sinkOffsetsUseCallerAcls,
    "oversized requests and cross-origin requests are rejected": limitsApply,
    "changes and denials are audited without config values": changesAreAudited,
  };
  for (const [name, step] of Object.entries(steps)) await t.step(name, () => step(fixture));
});
