import { assertEquals, assertMatch, assertStringIncludes } from "../lib/testing/assert.ts";
import { until } from "../lib/testing/wait.ts";
import { ConnectNode, fileSink } from "../tests/support/connect/connect_node.ts";
import { PairNode } from "../tests/support/mirror/mirror_pair.ts";
import { openTransaction, startProducer } from "../tests/support/open_transactions.ts";
import { COMMAND_TABLE } from "./command_table.ts";
import { type Run, run, runWith } from "./testing/run.ts";

/** A command line, its preview, and a command whose output the real run changes. `$` is a directory. */
const CASES: readonly (readonly [line: string, preview: RegExp, observer: string])[] = [
  [
    "broker alter --cluster -c log.retention.bytes=0",
    /In 1 topic:\n {2}t: about 3 records/,
    "broker configs",
  ],
  ["topic alter t -c retention.ms=0", /deletion: 3 records[^]* g: 2 records/, "topic describe t"],
  ["topic alter t -c cleanup.policy=compact", /compaction: 3 records/, "topic describe t"],
  ["topic alter t -p 2", /same key/, "topic describe t"],
  ["group alter g -c share.record.lock.duration.ms=20s", /=20000/, "group configs g"],
  ["group delete h", /\nt +0 +2 +3 +1/, "group list"],
  [
    "topic delete t",
    /To be deleted: about 3 records, \d+ bytes[^]* g: about 2/,
    "topic describe t",
  ],
  ["schema delete s --version 1", /soft-delete 1 version/, "schema list"],
  ["schema delete s --permanent", /no longer be decoded/, "schema list --deleted"],
  ["topic delete _schemas", /registry loses all schemas/, "topic describe _schemas"],
  ["user add u --password-file $/lines", /Would create user u/, "user list"],
  ["user remove u", /SCRAM-SHA-256/, "user list"],
  ["acl remove u read --topic t", /User:u/, "acl list"],
  ["api-key revoke k", /role view/, "api-key list"],
  ["connector alter c --set errors.tolerance=all", /Set errors.tolerance/, "connector config c"],
  ["connector apply $/c.json", /Remove errors.tolerance/, "connector config c"],
  ["connector delete c", /offsets would remain/, "connector config c"],
  ["transaction abort x", /Would abort .* x in open \(0\)/, "transaction describe x"],
  ["mirror promote --topics m --force", /Would promote/, "topic describe m"],
  ["profile delete p", /Would delete .*profile p/, "profile list"],
];

const SETUP: readonly string[] = [
  "topic create t",
  "produce t -f $/lines",
  "group reset-offsets g -t t --to-offset 1 --execute",
  "group reset-offsets h -t t --to-offset 2 --execute",
  "schema register s $/s.avsc",
  "acl add u read --topic t",
  "api-key create k --role view",
  "connector create $/c.json --state stopped --set errors.tolerance=none",
  "profile create p -b 127.0.0.1:1",
];

Deno.test("--dry-run: every destructive command has it, and it cannot be combined with --execute or --apply", async () => {
  for (const { name, isDestructive, load } of COMMAND_TABLE) {
    const { options } = await load();
    const flag = ["execute", "apply"].find((each) => each in options);
    if (flag !== undefined || /delete|remove|revoke|reset|alter/.test(name)) {
      assertEquals(isDestructive, true, name);
    }
    if (!isDestructive) continue;
    assertEquals("dry-run" in options, true, name);
    if (flag !== undefined) {
      const { code, err } = await run(...name.split(" "), "--dry-run", `--${flag}`);
      assertEquals(code, 2, name);
      assertStringIncludes(err, "cannot be combined");
    } else if (!name.startsWith("cluster ")) {
      // The cluster commands need several brokers, so their cases are in commands/cluster/.
      assertEquals(CASES.some(([line]) => line.startsWith(`${name} `)), true, name);
    }
  }
});

Deno.test("--dry-run: shows what would be lost, and leaves the state that the real run changes", async () => {
  await using connect = await ConnectNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:root",
    "log.initial.task.delay.ms": "3600000",
    "takhin.internal.topics.protect": "false",
  });
  const { files, node, httpUrl } = connect;
  await Deno.writeTextFile(files.join("lines"), "a\nb\nc\n");
  await Deno.writeTextFile(files.join("s.avsc"), '"int"');
  const config = fileSink(files.join("out"), "other");
  await Deno.writeTextFile(files.join("c.json"), JSON.stringify({ name: "c", config }));
  const takhin = (line: string): Promise<Run> => {
    const words = line.split(" ").map((word) => word.replace("$", files.path));
    if (words[0] === "profile") {
      return runWith({ environment: { XDG_CONFIG_HOME: files.path } }, ...words);
    }
    return run(
      ...words,
      ...words[0] === "connector"
        ? ["--http", httpUrl, "--api-key-file", files.join("key")]
        : ["-b", `127.0.0.1:${node.port}`],
    );
  };
  const succeed = async (line: string): Promise<Run> => {
    const result = await takhin(line);
    assertEquals(result.code, 0, `${line}: ${result.err}`);
    return result;
  };
  const key = await succeed("api-key create admin --role admin --principal User:root");
  await Deno.writeTextFile(files.join("key"), key.out);
  for (const line of SETUP) await succeed(line);
  await using source = await PairNode.start();
  await source.succeed("topic", "create", "m");
  for (const [line, preview, observer] of CASES) {
    // A mirror topic would appear in the previews of the earlier cases.
    if (line.startsWith("mirror ")) await succeed(`mirror start --source ${source.address}`);
    if (line.startsWith("transaction ")) {
      using client = node.broker.serviceHost.internalClient("test");
      await succeed("topic create open");
      await openTransaction(client, "live", await startProducer(client, "x"), "open");
    }
    const before = (await succeed(observer)).out;
    const { out, err } = await succeed(`${line} --dry-run`);
    assertMatch(out + err, preview);
    assertEquals((await succeed(observer)).out, before, line);
    // Each of these runs validates the connector, which is slow. Their real runs are in commands/connector/.
    if (/^connector (alter|apply)/.test(line)) continue;
    assertEquals(JSON.parse((await succeed(`${line} --dry-run --json`)).out).dryRun, true, line);
    assertEquals((await succeed(observer)).out, before, line);
    await succeed(line);
    await until(async () => (await takhin(observer)).out !== before, `the effect of ${line}`);
  }
  for (const line of ["topic delete t", "group delete h", "user remove u", "connector delete c"]) {
    assertEquals((await takhin(`${line} --dry-run`)).code, 1, line);
  }
});

Deno.test("--dry-run: reports a missing Delete permission", async () => {
  await using connect = await ConnectNode.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  });
  const takhin = (line: string): Promise<Run> =>
    run(...line.split(" "), "-b", `127.0.0.1:${connect.node.port}`);
  await takhin("topic create t");
  await takhin("group reset-offsets g -t t --to-earliest --execute");
  assertEquals(JSON.parse((await takhin("topic delete t --dry-run --json")).out).warnings, []);
  await takhin("acl add ANONYMOUS describe --topic t --group g");
  await until(async () => (await takhin("acl list")).out.match(/ANONYMOUS/g)?.length === 2);
  assertStringIncludes(
    (await takhin("topic delete t --dry-run")).out,
    "lack the Delete permission",
  );
  const preview = await takhin("group delete g --dry-run --json");
  assertEquals(preview.code, 1);
  assertEquals(preview, await takhin("group delete g --json"));
});
