import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { ErrorCode, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import type { Decoded } from "../../../protocol/schema/schema.ts";
import { deleteTopics } from "../../../client/admin/topics.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { TopicRecreatedError } from "../../../client/producer/send_ticket.ts";
import { fetchRecords } from "../../support/fetch_records.ts";
import { type ImportOptions, RecordImport } from "../../../client/record_files/import/import.ts";
import { MISSING_RANGES_MAX } from "../../../client/record_files/import/ledger.ts";
import { findTarget } from "../../../client/record_files/import/target.ts";
import { ResumeError } from "../../../client/record_files/import/resume_token.ts";
import { RecordsExpiredError } from "../../../client/record_files/import/types.ts";
import { readRecordFile } from "../../../client/record_files/read/read.ts";

const encoder = new TextEncoder();
const DAY_MS = 24 * 60 * 60 * 1000;
const BAD = '{"vlaue":1}';
const line = (i: number, length = 0) =>
  JSON.stringify({ key: i % 3 === 0 ? null : `k${i}`, value: `${i}`.padEnd(length) });
const linesOf = (count: number) => Array.from({ length: count }, (_, i) => line(i));
const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

async function* inputOf(lines: readonly string[]): AsyncGenerator<Uint8Array> {
  yield encoder.encode(`${lines.join("\n")}\n`);
}

class Fixture implements AsyncDisposable {
  private topics = 0;
  topic = "";

  private constructor(readonly node: TestBroker) {}

  static async open(configs: Record<string, string> = {}): Promise<Fixture> {
    return new Fixture(await TestBroker.start(configs));
  }

  client(): ClusterClient {
    return this.node.broker.serviceHost.internalClient("test");
  }

  async newTopic(partitions: number, configs: Record<string, string> = {}): Promise<void> {
    this.topic = `t${this.topics++}`;
    await createTopic(await this.node.connect(), this.topic, { partitions, configs });
  }

  async job(cluster: ClusterClient, options: Partial<ImportOptions> = {}): Promise<RecordImport> {
    return new RecordImport({
      cluster,
      topic: this.topic,
      target: await findTarget(cluster, this.topic),
      read: (chunks) => readRecordFile(chunks, { format: "json" }),
      openSchemas: null,
      optionNames: { discardTimestamps: "", discardPartitions: "", keepPartitions: "" },
      clock: systemClock,
      scheduler: { yieldIfDue: () => undefined },
      ...options,
    });
  }

  async run(lines: readonly string[], options: Partial<ImportOptions> = {}) {
    using cluster = options.cluster ?? this.client();
    const job = await this.job(cluster, options);
    const error = await job.run(inputOf(lines)).then(() => null, (error: Error) => error);
    return { report: job.report, error, resumeToken: job.report.resumeToken ?? undefined };
  }

  /** Imports a record, re-creates the topic, and imports the remaining lines. */
  async runAcrossRecreation(rest: readonly string[], options: Partial<ImportOptions> = {}) {
    await this.newTopic(1);
    using cluster = this.client();
    const job = await this.job(cluster, options);
    const { node, topic } = this;
    async function* input(): AsyncGenerator<Uint8Array> {
      yield* inputOf([line(0)]);
      await waitFor(() => job.report.written === 1 || null, "the first record");
      await deleteTopics(cluster, [topic]);
      await createTopic(await node.connect(), topic, { partitions: 1 });
      yield* inputOf(rest);
    }
    const error = await job.run(input()).then(() => null, (error: Error) => error);
    return { report: job.report, error };
  }

  /** The values in the topic, as sorted numbers. */
  async values(): Promise<number[]> {
    using cluster = this.client();
    const values: number[] = [];
    const partitions = numbers((await findTarget(cluster, this.topic)).partitionCount);
    for (const [partition, end] of await listOffsets(cluster, this.topic, partitions, LATEST)) {
      for (let offset = 0; offset < end;) {
        const { records } = await fetchRecords(cluster, this.topic, partition, offset);
        for (const { value } of records) values.push(parseInt(new TextDecoder().decode(value!)));
        offset = records.at(-1)!.offset + 1;
      }
    }
    return values.sort((a, b) => a - b);
  }

  /** A client whose produce request number `failAt` fails, before or after the broker has handled it. */
  failing(failAt: number, error: ErrorName, isAppended: boolean): ClusterClient {
    const cluster = this.client();
    const sendToLeader = cluster.sendToLeader.bind(cluster);
    let requests = 0;
    cluster.sendToLeader = async (...args) => {
      if (args[2] as unknown !== Produce || requests++ !== failAt) {
        return await sendToLeader(...args);
      }
      if (isAppended) await sendToLeader(...args);
      throw new KafkaError(error);
    };
    return cluster;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.node[Symbol.asyncDispose]();
  }
}

Deno.test("import: resuming after failed writes and fixes writes every record exactly once", async () => {
  await using fixture = await Fixture.open();
  const count = 700;
  const index = fc.nat(count - 1);
  const scenario = fc.record({
    partitions: fc.constantFrom(1, 3, 20),
    broken: fc.array(fc.tuple(index, fc.constantFrom(1, 2, 400)), { maxLength: 4 }),
    tooLarge: fc.array(index, { maxLength: 3 }),
    failures: fc.array(fc.nat(25), { minLength: 2, maxLength: 5 }),
  });
  const property = fc.asyncProperty(
    scenario,
    async ({ partitions, broken, tooLarge, failures }) => {
      await fixture.newTopic(partitions, { "max.message.bytes": "1500" });
      const linesWithErrors = linesOf(count);
      for (const i of tooLarge) linesWithErrors[i] = line(i, 2_000);
      for (const [first, length] of broken) linesWithErrors.fill(BAD, first, first + length);
      let written = 0;
      let resumeToken = undefined as string | undefined;
      for (const [attempt, failAt] of [...failures, -1].entries()) {
        const cluster = fixture.failing(failAt, "TOPIC_AUTHORIZATION_FAILED", false);
        const outcome = await fixture.run(attempt < 2 ? linesWithErrors : linesOf(count), {
          cluster,
          resumeToken,
        });
        assert(outcome.error === null || outcome.error instanceof KafkaError, outcome.error?.stack);
        assertEquals(outcome.report.unconfirmed, []);
        written += outcome.report.written;
        assertEquals((await fixture.values()).length, written);
        resumeToken = outcome.resumeToken;
        if (resumeToken === undefined) break;
      }
      assertEquals(await fixture.values(), numbers(count));
    },
  );
  await fc.assert(property, { numRuns: scaled(12), seed: 28 });
});

Deno.test("import: a batch without a response is unconfirmed, and only it is written twice", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(3);
  const cluster = fixture.failing(1, "UNKNOWN_SERVER_ERROR", true);
  const { report, resumeToken } = await fixture.run(linesOf(100), { cluster });
  assertEquals(report.unconfirmed.map(({ partition }) => partition), [1]);
  assertEquals(report.written + report.unconfirmedCount, 100);
  await fixture.run(linesOf(100), { resumeToken });
  const values = await fixture.values();
  assertEquals([values.length, new Set(values).size], [100 + report.unconfirmedCount, 100]);
  await assertRejectsResume(() =>
    fixture.run(linesOf(100), { resumeToken, keepPartitions: false })
  );
});

