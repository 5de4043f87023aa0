import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { FakeCluster, type FakeClusterOptions } from "../../client/testing/fake_groups.ts";
import { lines, run } from "../testing/run.ts";

const TOPICS = { orders: [{ start: 2, end: 10 }, { end: 20 }], audit: [{ end: 4 }] };
const DRY_RUN_NOTE = "Dry run: nothing was changed. Add --execute to commit these offsets.";

/** Starts a fake cluster with an empty group `g`, and returns runners for the command. */
function withGroup(options: FakeClusterOptions = {}) {
  const groups = { g: { committed: { orders: { 0: 8, 1: 12 } } } };
  const fake = new FakeCluster({ topics: TOPICS, groups, ...options });
  const resetOf = (group: string, ...args: string[]) =>
    run("group", "reset-offsets", group, ...args, "-b", fake.address);
  const reset = (...args: string[]) => resetOf("g", ...args);
  /** Runs a dry run and returns the planned offsets and warnings. */
  async function plan(...args: string[]) {
    const { code, out, err } = await reset(...args);
    assertEquals(code, 0, err);
    const [, ...rows] = lines(out).map((line) => line.split(/ +/));
    const notes = lines(err);
    assertEquals(notes.pop(), DRY_RUN_NOTE);
    const moves = rows.map(([topic, partition, , after]) => `${topic}-${partition}=${after}`);
    return { moves, notes };
  }
  return { fake, reset, resetOf, plan, [Symbol.asyncDispose]: () => fake[Symbol.asyncDispose]() };
}

/** Calls `use` with a temporary file that contains the text. */
async function withFile<T>(text: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = await Deno.makeTempFile();
  try {
    await Deno.writeTextFile(path, text);
    return await use(path);
  } finally {
    await Deno.remove(path);
  }
}

Deno.test("group reset-offsets: a dry run shows old and new offsets and changes nothing", async () => {
  await using fixture = withGroup();
  const { code, out, err } = await fixture.reset("--topic", "orders", "-t", "audit", "--to-latest");
  assertEquals([code, err], [0, `${DRY_RUN_NOTE}\n`]);
  assertEquals(lines(out), [
    "TOPIC   PARTITION  OLD-OFFSET  NEW-OFFSET",
    "audit           0           -           4",
    "orders          0           8          10",
    "orders          1          12          20",
  ]);
  assertEquals(fixture.fake.brokers[0].requestsOf(OffsetCommit), []);
});

Deno.test("group reset-offsets: --execute commits the offsets", async () => {
  await using fixture = withGroup();
  const { code, out, err } = await fixture.reset("-t", "orders", "--to-earliest", "--execute");
  assertEquals([code, err], [0, "Reset the offsets of 2 partitions.\n"]);
  assertEquals(lines(out), [
    "TOPIC   PARTITION  OLD-OFFSET  NEW-OFFSET",
    "orders          0           8           2",
    "orders          1          12           0",
  ]);
  assertEquals(fixture.fake.groups.g.committed, { orders: { 0: 2, 1: 0 } });
});

Deno.test("group reset-offsets: selects topics, single partitions, or all committed partitions", async () => {
  await using fixture = withGroup();
  const moved = async (...args: string[]) => (await fixture.plan(...args, "--to-latest")).moves;
  assertEquals(await moved("-t", "orders:1"), ["orders-1=20"]);
  assertEquals(await moved("-t", "orders:1,0"), ["orders-0=10", "orders-1=20"]);
  assertEquals(await moved("-t", "orders:0", "-t", "orders"), ["orders-0=10", "orders-1=20"]);
  assertEquals(await moved("--all-topics"), ["orders-0=10", "orders-1=20"]);
});

Deno.test("group reset-offsets: resets to earliest, latest, an offset or a time, or shifts", async () => {
  await using fixture = withGroup();
  const to = async (...args: string[]) => (await fixture.plan("--all-topics", ...args)).moves;
  assertEquals(await to("--to-earliest"), ["orders-0=2", "orders-1=0"]);
  assertEquals(await to("--to-latest"), ["orders-0=10", "orders-1=20"]);
  assertEquals(await to("--to-offset", "5"), ["orders-0=5", "orders-1=5"]);
  assertEquals(await to("--shift", "2"), ["orders-0=10", "orders-1=14"]);
  assertEquals(await to("--shift", "-3"), ["orders-0=5", "orders-1=9"]);
  assertEquals(await to("--shift", "0"), ["orders-0=8", "orders-1=12"]);
  assertEquals(await to("--to-time", "7"), ["orders-0=7", "orders-1=7"]);
  const date = new Date(9).toISOString();
  assertEquals(await to("--to-time", date), ["orders-0=9", "orders-1=9"]);
});

