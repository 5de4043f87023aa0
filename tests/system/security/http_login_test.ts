/** A node whose listeners require authentication requires it over HTTP too, also without an authorizer. */
import { run } from "../../../cli/testing/run.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { type AuthHeaders, basic, bearer, Credentials } from "../../support/credentials.ts";
import { SASL_ONLY } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { reflection, StreamsFixture, tail, watch, webSocket } from "../revocation/streams.ts";

const ALICE = basic("alice", "alice-secret");
const WITHOUT_AUTHORIZER = { "authorizer.class.name": "", "super.users": "" };

async function get(url: string, headers: AuthHeaders = {}) {
  const response = await fetch(url, { headers });
  return { status: response.status, text: await response.text() };
}

Deno.test("SASL without an authorizer: every HTTP port requires authentication, except for probes and node metrics", async () => {
  const keys = ["http", "registry", "proxy", "connect", "metrics", "health"];
  const addresses = Object.fromEntries(keys.map((key) => [`takhin.${key}.address`, "127.0.0.1:0"]));
  await using node = await TestBroker.start({ ...SASL_ONLY, ...addresses }, {
    mounts: HTTP_SERVICES,
  });
  using credentials = new Credentials(node.broker);
  await credentials.client.metadata(["payroll"], true);
  const [metrics, health, main, ...dedicated] = node.logger.of("listening for HTTP")
    .map(({ fields }) => String(fields.address));

  const paths = ["api/v1/topics", "registry/subjects", "proxy/topics", "connect/connectors"];
  const urls = [...paths, "clients", "session"].map((path) => `${main}/${path}`);
  assertEquals(dedicated.length, 3);
  for (const url of [...urls, ...dedicated.map((address) => `${address}/`)]) {
    assertEquals((await get(url)).status, 401, url);
    assertEquals((await get(url, basic("alice", "incorrect"))).status, 401, url);
    assertEquals((await get(url, ALICE)).status, 200, url);
  }

  for (const path of ["health", "health/live", "health/ready", "health/in-sync"]) {
    assertEquals((await get(`${health}/${path}`)).status, 200, path);
  }
  const key = await credentials.createKey("prometheus", { user: "prometheus", role: "view" });
  const anonymous = await get(`${metrics}/metrics`);
  assert(anonymous.text.includes("takhin_build_info") && !anonymous.text.includes("payroll"));
  assert((await get(`${metrics}/metrics`, bearer(key))).text.includes("payroll"));

  await using directory = await TemporaryDirectory.create();
  await Deno.writeTextFile(directory.join("key"), key);
  for (const command of ["connector", "client"]) {
    const list = (...flags: string[]) => run(command, "list", "--http", main, ...flags);
    assert((await list()).err.includes("HTTP 401"), command);
    assertEquals((await list("--api-key-file", directory.join("key"))).code, 0, command);
  }
});

Deno.test("SASL without an authorizer: gRPC and WebSockets require authentication", async () => {
  await using fixture = await StreamsFixture.start(WITHOUT_AUTHORIZER);
  const protocols = ["grpc", "grpcWeb", "connect"] as const;
  for (const open of [...protocols.map(tail), ...protocols.map(watch), reflection]) {
    await assertRejects(() => open(fixture, {}), Error, "unauthenticated");
  }
  const live = webSocket("/api/v1/live");
  await assertRejects(() => live(fixture, {}), Error, "rejected");
  await live(fixture, ALICE);
});