Deno.test("import: an error that is not about the record does not reject a batch of one", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(1);
  const cluster = fixture.client();
  const sendToLeader = cluster.sendToLeader.bind(cluster);
  cluster.sendToLeader = async (...args) => {
    const response = await sendToLeader(...args);
    const { responses: [{ partitionResponses: [result] }] } = response as Decoded<
      typeof Produce.response
    >;
    Object.assign(result, { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR });
    return response;
  };
  const { report, error } = await fixture.run(linesOf(1), { cluster });
  assert(error instanceof KafkaError);
  assertEquals([report.rejected, report.unconfirmedCount, await fixture.values()], [0, 1, [0]]);
});

Deno.test("import: a record that exceeds socket.request.max.bytes is rejected, not sent", async () => {
  await using fixture = await Fixture.open({ "socket.request.max.bytes": "1000000" });
  await fixture.newTopic(1);
  const cluster = new ClusterClient({ bootstrapServers: `127.0.0.1:${fixture.node.port}` });
  const { report, error } = await fixture.run([line(0), line(1, 17e6), line(2)], { cluster });
  assertEquals([error, report.rejected, await fixture.values()], [null, 1, [0, 2]]);
});

async function assertRejectsResume(run: () => Promise<{ error: Error | null }>): Promise<void> {
  const error = await run().then(({ error }) => error, (error) => error);
  assert(error instanceof ResumeError, String(error));
}

Deno.test("import: a resume token is rejected for a shifted file or another topic", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(2);
  const lines = linesOf(20);
  const { resumeToken } = await fixture.run(lines.with(5, BAD));
  const shifted = [
    lines.toSpliced(5, 1),
    lines.toSpliced(2, 0, line(99)),
    lines.toSpliced(10, 1),
    lines.slice(0, 19),
    lines.toReversed(),
    lines.with(8, BAD),
  ];
  for (const file of shifted) await assertRejectsResume(() => fixture.run(file, { resumeToken }));
  assertEquals(await fixture.values(), numbers(20).toSpliced(5, 1));
  for (const token of [resumeToken!.slice(0, -2), `${resumeToken}AAAA`, "?", ""]) {
    await assertRejectsResume(() => fixture.run(lines, { resumeToken: token }));
  }
  await fixture.newTopic(2);
  await assertRejectsResume(() => fixture.run(lines, { resumeToken }));
});

