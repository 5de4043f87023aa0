import { assertEquals, assertMatch } from "../lib/testing/assert.ts";
import { TestBroker } from "../tests/support/test_broker.ts";
import { main as kafkaTool } from "./container/tools/mod.ts";
import { type Run, run, runWith } from "./testing/run.ts";

/** Runs a command on a terminal on which the user types `reply`, or, for null, in a pipeline. */
async function takhin(node: TestBroker, line: string, reply: string | null = null): Promise<Run> {
  const { isTerminal, read } = Deno.stdin;
  Deno.stdin.isTerminal = () => reply !== null;
  Deno.stdin.read = (buffer) =>
    Promise.resolve(new TextEncoder().encodeInto(`${reply}\n`, buffer).written);
  try {
    const args = [...line.split(" "), "-b", `127.0.0.1:${node.port}`];
    return await runWith({ isTerminal: reply !== null }, ...args);
  } finally {
    Object.assign(Deno.stdin, { isTerminal, read });
  }
}

Deno.test("internal topics: are marked and confirmed on a terminal, and only cause a warning elsewhere", async () => {
  await using node = await TestBroker.start({
    "takhin.audit.topic": "trail",
    "takhin.internal.topics.protect": "false",
  });
  for (const name of ["_mine", "_schemas", "trail"]) await takhin(node, `topic create ${name}`);
  for (const reply of ["", "n", "yes?"]) {
    assertEquals((await takhin(node, "topic delete _mine _schemas", reply)).code, 1);
  }
  assertEquals((await takhin(node, "topic list")).out, "_mine\n_schemas\ntrail\n");
  assertEquals(
    (await takhin(node, "topic list", "")).out,
    "_mine\n_schemas  (internal)\ntrail  (internal)\n",
  );
  assertEquals((await takhin(node, "topic list --exclude-internal")).out, "_mine\n");
  for (const [flag, reply] of [["", "y"], [" --yes", "n"], ["", null]]) {
    const { out, err } = await takhin(node, `topic delete _schemas${flag}`, reply);
    assertEquals(out, "Deleted topic _schemas.\n");
    assertMatch(err, /^Warning: _schemas is an internal topic.*loses all schemas/);
    await takhin(node, "topic create _schemas");
  }
});

Deno.test("internal topics: a dry run fails if the topic is protected", async () => {
  await using node = await TestBroker.start();
  await takhin(node, "topic create _schemas");
  for (const flag of ["--dry-run", "--yes"]) {
    const { code, err } = await takhin(node, `topic delete _schemas ${flag}`);
    assertEquals(code, 1);
    assertMatch(err, /POLICY_VIOLATION.*takhin.internal.topics.protect=false/);
  }
});

Deno.test("a command with one invalid argument changes nothing", async () => {
  await using node = await TestBroker.start({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  });
  await takhin(node, "topic create t -p 2");
  await takhin(node, "group reset-offsets g -t t --to-offset 0 --execute");
  const cases = [
    ...["bad,name", "", "..", "—dry-run", "— dry-run", "dry-run --if-exists"]
      .map((word) => [`topic delete t ${word}`, "topic list"]),
    ["topic alter t -c retention.ms=1 -p 1", "topic describe t"],
    ["topic delete t –-bootstrap-server staging", "topic list"],
    ["group delete g –dry-run", "group list"],
    ["group delete g h\u00a0--dry-run", "group list"],
    ["group reset-offsets h -t t -t bad,name --to-offset 0 --execute", "group list"],
    ["group delete-offsets g -t t -t bad,name --execute", "group describe g"],
    ["acl add u read --topic t --host 10.0.0.1 --host 10.0.0.0/99", "acl list"],
  ];
  for (const [line, observer] of cases) {
    const before = await takhin(node, observer);
    assertEquals((await takhin(node, line)).code > 0, true, line);
    assertEquals(await takhin(node, observer), before, line);
  }
  const create = "--kafka-tool kafka-topics --create --topic u --topic bad,name".split(" ");
  const { err } = await runWith({ main: kafkaTool }, ...create, "-b", `127.0.0.1:${node.port}`);
  assertMatch(err, /INVALID_TOPIC_EXCEPTION/);
  assertEquals((await takhin(node, "topic list --exclude-internal")).out, "t\n");
});

Deno.test("topic delete: accepts repeated names, and topics that are named like an option", async () => {
  await using node = await TestBroker.start();
  for (const line of ["dry-run", "a -- dry-run", "profile json", "a a b"]) {
    const words = line.split(" ");
    for (const name of words.filter((word) => word !== "--")) {
      await takhin(node, `topic create ${name}`);
    }
    const { code, err } = await run("topic", "delete", `-b127.0.0.1:${node.port}`, ...words);
    assertEquals([code, (await takhin(node, "topic list")).out], [0, ""], err);
  }
});