Deno.test("group reset-offsets: clamps out-of-range offsets with a warning", async () => {
  await using fixture = withGroup();
  const to = (...args: string[]) => fixture.plan("--all-topics", ...args);
  assertEquals(await to("--to-offset", "15"), {
    moves: ["orders-0=10", "orders-1=15"],
    notes: ["orders-0: offset 15 is higher than the latest offset; using 10."],
  });
  assertEquals(await to("--to-offset", "-1"), {
    moves: ["orders-0=2", "orders-1=0"],
    notes: [
      "orders-0: offset -1 is lower than the earliest offset; using 2.",
      "orders-1: offset -1 is lower than the earliest offset; using 0.",
    ],
  });
  assertEquals((await to("--shift", "-7")).notes, [
    "orders-0: offset 1 is lower than the earliest offset; using 2.",
  ]);
  assertEquals(await to("--to-time", "12"), {
    moves: ["orders-0=10", "orders-1=12"],
    notes: [
      "--to-time: using 1970-01-01T00:00:00.012Z (UTC; read as Unix milliseconds).",
      "orders-0: no record at or after that time; using the latest offset 10.",
    ],
  });
});

Deno.test("group reset-offsets: --from-file reads the output of --export", async () => {
  await using fixture = withGroup();
  const exported = await fixture.reset("--all-topics", "--shift", "0", "--export");
  assertEquals(exported, { code: 0, out: "orders,0,8\norders,1,12\n", err: `${DRY_RUN_NOTE}\n` });
  await fixture.reset("--all-topics", "--to-latest", "--execute");
  await withFile(exported.out, async (path) => {
    assertEquals((await fixture.plan("--from-file", path)).moves, ["orders-0=8", "orders-1=12"]);
    const { code } = await fixture.reset("--from-file", path, "--execute");
    assertEquals(code, 0);
  });
  assertEquals(fixture.fake.groups.g.committed, { orders: { 0: 8, 1: 12 } });
  await withFile('audit,0,99\n"orders",1,3\n', async (path) => {
    const { moves, notes } = await fixture.plan("--from-file", path);
    assertEquals(moves, ["audit-0=4", "orders-1=3"]);
    assertEquals(notes, ["audit-0: offset 99 is higher than the latest offset; using 4."]);
  });
});

Deno.test("group reset-offsets: reports an invalid offset file", async () => {
  await using fixture = withGroup();
  const cases: [text: string, expected: string][] = [
    ["orders,0,8\norders,one,2\n", 'line 2: "orders,one,2" is not of the form'],
    ["orders,2,8\n", "UNKNOWN_TOPIC_OR_PARTITION: orders has no partition 2"],
    ["unknown,0,8\n", "UNKNOWN_TOPIC_OR_PARTITION: topic unknown"],
    ["other,orders,0,8\n", "has no offsets for group g"],
  ];
  for (const [text, expected] of cases) {
    await withFile(text, async (path) => {
      const { code, out, err } = await fixture.reset("--from-file", path);
      assertEquals([code, out, lines(err).length], [1, "", 1], err);
      assert(err.includes(expected), err);
    });
  }
});

Deno.test("group reset-offsets: rejects an active group and explains the fix", async () => {
  const members = [{ memberId: "m" }];
  await using fixture = withGroup({
    groups: {
      classic: { state: "Stable", members },
      modern: { type: "consumer", state: "Stable" },
    },
  });
  for (const [name, count] of [["classic", 1], ["modern", 0]] as const) {
    const { code, out, err } = await fixture.resetOf(
      name,
      "-t",
      "orders",
      "--to-latest",
      "--execute",
    );
    assertEquals([code, out, lines(err).length], [1, "", 1]);
    assert(err.startsWith(`takhin: NON_EMPTY_GROUP: group ${name} is Stable with ${count} `), err);
    assert(err.includes("stop its consumers first"), err);
  }
  assertEquals(fixture.fake.brokers[0].requestsOf(OffsetCommit), []);
});

Deno.test("group reset-offsets: creates an unknown group, and rejects a share group", async () => {
  await using fixture = withGroup({ groups: { shared: { type: "share" } } });
  const args = ["-t", "audit", "--to-latest"];
  const dry = await fixture.resetOf("new", ...args);
  assertEquals(lines(dry.err), [
    "Group new does not exist yet; committing offsets creates it.",
    DRY_RUN_NOTE,
  ]);
  assertEquals((await fixture.resetOf("new", ...args, "--execute")).code, 0);
  assertEquals(fixture.fake.groups.new.committed, { audit: { 0: 4 } });
  const shared = await fixture.resetOf("shared", ...args);
  assertEquals([shared.code, shared.out], [1, ""]);
  assert(shared.err.includes("GROUP_ID_NOT_FOUND: Group shared is not a"), shared.err);
});

