import { assertEquals, assertMatch } from "../lib/testing/assert.ts";
import { TestBroker } from "../tests/support/test_broker.ts";
import { type Run, runWith } from "./testing/run.ts";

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
  await using node = await TestBroker.start({ "takhin.audit.topic": "trail" });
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
  await using node = await TestBroker.start({ "takhin.internal.topics.protect": "true" });
  await takhin(node, "topic create _schemas");
  for (const flag of ["--dry-run", "--yes"]) {
    const { code, err } = await takhin(node, `topic delete _schemas ${flag}`);
    assertEquals(code, 1);
    assertMatch(err, /POLICY_VIOLATION.*takhin.internal.topics.protect=false/);
  }
});
