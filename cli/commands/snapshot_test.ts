import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../lib/testing/assert.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { type Configs } from "../../tests/support/test_broker.ts";
import { replace } from "../../lib/testing/patches.ts";
import { Progress } from "../format/output.ts";
import { lines, run, runWith } from "../testing/run.ts";

/** A node with two topics, and a folder for what is made of them. */
async function withTopics(configs: Configs = {}) {
  const node = await TestBroker.start({ "offsets.topic.num.partitions": "2", ...configs });
  const folder = await Deno.makeTempDir({ prefix: "takhin_" });
  const client = await node.connect();
  await createTopic(client, "orders", { partitions: 2, configs: { "retention.ms": "-1" } });
  await createTopic(client, "audit");
  await produceBatch(client, "orders", batchOf(["one", "two"]), { partition: 1 });
  await produceBatch(client, "audit", batchOf(["three"]));
  const address = ["--bootstrap-server", `127.0.0.1:${node.port}`, "--log-dirs", node.folder];
  return {
    node,
    address,
    path: (name: string) => `${folder}/${name}`,
    create: (...args: string[]) => run("snapshot", "create", ...address, ...args),
    async [Symbol.asyncDispose]() {
      await node[Symbol.asyncDispose]();
      await Deno.remove(folder, { recursive: true });
    },
  };
}

Deno.test("snapshot: taken of chosen topics, verified, restored", async () => {
  await using made = await withTopics();
  const [snapshot, restored] = [made.path("snapshot"), made.path("restored")];
  const created = await made.create("--topics", "orders, audit,orders", "--to", snapshot);
  assertEquals([created.code, created.err], [0, ""]);
  assertMatch(
    created.out,
    /^Snapshot \S+: 2 topics, 3 partitions, 3 records; 0 bytes linked, \d+ bytes copied\.\n$/,
  );
  const verified = await run("snapshot", "verify", snapshot);
  assertEquals([verified.code, verified.err], [0, ""]);
  const [audit, first, second, all] = lines(verified.out);
  assertEquals(audit, "audit-0  offsets 0 to 1  1 records");
  assertEquals(first, "orders-0  offsets 0 to 0  0 records");
  assertEquals(second, "orders-1  offsets 0 to 2  2 records");
  assertMatch(all, /^The snapshot of \d{4}-\S+Z is whole: 2 topics, 3 partitions, 3 records\.$/);
  const done = await run(
    ...["snapshot", "restore", snapshot, "--to", restored, "--node-id", "3", "--cluster-id", "c"],
    ...["--topics", "orders"],
  );
  assertEquals([done.code, done.err], [0, ""]);
  assertStringIncludes(done.out, ": 1 topics, 2 partitions, 2 records; ");
  assertEquals(lines(done.out)[1], `${restored} is that of node 3 of cluster c now.`);
});

Deno.test("snapshot: a terminal is shown how far it is", async () => {
  await using made = await withTopics();
  const to = made.path("snapshot");
  const restoreInterval = replace(Progress, "INTERVAL_MS", { value: 0 });
  const args = ["snapshot", "create", "--all-topics", "--to", to, ...made.address];
  const { code, err } = await runWith({ isTerminal: true }, ...args).finally(restoreInterval);
  assertEquals(code, 0, err);
  assertStringIncludes(err, "taking orders-1");
  assertStringIncludes(err, "checking orders-1");
});

Deno.test("snapshot: what the command line lacks or contradicts is told", async () => {
  const wrong: [args: string[], problem: string][] = [
    [["create", "--to", "x"], "one of --topics and --all-topics"],
    [["create", "--to", "x", "--topics", "a", "--all-topics"], "one of --topics and --all-topics"],
    [["create", "--all-topics"], "--to is missing"],
    [["create", "x", "--all-topics", "--to", "x"], "unknown argument x"],
    [
      ["create", "--all-topics", "--to", "x", "--offline", "--bootstrap-server", "h:1"],
      "--offline asks no broker",
    ],
    [["create", "--all-topics", "--to", "x", "--set", "no.such=1"], "unknown key no.such"],
    [["verify"], "the snapshot's folder is missing"],
    [["restore", "x"], "--to is missing"],
    [["restore", "x", "--to", "y", "--node-id", "-1"], "--node-id"],
  ];
  for (const [args, problem] of wrong) {
    const { code, out, err } = await run("snapshot", ...args);
    assertEquals([code, out], [2, ""], args.join(" "));
    assertStringIncludes(err, problem);
  }
});

Deno.test("snapshot: what cannot be done is one line, and leaves nothing", async () => {
  await using made = await withTopics();
  await using other = await TestBroker.start();
  const to = made.path("snapshot");
  const elsewhere = ["--bootstrap-server", `127.0.0.1:${other.port}`, "--log-dirs"];
  const wrong: [args: string[], problem: string][] = [
    [["create", ...made.address, "--topics", "none"], "there is no topic none"],
    [["create", "--log-dirs", made.path("none"), "--all-topics"], "is no data folder"],
    [["create", ...elsewhere, made.node.folder, "--all-topics"], "the broker belongs to cluster"],
    [
      ["create", "--offline", "--log-dirs", made.node.folder, "--all-topics"],
      "a running node uses it",
    ],
  ];
  for (const [args, problem] of wrong) {
    const { code, out, err } = await run("snapshot", ...args, "--to", to);
    assertEquals([code, out, lines(err).length], [1, "", 1], args.join(" "));
    assertStringIncludes(err, problem);
    const left = await Array.fromAsync(Deno.readDir(made.path("."))).then((all) => all.length);
    assert(left === 0 || (await Array.fromAsync(Deno.readDir(to))).length === 0);
  }
  const within = await made.create("--all-topics", "--to", `${made.node.folder}/snapshot`);
  assertEquals(within.code, 1);
  assertStringIncludes(within.err, "where only logs may");
  const none = await run("snapshot", "verify", made.path("."));
  assertEquals(none.code, 1);
  assertStringIncludes(none.err, "is no snapshot");
});

Deno.test("snapshot: a topic that is not in it is not restored", async () => {
  await using made = await withTopics();
  const snapshot = made.path("snapshot");
  assertEquals((await made.create("--topics", "audit", "--to", snapshot)).code, 0);
  const args = ["--topics", "audit,orders", "--to", made.path("restored")];
  const { code, err } = await run("snapshot", "restore", snapshot, ...args);
  assertEquals(code, 1);
  assertStringIncludes(err, "there is no topic orders in the snapshot");
});
