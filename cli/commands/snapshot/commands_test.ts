import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { batchOf, produceBatch } from "../../../tests/support/wire_records.ts";
import { createTopic } from "../../../tests/support/test_broker.ts";
import { type Configs } from "../../../tests/support/test_broker.ts";
import { replace } from "../../../lib/testing/patches.ts";
import { Progress } from "../../format/output.ts";
import { lines, run, runWith } from "../../testing/run.ts";

/** Starts a node with two topics, and creates a directory for snapshots. */
async function withTopics(configs: Configs = {}) {
  const node = await TestBroker.start({ "offsets.topic.num.partitions": "2", ...configs });
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const client = await node.connect();
  await createTopic(client, "orders", { partitions: 2, configs: { "retention.ms": "-1" } });
  await createTopic(client, "audit");
  await produceBatch(client, "orders", batchOf(["one", "two"]), { partition: 1 });
  await produceBatch(client, "audit", batchOf(["three"]));
  const address = ["--bootstrap-server", `127.0.0.1:${node.port}`, "--log-dirs", node.directory];
  return {
    node,
    address,
    path: (name: string) => `${directory}/${name}`,
    create: (...args: string[]) => run("snapshot", "create", ...address, ...args),
    async [Symbol.asyncDispose]() {
      await node[Symbol.asyncDispose]();
      await Deno.remove(directory, { recursive: true });
    },
  };
}

Deno.test("snapshot: creates, verifies and restores a snapshot of selected topics", async () => {
  await using fixture = await withTopics();
  const snapshot = fixture.path("snapshot");
  const restored = fixture.path("restored");
  const created = await fixture.create("--topics", "orders, audit,orders", "--to", snapshot);
  assertEquals([created.code, created.err], [0, ""]);
  assertMatch(
    created.out,
    /^Snapshot \S+: 2 topics, 3 partitions, 3 records; 0 bytes linked, \d+ bytes copied\.\n$/,
  );
  const verified = await run("snapshot", "verify", snapshot);
  assertEquals([verified.code, verified.err], [0, ""]);
  const [audit, first, second, all] = lines(verified.out);
  assertEquals(audit, "audit-0  offsets 0 to 1  1 record");
  assertEquals(first, "orders-0  offsets 0 to 0  0 records");
  assertEquals(second, "orders-1  offsets 0 to 2  2 records");
  assertMatch(all, /^The snapshot of \d{4}-\S+Z is valid: 2 topics, 3 partitions, 3 records\.$/);
  const done = await run(
    ...["snapshot", "restore", snapshot, "--to", restored, "--node-id", "3", "--cluster-id", "c"],
    ...["--topics", "orders"],
  );
  assertEquals([done.code, done.err], [0, ""]);
  assertStringIncludes(done.out, ": 1 topic, 2 partitions, 2 records; ");
  assertEquals(lines(done.out)[2], `${restored} is now the data directory of node 3 in cluster c.`);
});

Deno.test("snapshot: a restore of selected topics takes them from several parts", async () => {
  await using fixture = await withTopics();
  const parts = [fixture.path("first"), fixture.path("second")];
  for (const part of parts) {
    const created = await fixture.create("--all-topics", "--part", "--to", part);
    assertEquals([created.code, created.err], [0, ""]);
    await produceBatch(await fixture.node.connect(), "orders", batchOf(["later"]));
  }
  const repeated = await run("snapshot", "verify", ...parts);
  assertStringIncludes(repeated.err, "are both parts of broker 1");
  assertEquals(repeated.code, 1);
  const manifestPath = `${parts[1]}/snapshot.json`;
  const manifest = JSON.parse(await Deno.readTextFile(manifestPath));
  await Deno.writeTextFile(manifestPath, JSON.stringify({ ...manifest, nodeId: 2 }));
  const to = fixture.path("restored");
  const { out } = await run("snapshot", "restore", ...parts, "--to", to, "--topics", "orders");
  assertStringIncludes(out, ": 1 topic, 2 partitions, 2 records; ");
  assertStringIncludes(out, "omits 1 later offset in 1 partition");
});

Deno.test("snapshot: shows progress on a terminal", async () => {
  await using fixture = await withTopics();
  const to = fixture.path("snapshot");
  const restoreInterval = replace(Progress, "INTERVAL_MS", { value: 0 });
  const args = ["snapshot", "create", "--all-topics", "--to", to, ...fixture.address];
  const { code, err } = await runWith({ isTerminal: true }, ...args).finally(restoreInterval);
  assertEquals(code, 0, err);
  assertStringIncludes(err, "pinning orders-1");
  assertStringIncludes(err, "checking orders-1");
});

