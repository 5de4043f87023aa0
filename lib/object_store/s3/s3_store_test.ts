/** Tests the S3 store against a real MinIO. */
import { runText } from "../../../tests/support/processes/run.ts";
import { S3Proxy } from "../../../tests/support/s3_proxy.ts";
import { type S3Server, s3Test, startS3Server } from "../../../tests/support/s3_server.ts";
import { assert, assertEquals } from "../../testing/assert.ts";
import { altNames, authority, certificate } from "../../testing/certificates.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { waitUntil } from "../../testing/wait.ts";
import { assertFails, STORE_CASES, utf8 } from "../testing/store_suite.ts";
import { INACTIVITY_TIMEOUT_MS } from "../http/transport.ts";
import { S3Store, type S3StoreOptions } from "./s3_store.ts";
import type { BucketLocation } from "./settings.ts";

interface Overrides extends Partial<BucketLocation>, S3StoreOptions {
  readonly variables?: Record<string, string>;
}

type Connect = (overrides?: Overrides) => S3Store;

function connector(server: S3Server, stack: DisposableStack): Connect {
  return (overrides = {}) => {
    const env = (name: string) => ({ ...server.env, ...overrides.variables })[name];
    const location = { bucket: server.bucket, prefix: "", endpoint: null, region: null };
    const store = new S3Store({ ...location, ...overrides }, { env, ...overrides });
    return stack.adopt(store, () => store.close());
  };
}

async function checkMisconfigurations(connect: Connect): Promise<void> {
  const cases: [Overrides, string][] = [
    [{ variables: { AWS_ACCESS_KEY_ID: "made-up-other" } }, "check AWS_ACCESS_KEY_ID"],
    [{ variables: { AWS_SECRET_ACCESS_KEY: "made-up-other" } }, "check AWS_SECRET_ACCESS_KEY"],
    [{ variables: { AWS_SESSION_TOKEN: "made-up-token" } }, "check AWS_SESSION_TOKEN"],
    [{ bucket: "absent" }, "the bucket absent does not exist"],
    [{ region: "eu-west-3" }, "set the region to us-east-1"],
    [{ clock: new ManualClock() }, "clock differs"],
  ];
  for (const [overrides, expected] of cases) {
    const store = connect(overrides);
    const requests = [
      () => store.get("a"),
      () => store.readRange("a", 0, new Uint8Array(1)),
      () => store.put("a", utf8("x"), { condition: { version: '"1"' } }),
      () => store.list(""),
      () => store.delete(["a"]),
    ];
    for (const request of requests) {
      const message = await assertFails(request(), "misconfigured", expected);
      assert(!message.includes("made-up"), message);
    }
  }
  const put = connect().put("a", utf8("x"), { storageClass: "UNKNOWN" });
  await assertFails(put, "misconfigured", "storage class");
}

async function checkProxyFaults(server: S3Server, connect: Connect): Promise<void> {
  await using proxy = await S3Proxy.start(server.endpoint);
  const clock = new ManualClock(Date.now());
  const store = connect({ endpoint: proxy.endpoint, prefix: "proxied/", clock });
  proxy.mode = "unavailable";
  await assertFails(store.put("a", utf8("x")), "unavailable", "HTTP 503, SlowDown");
  proxy.mode = "hang";
  const hanging = assertFails(store.put("a", utf8("x")), "unavailable", "timed out");
  await waitUntil(() => proxy.counts.PUT === 2);
  clock.advance(INACTIVITY_TIMEOUT_MS);
  await hanging;
  Object.assign(proxy, { mode: "forward", latencyMs: 1 });
  await store.put("a", utf8("x"));
  assertEquals((await store.get("a"))?.bytes, utf8("x"));
  await store.delete((await store.list("")).objects.map(({ key }) => key));
  assertEquals(proxy.counts, { GET: 1, PUT: 3, LIST: 1, DELETE: 1 });
}

s3Test("S3 store on MinIO", async (test) => {
  await using server = await startS3Server();
  using stack = new DisposableStack();
  const connect = connector(server, stack);
  for (const [index, [name, run]] of Object.entries(STORE_CASES).entries()) {
    const options = { prefix: `case ${index}/store/`, pageItemsMax: 10 };
    const fixture = {
      ...options,
      connect: (observer) => connect({ ...options, observer }),
    } satisfies Parameters<typeof run>[0];
    await test.step(name, () => run(fixture));
  }
  await test.step("each misconfiguration is named", () => checkMisconfigurations(connect));
  await test.step("it recovers from 503 and a hang", () => checkProxyFaults(server, connect));
});

/** Opens the store as a node does: in a worker, with the environment of the process. */
async function roundTripInWorker(server: S3Server): Promise<string> {
  const worker = `
    import { openStore } from "${import.meta.resolve("../open_store.ts")}";
    const store = await openStore({ url: "s3://${server.bucket}/w", endpoint: null, region: null });
    await store.put("a", new Uint8Array(1_000_000).fill(7));
    const target = new Uint8Array(900_000);
    await store.readRange("a", 5, target);
    console.log(String(target.every((byte) => byte === 7)));
    close();`;
  const url = JSON.stringify(`data:text/javascript,${encodeURIComponent(worker)}`);
  const args = ["eval", "--no-check", `new Worker(${url}, { type: "module" })`];
  const { stdout, stderr } = await runText([Deno.execPath(), ...args], { env: server.env });
  return (stdout || stderr).trim();
}

s3Test("S3 store over TLS: only a certificate from AWS_CA_BUNDLE is trusted", async () => {
  const issuer = authority({ name: "test CA" });
  const { key, pem } = certificate({ name: "s3", issuer, extensions: [altNames("127.0.0.1")] });
  await using server = await startS3Server({
    tls: { key, certificate: pem, authority: issuer.pem },
  });
  using stack = new DisposableStack();
  const connect = connector(server, stack);
  assertEquals(await roundTripInWorker(server), "true");
  const withBundle = (path: string) => connect({ variables: { AWS_CA_BUNDLE: path } }).get("w/a");
  await assertFails(withBundle(""), "misconfigured", "set AWS_CA_BUNDLE");
  await assertFails(withBundle(`${server.env.AWS_CA_BUNDLE}.absent`), "misconfigured", ".absent");
  const endpoint = server.endpoint.replace("127.0.0.1", "localhost");
  await assertFails(connect({ endpoint }).get("w/a"), "misconfigured", "certificate");
});
