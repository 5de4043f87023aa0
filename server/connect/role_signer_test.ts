import type { RolePolicy, RoleRequest } from "../../connect/bucket/node_role.ts";
import { createParts } from "../../connect/connectors/s3/s3_sink.ts";
import { ConfigError, RetriableError } from "../../connect/data/errors.ts";
import { type Credentials, renewedAwsCredentials } from "../../lib/object_store/s3/credentials.ts";
import { RELOAD_INTERVAL_MS } from "../../lib/object_store/http/renewed_credentials.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { RoleSigner } from "./role_signer.ts";

const PUT: RoleRequest = { operation: "PUT", bucket: "lake", region: "us-east-1", key: "raw/a" };

function setUp(endpoint: string | null = null) {
  const clock = new ManualClock(0);
  const logger = new LogRecorder();
  const state = { loads: 0, isAvailable: true };
  const load = (): Promise<Credentials> =>
    state.isAvailable
      ? Promise.resolve({
        accessKeyId: `key${++state.loads}`,
        secretAccessKey: "made-up-secret",
        expiration: new Date(clock.now() + 3_600_000),
      })
      : Promise.reject(new Error("private detail"));
  const locations = [{ bucket: "lake", prefix: "raw/" }];
  const policy: RolePolicy = { locations, endpoint, addressingStyle: null, authoritiesPath: null };
  const nodeRole = new RoleSigner(policy, () => renewedAwsCredentials(load, clock), clock, logger);
  const open = (config: Record<string, string> = {}) =>
    createParts({
      "s3.bucket.name": "lake",
      "topics.dir": "raw",
      "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
      "flush.size": "1",
      ...config,
    }, { clock, logger, nodeRole }).bucket;
  return { nodeRole, clock, state, open };
}

Deno.test("RoleSigner: signs only a sink's requests inside an allowed prefix", async () => {
  const { nodeRole, state } = setUp();
  const keys = ["raw", "rawer/a", "RAW/a", "/raw/a", "raw/../a", "raw/..\\a", "raw//a", ""];
  const denied: Partial<RoleRequest>[] = [
    ...keys.map((key) => ({ key })),
    ...["s3", "s3-us-west-2", "us-east-1.invalid/", ""].map((region) => ({ region })),
    { bucket: "lake2" },
    { operation: "DELETE" },
    { operation: "LIST", key: "raw/", query: { prefix: "" } },
    { operation: "LIST", key: "raw/", query: { prefix: "raw/", policy: "" } },
    { query: { acl: "" } },
    { headers: { "x-amz-copy-source": "lake/tiered/a" } },
    { headers: { "x-amz-acl": "public-read" } },
    { headers: { host: "other.invalid" } },
  ];
  for (const change of denied) await assertRejects(() => nodeRole.sign({ ...PUT, ...change }));
  assertEquals(state.loads, 0);
  const signature = await nodeRole.sign(PUT);
  assertEquals(signature.headers.host, "lake.s3.us-east-1.amazonaws.com");
  assert(!JSON.stringify(signature).includes("made-up-secret"));
});

Deno.test("RoleSigner: a failure to load is retriable, and expired credentials are renewed", async () => {
  const { nodeRole, clock, state } = setUp();
  state.isAvailable = false;
  const error = await assertRejects(() => nodeRole.sign(PUT), RetriableError);
  assert(!error.message.includes("private detail"));
  state.isAvailable = true;
  assertEquals((await nodeRole.sign(PUT)).accessKeyId, "key1");
  clock.advance(3_600_000);
  assertEquals((await nodeRole.sign(PUT)).accessKeyId, "key2");
});

Deno.test("S3 sink: a config that may not use the node's role is rejected by key", () => {
  const { open } = setUp();
  const cases = [
    ["s3.bucket.name", "other"],
    ["topics.dir", "rawer"],
    ["topics.dir", ""],
    ["topics.dir", "raw/../tiered"],
    ["directory.delim", "_", "topics.dir"],
    ["store.url", "https://other.invalid"],
    ["s3.proxy.url", "https://other.invalid"],
    ["s3.region", "s3-us-west-2"],
    ["s3.acl.canned", "public-read"],
    ["aws.access.key.id", ""],
    ["aws.access.key.id", "id", "aws.secret.access.key"],
    ["aws.session.token", "token", "aws.access.key.id"],
  ];
  for (const [key, value, reported = key] of cases) {
    assertEquals(assertThrows(() => open({ [key]: value }), ConfigError).key, reported);
  }
});

Deno.test("S3 sink: with the node's role, it reloads rejected credentials and follows no redirect", async () => {
  const seen: string[] = [];
  const options = { hostname: "127.0.0.1", port: 0, onListen() {} };
  await using server = Deno.serve(options, ({ headers }) => {
    seen.push(/Credential=(\w+)/.exec(headers.get("authorization")!)![1]);
    return seen.at(-1) === "key1"
      ? new Response("<Error><Code>InvalidAccessKeyId</Code></Error>", { status: 403 })
      : new Response(null, { status: 307, headers: { location: "/elsewhere" } });
  });
  const { open, clock } = setUp(`http://127.0.0.1:${server.addr.port}`);
  const bucket = open();
  using _ = { [Symbol.dispose]: () => bucket.close() };
  await assertRejects(() => bucket.check(), RetriableError, "rejected the node's");
  clock.advance(RELOAD_INTERVAL_MS);
  await assertRejects(() => bucket.check(), RetriableError, "redirects");
  assertEquals(seen, ["key1", "key2"]);
});