Deno.test("group reset-offsets: reports committed and failed partitions separately", async () => {
  await using fixture = withGroup();
  fixture.fake.brokers[0].on(OffsetCommit, () => ({
    topics: [{
      name: "orders",
      partitions: [
        { partitionIndex: 0 },
        { partitionIndex: 1, errorCode: ErrorCode.UNKNOWN_MEMBER_ID },
      ],
    }, {
      name: "audit",
      partitions: [{ partitionIndex: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }],
    }],
  }));
  const { code, out, err } = await fixture.reset(
    "-t",
    "orders",
    "-t",
    "audit",
    "--to-latest",
    "--execute",
  );
  assertEquals(code, 1);
  assertEquals(lines(out).slice(1), ["orders          0           8          10"]);
  const [joined, denied, ...rest] = lines(err);
  assertEquals(rest, []);
  assert(
    joined.startsWith("takhin: UNKNOWN_MEMBER_ID: failed to reset orders-1: A member has joined"),
  );
  assert(
    denied.startsWith("takhin: TOPIC_AUTHORIZATION_FAILED: failed to reset audit-0: "),
    denied,
  );
});

Deno.test("group reset-offsets: a planning failure prints one line and exits with 1", async () => {
  await using fixture = withGroup({
    groups: { g: {}, gone: { committed: { deleted: { 0: 1 } } } },
  });
  const cases: [group: string, args: string[], expected: string][] = [
    ["g", ["--all-topics", "--to-latest"], "group g has no committed offsets"],
    ["g", ["-t", "audit", "--shift", "1"], "cannot shift audit-0: it has no committed offset"],
    ["g", ["-t", "unknown", "--to-latest"], "UNKNOWN_TOPIC_OR_PARTITION: topic unknown"],
    ["gone", ["--all-topics", "--to-latest"], "UNKNOWN_TOPIC_OR_PARTITION: topic deleted"],
  ];
  for (const [group, args, expected] of cases) {
    const { code, out, err } = await fixture.resetOf(group, ...args);
    assertEquals([code, out, lines(err).length], [1, "", 1], err);
    assert(err.includes(expected), err);
  }
});

Deno.test("group reset-offsets: rejects invalid arguments before connecting", async () => {
  await using fixture = withGroup();
  const all = "--all-topics";
  const cases: [args: string[], expected: string][] = [
    [
      [all],
      "specify one of --to-earliest, --to-latest, --to-time, --shift, --to-offset, --from-file",
    ],
    [[all, "--to-earliest", "--shift", "1"], "not several"],
    [["--to-earliest"], "specify either --topic or --all-topics"],
    [[all, "-t", "orders", "--to-earliest"], "specify either --topic or --all-topics"],
    [["--from-file", "f", all], "cannot be combined with --topic or --all-topics"],
    [["--from-file", "/does/not/exist"], "cannot read /does/not/exist"],
    [["-t", "orders:", "--to-latest"], '"orders:" is not of the form'],
    [["-t", "orders:a", "--to-latest"], '"orders:a" is not of the form'],
    [["-t", "orders:1:2", "--to-latest"], '"orders:1:2" is not of the form'],
    [[all, "--to-time", "yesterday"], '--to-time: "yesterday"'],
    [[all, "--to-time", "1969-12-31T23:59:59.999Z"], "not before 1970"],
    [[all, "--shift", "few"], "--shift"],
    [[all, "--to-offset", "1.5"], "--to-offset"],
  ];
  for (const [args, expected] of cases) {
    const { code, out, err } = await fixture.reset(...args);
    assertEquals([code, out, lines(err).length], [2, "", 1], args.join(" "));
    assert(err.includes(expected), err);
  }
  assertEquals(fixture.fake.brokers[0].received, []);
  const missing = await fixture.reset("-t", "orders:5", "--to-latest");
  assertEquals([missing.code, missing.out], [2, ""]);
  assert(missing.err.includes("--topic: orders has no partition 5"), missing.err);
});

Deno.test("group reset-offsets: --to-time prints the instant and how it was read", async () => {
  await using fixture = withGroup();
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const cases = [
    ["2023-11-14", "2023-11-14T00:00:00.000Z (no time zone given; read as UTC"],
    [
      "2023-11-14T10:00",
      `${
        new Date(2023, 10, 14, 10).toISOString()
      } (no time zone given; read as local time, ${zone}`,
    ],
    ["2023-11-14T10:00-01:00", "2023-11-14T11:00:00.000Z (UTC)"],
    ["1700000000", "2023-11-14T22:13:20.000Z (UTC; read as Unix seconds)"],
  ];
  for (const [text, expected] of cases) {
    const { notes: [note] } = await fixture.plan("--all-topics", "--to-time", text);
    assert(note.startsWith(`--to-time: using ${expected}`), note);
  }
});

Deno.test("group delete-offsets: every --topic applies, and each must have offsets", async () => {
  const committed = { orders: { 0: 8, 1: 12 }, audit: { 0: 1 } };
  await using fixture = withGroup({ groups: { g: { committed } } });
  const plan = (...args: string[]) =>
    run("group", "delete-offsets", "g", "--json", "-b", fixture.fake.address, ...args);
  const { out } = await plan("-torders:0", "-taudit", "-torders");
  assertEquals(lines(out).map((line) => JSON.parse(line).offset), [1, 8, 12]);
  assertEquals((await plan("-tmissing", "-taudit")).code, 1);
  assert((await plan("-torders:0,7")).err.includes("no offset for orders-7"));
});