Deno.test("import: resuming fails if an edit moves an unwritten record to a written partition", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(2);
  const file = (...partitions: number[]) =>
    partitions.map((partition, i) => JSON.stringify({ partition, value: `${i}` }));
  const cluster = fixture.failing(0, "TOPIC_AUTHORIZATION_FAILED", false);
  const { resumeToken } = await fixture.run(file(1, 0, 1), { cluster, keepPartitions: true });
  await assertRejectsResume(() =>
    fixture.run(file(1, 1, 1), { resumeToken, keepPartitions: true })
  );
});

Deno.test("import: too many scattered rejections give a short token and a warning", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(1);
  const lines = linesOf(2 * MISSING_RANGES_MAX + 21);
  const first = await fixture.run(lines.map((line, i) => i % 2 === 1 ? BAD : line));
  assert(first.resumeToken!.length < 10_000, `${first.resumeToken!.length}`);
  const { report } = await fixture.run(lines, { resumeToken: first.resumeToken });
  assertEquals(report.written, MISSING_RANGES_MAX);
  for (const { warnings } of [first.report, report]) {
    assertEquals(warnings.map(({ code }) => code), ["untrackedRejections"]);
  }
});

Deno.test("import: a slow input is written as it arrives, and stopping does not wait for more", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(1);
  using cluster = fixture.client();
  const clock = new ManualClock();
  const job: RecordImport = await fixture.job(cluster, {
    clock,
    onProgress: () => job.report.written === 2 && job.stop(new Error("interrupted")),
  });
  async function* typed(): AsyncGenerator<Uint8Array> {
    yield* inputOf(linesOf(2));
    clock.advance(1_000);
    await new Promise(() => {});
  }
  await assertRejects(() => job.run(typed()), Error, "interrupted");
  await fixture.run(linesOf(4), { resumeToken: job.report.resumeToken! });
  assertEquals(await fixture.values(), numbers(4));
});

Deno.test("import: fails without a resume token if the topic is re-created, unless it may follow", async () => {
  await using fixture = await Fixture.open();
  // Without a second record, no Produce response reveals it, as on a broker that lacks Produce v13.
  for (const rest of [[line(1)], []]) {
    const { error, report } = await fixture.runAcrossRecreation(rest);
    assert(error instanceof TopicRecreatedError, String(error));
    assertEquals([report.resumeToken, report.unconfirmed], [null, []]);
    assertEquals(await fixture.values(), []);
  }

  const followed = await fixture.runAcrossRecreation([line(1)], { isProducer: true });
  assertEquals(followed.error, null);
  assertEquals(await fixture.values(), [1]);
});

Deno.test("import: a dry run rejects the same records as the broker", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(1, { "cleanup.policy": "compact", "max.message.bytes": "1000" });
  const lines = [
    { value: "no key" },
    { key: "k", value: "future", timestamp: Date.now() + 1e10 },
    { key: "k", value: "elsewhere", partition: 1 },
    { key: "k", value: null },
    ...numbers(20).map((i) => ({ key: "k", value: "1".padEnd(920 + i) })),
  ].map((record) => JSON.stringify(record));
  const { report: plan } = await fixture.run(lines, { dryRun: true, keepPartitions: true });
  assertEquals([plan.written, plan.tombstones, await fixture.values()], [0, 1, []]);
  const { report } = await fixture.run(lines, { keepPartitions: true });
  assertEquals(plan.problems.map(({ line }) => line), report.problems.map(({ line }) => line));
  assertEquals([plan.records, plan.rejected], [report.written, report.rejected]);
  assert(report.written > 1 && report.rejected > 3);
});

Deno.test("import: fails without a resume token if its records expire before it ends", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(1);
  using cluster = fixture.client();
  let elapsedMs = 0;
  const job = await fixture.job(cluster, {
    clock: { ...systemClock, now: () => Date.now() + elapsedMs },
  });
  async function* slow(): AsyncGenerator<Uint8Array> {
    yield* inputOf([JSON.stringify({ value: "0", timestamp: Date.now() - 6 * DAY_MS })]);
    await waitFor(() => job.report.written === 1 || null, "the first record");
    elapsedMs = DAY_MS;
    yield* inputOf([line(1)]);
  }
  await assertRejects(() => job.run(slow()), RecordsExpiredError, "during the import");
  assertEquals(job.report.resumeToken, null);
});

Deno.test("import: resuming keeps the partitioning of the earlier attempt", async () => {
  await using fixture = await Fixture.open();
  await fixture.newTopic(3);
  const lines = [0, 1, 2].map((partition) =>
    JSON.stringify({ key: "k", value: `${partition}`, partition })
  );
  // Version 0.4.0 issued the same token by default.
  const { resumeToken } = await fixture.run([lines[0], BAD, BAD], { keepPartitions: false });
  await assertRejectsResume(() => fixture.run(lines, { resumeToken, keepPartitions: true }));
  assertEquals((await fixture.run(lines, { resumeToken })).error, null);
  using cluster = fixture.client();
  const ends = await listOffsets(cluster, fixture.topic, numbers(3), LATEST);
  assertEquals([...ends.values()].sort(), [0, 0, 3]);
});
