/** The ends and the consumer groups of `takhin consume`, against a real node. */
import { lines, runWith } from "../../../cli/testing/run.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { describeGroup } from "../../../client/admin/groups.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { startProgram } from "../../support/processes/takhin.ts";
import { RecordFilesFixture } from "./fixture.ts";

const CONFIGS = {
  "offsets.topic.num.partitions": "1",
  "group.consumer.min.heartbeat.interval.ms": "50",
  "group.consumer.heartbeat.interval.ms": "50",
  "group.consumer.assignment.interval.ms": "0",
};

const TIME_MS = Date.now() - 7_200_000;

/** A record with the value N is N minutes newer than `TIME_MS`. */
const records = (...values: number[]) =>
  values.map((n) => ({ value: new TextEncoder().encode(`${n}`), timestamp: TIME_MS + n * 60_000 }));

async function consume(fixture: RecordFilesFixture, command: string): Promise<string> {
  const { code, out, err } = await fixture.cli("consume", ...command.split(" "));
  assertEquals(code, 0, err);
  const warnings = err.replace(/^--[\w-]+: using .*\n/gm, "");
  return lines(out).join(" ") + (err.includes("open transaction") ? " (blocked)" : warnings);
}

/** Returns a group's committed offsets by partition, and its number of members. */
async function groupState(fixture: RecordFilesFixture, groupId: string) {
  using client = fixture.api.client();
  const committed = [...(await committedOffsets(client, groupId)).values()];
  return {
    offsets: committed.sort((a, b) => a.partition - b.partition).map(({ offset }) => offset),
    members: (await describeGroup(client, groupId)).members.length,
  };
}

Deno.test("consume: ends stop at offsets, times, transaction markers and open transactions", async () => {
  await using fixture = await RecordFilesFixture.start(CONFIGS);
  await fixture.createTopic("t");
  await fixture.produce("t", records(0, 1));
  await fixture.transact("t", records(2), "commit");
  await fixture.transact("t", records(4), "abort");
  await fixture.produce("t", records(90));
  await fixture.transact("t", records(91), "open");
  const cases = [
    ["", "0 1 2 90 (blocked)"],
    ["--end-offset 1", "0"],
    ["--end-offset 4", "0 1 2"],
    ["--end-offset 6 --follow", "0 1 2"],
    ["--end-offset 7", "0 1 2 90"],
    ["--end-offset 100", "0 1 2 90 (blocked)"],
    ["--offset -6 --end-offset -1", "1 2"],
    ["--end-offset 5 --isolation uncommitted", "0 1 2 4"],
    ["--time -1h", "90 (blocked)"],
    ["--end-time -1h", "0 1 2"],
    [`--end-time ${TIME_MS + 60_000} --follow`, "0"],
    ["--end-time now --follow --isolation uncommitted", "0 1 2 4 90 91"],
    ["-g a --end-time -1h", "0 1 2"],
    ["-g a", "90 (blocked)"],
    ["-g b --end-offset 4 --follow", "0 1 2"],
  ];
  for (const [options, expected] of cases) {
    assertEquals(await consume(fixture, `t ${options}`.trim()), expected, options);
  }
  assertEquals(await groupState(fixture, "a"), { offsets: [7], members: 0 });
  assertEquals(await groupState(fixture, "b"), { offsets: [4], members: 0 });
  const { out } = await fixture.cli("consume", "t", "-g", "c", "--json", "--isolation=uncommitted");
  assertEquals(
    lines(out).map((line) => JSON.parse(line).transaction),
    [undefined, undefined, undefined, "aborted", undefined, "pending"],
  );
});

const MEMBER = { initial: () => "beginning" as const, onPositionLost() {} };

Deno.test("consume --group: commits exactly the written records, and leaves the group", async (t) => {
  await using fixture = await RecordFilesFixture.start(CONFIGS);
  const server = ["-b", `127.0.0.1:${fixture.api.node.port}`];
  await fixture.createTopic("t", 2);
  await fixture.produce("t", records(0, 1, 2), 0);
  await fixture.produce("t", records(3, 4, 5), 1);

  await t.step("runs with --max resume where the previous one stopped", async () => {
    const runs = [];
    for (let i = 0; i < 3; i++) runs.push((await consume(fixture, "t -g max -n 2")).split(" "));
    assertEquals(runs.flat().sort(), ["0", "1", "2", "3", "4", "5"]);
    assertEquals(await consume(fixture, "t -g max"), "");
    assertEquals(await groupState(fixture, "max"), { offsets: [3, 3], members: 0 });
  });

  await t.step("a closed pipe leaves the unwritten records uncommitted", async () => {
    let writes = 0;
    const onOutput = () => {
      if (++writes > 1) throw new Deno.errors.BrokenPipe();
    };
    const { code, out } = await runWith({ onOutput }, "consume", "t", "-g", "pipe", ...server);
    assertEquals([code, lines(out).length], [0, 3]);
    const { offsets, members } = await groupState(fixture, "pipe");
    assertEquals([offsets.toSorted(), members], [[0, 3], 0]);
  });

  await t.step("it reads only its share of the partitions", async () => {
    using cluster = fixture.api.client();
    await using other = new Consumer({ ...MEMBER, cluster, groupId: "shared" });
    other.subscribe(["t"]);
    await other.join();
    const read = await consume(fixture, "t -g shared");
    assert(read === "0 1 2" || read === "3 4 5", read);
  });

  await t.step("SIGTERM stops it although the pipe is full", async () => {
    await fixture.createTopic("large");
    const value = new Uint8Array(20_000).fill(0x61);
    await fixture.produce("large", Array(40).fill({ value, timestamp: TIME_MS }));
    const args = ["consume", "large", "-g", "signal", "--follow", ...server];
    const child = startProgram(args);
    const output = child.stdout.getReader();
    let written = (await output.read()).value!.length;
    child.kill("SIGTERM");
    const { code } = await child.status;
    for (let read; !(read = await output.read()).done;) written += read.value.length;
    assertEquals([code, await new Response(child.stderr).text()], [0, ""]);
    const { offsets, members } = await groupState(fixture, "signal");
    assertEquals([offsets, members], [[Math.floor(written / (value.length + 1))], 0]);
    assert(offsets[0] < 40);
  });

  await t.step("a rebalance commits the revoked partition, so no record is repeated", async () => {
    const first = fixture.cli("consume", "t", "-g", "two", "--follow", "-n", "7");
    using cluster = fixture.api.client();
    await until(
      async () => (await committedOffsets(cluster, "two")).size > 0,
      "the command has joined",
    );
    await using other = new Consumer({ ...MEMBER, cluster, groupId: "two" });
    other.subscribe(["t"]);
    await until(async () => {
      assertEquals(await other.poll(10), []);
      return other.positions.length === 1;
    }, "the second member has a position");
    await fixture.produce("t", records(6), 1 - other.positions[0].partition);
    assertEquals(lines((await first).out).sort().join(" "), "0 1 2 3 4 5 6");
  });
});

Deno.test("consume: rejects contradictory options before it connects", async () => {
  const cases = [
    ["-g g -p 0", "--partition cannot be combined with --group"],
    ["-g g -o 5", "group reset-offsets"],
    ["-o 5 --end-offset 5", "--end-offset must be greater"],
    ["--time -1h --end-time -2h", "--end-time must be later"],
    ["--format %v --json", "mutually exclusive"],
  ];
  for (const [options, message] of cases) {
    const { code, err } = await runWith({}, "consume", "t", ...options.split(" "));
    assertEquals(code, 2);
    assertStringIncludes(err, message);
  }
});
