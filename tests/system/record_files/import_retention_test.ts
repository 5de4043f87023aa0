/** An import that succeeds has written nothing that the topic's retention is about to delete. */
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import type { Configs } from "../../support/test_broker.ts";
import { RecordFilesFixture } from "./fixture.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const aged = (ageMs: number) =>
  `${JSON.stringify({ key: "k", value: "v", timestamp: Date.now() - ageMs })}\n`;

Deno.test("every way to import refuses month-old records for a new topic, and names the remedy", async () => {
  await using fixture = await RecordFilesFixture.start();
  const file = aged(30 * DAY_MS).repeat(12);
  // `produce` creates the topic.
  const produced = await fixture.cli("produce", "t", "--json", "-f", await fixture.save(file));
  const runs = [
    produced,
    await fixture.import("t", file),
    await fixture.import("t", file, "--dry-run"),
  ];
  for (const { code, err } of runs) {
    assertEquals(code, 1);
    assertMatch(err, /line 1: .*retention\.ms is 604800000.* using --discard-timestamps/);
  }
  for (const query of ["", "dryRun=true"]) {
    const { status, body } = await fixture.upload("t", file, query);
    assertEquals([status, body.fileProblem?.options], [409, ["keepTimestamps"]]);
  }
  assertEquals(await fixture.read("t"), []);

  assertEquals((await fixture.import("t", file, "--discard-timestamps")).code, 0);
  assertEquals((await fixture.upload("t", file, "keepTimestamps=false")).status, 200);
  await fixture.output(
    "produce",
    "t",
    "--json",
    "-f",
    await fixture.save(file),
    "--discard-timestamps",
  );
  assertEquals((await fixture.read("t")).length, 36);
});

Deno.test("import: rejects a JSON timestamp in seconds, unless it was read from a topic", async () => {
  await using fixture = await RecordFilesFixture.start();
  const timestamp = 1_767_225_600;
  await fixture.createTopic("default");
  await fixture.createTopic("compacted", 1, { "cleanup.policy": "compact" });
  for (const topic of ["default", "compacted"]) {
    const { code, err } = await fixture.import(
      topic,
      JSON.stringify({ key: "k", value: "v", timestamp }),
    );
    assertEquals([code, await fixture.read(topic)], [1, []]);
    assertMatch(err, /line 1: .*seems to be in seconds\. Multiply it by 1000/);
  }
  await fixture.produce("default", [{ key: Uint8Array.of(1), value: null, timestamp }]);
  for (const command of ["export", "consume"]) {
    await fixture.import("compacted", await fixture.output(command, "default", "--json"));
  }
  assertEquals((await fixture.read("compacted")).map((each) => each.timestamp), [
    timestamp,
    timestamp,
  ]);
});

Deno.test("import: refuses a record only if the topic's configs make it expire soon", async () => {
  await using fixture = await RecordFilesFixture.start();
  const cases: [configs: Configs, ageMs: number, isAccepted: boolean][] = [
    [{}, 6 * DAY_MS, true],
    [{}, 7 * DAY_MS - 5 * MINUTE_MS, false],
    [{}, Date.now() + 1_000_000, true], // A negative timestamp.
    [{ "retention.ms": "600000" }, MINUTE_MS, true],
    [{ "retention.ms": "600000" }, 9 * MINUTE_MS, false],
    [{ "retention.ms": "-1" }, 30 * DAY_MS, true],
    [{ "cleanup.policy": "compact" }, 30 * DAY_MS, true],
    [{ "cleanup.policy": "compact,delete" }, 30 * DAY_MS, false],
    [{ "message.timestamp.type": "LogAppendTime" }, 30 * DAY_MS, true],
    [{ "local.retention.ms": "1000", "local.retention.bytes": "1" }, DAY_MS, true],
  ];
  for (const [i, [configs, ageMs, isAccepted]] of cases.entries()) {
    await fixture.createTopic(`t${i}`, 1, configs);
    const { code, err } = await fixture.import(`t${i}`, aged(0) + aged(ageMs));
    const { length } = await fixture.read(`t${i}`);
    assertEquals([code, length], isAccepted ? [0, 2] : [1, 0], `case ${i}: ${err}`);
  }
});

Deno.test("import: an old record late in a file writes nothing, but stops an upload resumably", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  const file = aged(0).repeat(10_000) + aged(30 * DAY_MS) + aged(0);
  assertMatch(
    (await fixture.import("t", file)).err,
    /^0 records written to t\.\ntakhin: line 10001/,
  );
  assertEquals(await fixture.read("t"), []);

  const { status, body } = await fixture.upload("t", file);
  assertEquals([status, (await fixture.read("t")).length], [409, body.written]);
  assertEquals((await fixture.import("t", file, "--resume", body.resume!)).code, 1);
  using client = fixture.api.client();
  await writeConfigs(client, topicResource("t"), [["retention.ms", "-1"]]);
  assertEquals((await fixture.import("t", file, "--resume", body.resume!)).code, 0);
  assertEquals((await fixture.read("t")).length, 10_002);
});

Deno.test("import: refuses a file whose stored size exceeds retention.bytes in a partition", async () => {
  await using fixture = await RecordFilesFixture.start();
  const limit = { "retention.bytes": "100000" };
  const rows = (count: number) =>
    `key,value\n${Array.from({ length: count }, (_, i) => `${i},${"x".repeat(1_000)}\n`).join("")}`;
  const cases: [Configs, partitions: number, rows: number, string[], isAccepted: boolean][] = [
    [limit, 1, 95, [], true],
    [limit, 1, 100, [], false],
    [limit, 4, 200, [], true],
    [limit, 1, 2_000, ["-z", "gzip"], true],
    [{ ...limit, "compression.type": "gzip" }, 1, 2_000, [], true],
    [{ ...limit, "compression.type": "uncompressed" }, 1, 200, ["-z", "gzip"], false],
    [{ ...limit, "cleanup.policy": "compact" }, 1, 200, [], true],
    [{ ...limit, "message.timestamp.type": "LogAppendTime" }, 1, 200, [], false],
  ];
  for (const [i, [configs, partitions, count, options, isAccepted]] of cases.entries()) {
    await fixture.createTopic(`t${i}`, partitions, configs);
    const { code, err } = await fixture.import(`t${i}`, rows(count), ...options);
    assertEquals(code, isAccepted ? 0 : 1, `case ${i}: ${err}`);
    if (!isAccepted) assertMatch(err, /^0 records written.*\n.*Increase retention\.bytes/);
  }

  // The records of an earlier attempt count too.
  await fixture.createTopic("resumed", 1, limit);
  const { body } = await fixture.upload("resumed", `${rows(60)}"`);
  const resumed = await fixture.upload("resumed", rows(120), `resume=${body.resume}`);
  assertEquals([body.written, resumed.status], [60, 409]);
  assert((await fixture.read("resumed")).length < 100);
  // A producer's stream is meant to outgrow the retention.
  await fixture.output("produce", "resumed", "-f", await fixture.save(rows(200)));
});