Deno.test("snapshot: rejects missing and conflicting arguments", async () => {
  const cases: [args: string[], problem: string][] = [
    [["create", "--to", "x"], "either --topics or --all-topics"],
    [["create", "--to", "x", "--topics", "a", "--all-topics"], "either --topics or --all-topics"],
    [["create", "--all-topics"], "--to is required"],
    [["create", "x", "--all-topics", "--to", "x"], "unexpected argument x"],
    [
      ["create", "--all-topics", "--to", "x", "--offline", "--bootstrap-server", "h:1"],
      "--offline and --bootstrap-server are mutually exclusive",
    ],
    [["create", "--all-topics", "--to", "x", "--set", "no.such=1"], "unknown key no.such"],
    [["create", "--all-topics", "--to", "x", "--offline", "--part"], "--offline and --part"],
    [["restore", "x", "--to", "y", "--controller-id", "1"], "and --controller-to together"],
    [
      ["restore", "x", "--to", "y", "--controller-id", "2", "--controller-to", "z"],
      "process.roles=broker",
    ],
    [["verify"], "missing argument: snapshot directory"],
    [["restore", "x"], "--to is required"],
    [["restore", "x", "--to", "y", "--node-id", "-1"], "--node-id"],
  ];
  for (const [args, problem] of cases) {
    const { code, out, err } = await run("snapshot", ...args);
    assertEquals([code, out], [2, ""], args.join(" "));
    assertStringIncludes(err, problem);
  }
});

Deno.test("snapshot: a failure prints one line and leaves no files behind", async () => {
  await using fixture = await withTopics();
  await using other = await TestBroker.start();
  const to = fixture.path("snapshot");
  const elsewhere = ["--bootstrap-server", `127.0.0.1:${other.port}`, "--log-dirs"];
  const cases: [args: string[], problem: string][] = [
    [["create", ...fixture.address, "--topics", "none"], "topic none not found"],
    [["create", "--log-dirs", fixture.path("none"), "--all-topics"], "is not a data directory"],
    [
      ["create", ...elsewhere, fixture.node.directory, "--all-topics"],
      "the broker belongs to cluster",
    ],
    [
      ["create", "--offline", "--log-dirs", fixture.node.directory, "--all-topics"],
      "in use by a running node",
    ],
  ];
  for (const [args, problem] of cases) {
    const { code, out, err } = await run("snapshot", ...args, "--to", to);
    assertEquals([code, out, lines(err).length], [1, "", 1], args.join(" "));
    assertStringIncludes(err, problem);
    const left = await Array.fromAsync(Deno.readDir(fixture.path("."))).then((all) => all.length);
    assert(left === 0 || (await Array.fromAsync(Deno.readDir(to))).length === 0);
  }
  const within = await fixture.create("--all-topics", "--to", `${fixture.node.directory}/snapshot`);
  assertEquals(within.code, 1);
  assertStringIncludes(within.err, "is inside the log directory");
  const none = await run("snapshot", "verify", fixture.path("."));
  assertEquals(none.code, 1);
  assertStringIncludes(none.err, "is not a snapshot");
});

Deno.test("snapshot: restore fails for a topic that is not in the snapshot", async () => {
  await using fixture = await withTopics();
  const snapshot = fixture.path("snapshot");
  assertEquals((await fixture.create("--topics", "audit", "--to", snapshot)).code, 0);
  const args = ["--topics", "audit,orders", "--to", fixture.path("restored")];
  const { code, err } = await run("snapshot", "restore", snapshot, ...args);
  assertEquals(code, 1);
  assertStringIncludes(err, "topic orders not found in the snapshot");
});

Deno.test("snapshot: every --topics applies, and a list without names is rejected", async () => {
  await using fixture = await withTopics();
  const snapshot = fixture.path("snapshot");
  const topics = ["--topics=orders", "--topics=audit"];
  assertStringIncludes((await fixture.create(...topics, "--to", snapshot)).out, "2 topics");
  const restore = ["snapshot", "restore", snapshot, "--to", fixture.path("restored")];
  assertEquals((await run(...restore, "--topics=,")).code, 2);
  const { out, err } = await run(...restore, ...topics, "--set", "node.id=3");
  assertStringIncludes(out, "2 topics");
  assertStringIncludes(err, "use --node-id");
});
