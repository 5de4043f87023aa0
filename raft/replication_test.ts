import { assert, assertEquals } from "../lib/testing/assert.ts";
import { seeds } from "../lib/testing/runs.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { TestQuorum } from "./testing/test_quorum.ts";

Deno.test("three voters elect a leader and all commit its records", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(1));
  const leader = await quorum.elected();
  const written = quorum.write(leader, "a", "b");
  await quorum.until(
    "all members have the records",
    () => quorum.members.every(({ values }) => values.length === 2),
  );
  assertEquals(await written, true);
  assertEquals(quorum.members.map(({ values }) => values), [["a", "b"], ["a", "b"], ["a", "b"]]);
  assertEquals(new Set(quorum.members.map(({ node }) => node!.leaderAndEpoch.leaderId)).size, 1);
  await quorum.run(20_000);
  assertEquals([quorum.leader, leader.problems], [leader, []]);
  for (const { node } of quorum.members) node!.abandon();
});

Deno.test("a killed leader is replaced quickly and rejoins as a follower", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(2));
  const first = await quorum.elected();
  await quorum.run(100);
  // The next write reaches no follower.
  for (const { id } of quorum.members) {
    quorum.blockedLinks.add(`${id}>${first.id}`).add(`${first.id}>${id}`);
  }
  void quorum.write(first, "lost");
  await quorum.run(10);
  quorum.blockedLinks.clear();
  const killedMs = quorum.clock.now();
  quorum.crash(first);
  const second = await quorum.elected();
  assert(quorum.clock.now() - killedMs < 1000, `after ${quorum.clock.now() - killedMs} ms`);
  const written = quorum.write(second, "kept");
  await quorum.start(first);
  await quorum.until("it has caught up", () => first.values.length > 0);
  assertEquals([await written, first.values], [true, ["kept"]]);
  assertEquals(first.node!.logEndOffset, second.node!.logEndOffset);
  const logOf = ({ files }: typeof first) =>
    files.paths.filter((path) => path.endsWith(".log")).map((path) => files.readFile(path));
  assertEquals(logOf(first), logOf(second));
  for (const { node } of quorum.members) node!.abandon();
});

Deno.test("a voter behind the leader's log start offset catches up from a snapshot", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(3));
  const leader = await quorum.elected();
  const lagging = quorum.members.find((member) => member !== leader)!;
  quorum.crash(lagging);
  for (const value of ["a", "b", "c"]) {
    const written = quorum.write(leader, value);
    await quorum.until(`${value} is committed`, () => leader.values.includes(value));
    assertEquals(await written, true);
    await leader.snapshot();
  }
  void quorum.write(leader, "d");
  await quorum.start(lagging);
  await quorum.until("it has caught up", () => lagging.values.includes("d"));
  assertEquals([lagging.values, lagging.problems], [["a", "b", "c", "d"], []]);
  assertEquals(lagging.files.paths.filter((path) => path.endsWith(".checkpoint")).length, 1);
  quorum.crash(lagging);
  await quorum.start(lagging);
  await quorum.until("it has caught up again", () => lagging.values.includes("d"));
  assertEquals(lagging.values, ["a", "b", "c", "d"]);
  for (const { node } of quorum.members) node!.abandon();
});

Deno.test("a leader that shuts down gracefully is replaced immediately", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(4));
  const first = await quorum.elected();
  await quorum.run(100);
  const stoppedMs = quorum.clock.now();
  const closing = first.node!.close();
  await quorum.until(
    "a successor is elected",
    () => quorum.leader !== undefined && quorum.leader !== first,
  );
  assert(quorum.clock.now() - stoppedMs < 200, `after ${quorum.clock.now() - stoppedMs} ms`);
  await closing;
  for (const { node } of quorum.members) node!.abandon();
});

Deno.test("a leader is elected within a second of a kill, even after a split vote", async () => {
  for (const seed of seeds(30)) {
    const quorum = await TestQuorum.started(new SeededRandom(seed));
    const first = await quorum.elected();
    await quorum.run(100 + 10 * seed);
    const killedMs = quorum.clock.now();
    quorum.crash(first);
    await quorum.elected();
    const passedMs = quorum.clock.now() - killedMs;
    assert(passedMs < 1000, `after ${passedMs} ms with seed ${seed}`);
    for (const { node } of quorum.members) node?.abandon();
  }
});
