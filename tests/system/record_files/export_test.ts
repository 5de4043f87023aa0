/** What the export API, `takhin export` and `consume` include, and how they report it. */
import { InputError } from "../../../cli/command.ts";
import { waitForCommittedRecords } from "../../../cli/records/open_transactions.ts";
import { lines, runWith } from "../../../cli/testing/run.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { type Clock, systemClock } from "../../../lib/async/clock.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { openTransaction, startProducer } from "../../support/open_transactions.ts";
import type { Record } from "../../../services/console/api/records.ts";
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { encode, EVENTS, PAYMENT, withPrefix } from "./samples.ts";
import { Records } from "../../../services/console/api/records.ts";
import { RecordFilesFixture } from "./fixture.ts";

const values = (...texts: string[]) => texts.map((text) => ({ value: encode(text), timestamp: 1 }));
const parsed = (text: string): Record[] => lines(text).map((line) => JSON.parse(line));
const states = (text: string) =>
  parsed(text).map((each) => `${each.value?.data} ${each.transaction}`);

Deno.test("exports and consume read committed records by default, and report an open transaction", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  await fixture.transact("t", values("a"), "commit");
  await fixture.transact("t", values("b"), "abort");
  await fixture.produce("t", values("c"));
  await fixture.transact("t", values("d"), "open");
  await fixture.produce("t", values("e"));

  const committed = await fixture.api.request("POST", "/topics/t/export", {});
  assertEquals(states(committed.body), ["a committed", "c null"]);
  assertEquals(committed.headers.get("takhin-blocked-partitions"), "1");
  const all = await fixture.api.request("POST", "/topics/t/export", { isolation: "uncommitted" });
  assertEquals(states(all.body), ["a committed", "b aborted", "c null", "d pending", "e null"]);
  assertEquals(all.headers.get("takhin-blocked-partitions"), null);

  // A page also stops at the open transaction, so that its cursor does not skip those records.
  const page = async (query: string) =>
    Records.parse(
      (await fixture.api.request("GET", `/topics/t/records?isolation=committed&${query}`)).body,
    );
  const oldest = await page("from=oldest");
  const newest = await page("");
  const later = await page("offset=6");
  assertEquals(oldest.items.map(({ value }) => value?.data), ["a", "c"]);
  assertEquals(newest.items.map(({ value }) => value?.data), ["c", "a"]);
  assertEquals([oldest.next, later.next, later.items], ["oldest~0.5", "oldest~0.6", []]);

  const { id } =
    (await fixture.api.request("POST", "/topics/t/searches", { order: "newest" })).body;
  const found = async (query: string) =>
    (await fixture.api.request("GET", `/searches/${id}/export?${query}`)).body;
  assertEquals(await found("order=oldest"), committed.body);
  assertEquals(await found("order=oldest&isolation=uncommitted"), all.body);

  const consumed = await fixture.cli("consume", "t");
  assertEquals(consumed.out, "a\nc\n");
  assertMatch(consumed.err, /open transaction in partition 0/);
  assertEquals((await fixture.cli("consume", "t", "--follow", "-n", "2")).out, "a\nc\n");
  assertEquals(await fixture.cli("export", "t", "--isolation", "uncommitted"), {
    code: 0,
    out: all.body,
    err: "",
  });
  const marked = await fixture.cli("consume", "t", "--json", "--isolation", "uncommitted");
  assertEquals(lines(marked.out).map((line) => JSON.parse(line).transaction), [
    undefined,
    "aborted",
    undefined,
    "pending",
    undefined,
  ]);
  const properties = `${fixture.directory}/client.properties`;
  await Deno.writeTextFile(properties, "isolation.level=read_uncommitted");
  assertEquals(
    (await fixture.cli("consume", "t", "--command-config", properties)).out,
    "a\nb\nc\nd\ne\n",
  );
});

Deno.test("export: waits for an open transaction that precedes acknowledged records", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  await fixture.produce("t", values("a"));
  using client = fixture.api.client();
  await openTransaction(client, "live", await startProducer(client, "pay"), "t");
  await fixture.produce("t", values("b"));
  const waiting = Promise.withResolvers<void>();
  const server = `127.0.0.1:${fixture.api.node.port}`;
  const exported = runWith({ onErrorOutput: () => waiting.resolve() }, "export", "t", "-b", server);
  await waiting.promise;
  // A transaction that starts after the export does not hold it up.
  await fixture.transact("t", values("later"), "open");
  // The producer's next instance aborts its transaction.
  await startProducer(client, "pay");
  const { code, out, err } = await exported;
  assertEquals([code, states(out)], [0, ["a null", "b null"]]);
  assertMatch(err, /^takhin: waiting .* open transaction in partition 0.*\n$/);
});

Deno.test("export: an open transaction is an error only if it hides committed records of the export", async () => {
  await using fixture = await RecordFilesFixture.start();
  using client = fixture.api.client();
  const endTransaction = async (topic: string, isCommit: boolean) => {
    const producer = await startProducer(client, `end-${topic}`);
    await openTransaction(client, "live", producer, topic);
    await fixture.wire.request(EndTxn, 5, { ...producer, committed: isCommit });
    await waitUntil(
      async () => (await listOffsets(client, topic, [0], LATEST)).get(0) === 4,
      "the marker",
    );
  };
  for (const topic of ["plain", "committed", "aborted"]) {
    await fixture.createTopic(topic);
    await fixture.produce(topic, values("a"));
    await fixture.transact(topic, values("open"), "open");
    if (topic === "plain") await fixture.produce(topic, values("b"));
    else await endTransaction(topic, topic === "committed");
  }
  const fastClock: Clock = {
    now: systemClock.now,
    monotonic: () => 1_000 * systemClock.monotonic(),
    schedule: (delayMs, run) => systemClock.schedule(delayMs / 1_000, run),
  };
  const wait = (topic: string, times: { from?: number; to?: number } = {}) =>
    waitForCommittedRecords(client, topic, { partitions: [0], ...times }, {
      clock: fastClock,
      onWait() {},
    });
  for (const topic of ["plain", "committed"]) {
    await assertRejects(() => wait(topic), InputError, "takhin transaction abort");
  }
  for (const times of [{ from: 2 }, { to: 1 }]) assertEquals(await wait("plain", times), [0]);
  const { code, out, err } = await fixture.cli("export", "aborted");
  assertEquals([code, states(out)], [0, ["a null"]]);
  assertMatch(err, /^takhin: stopped at an open transaction in partition 0/);
});

Deno.test("a CSV export keeps the old columns, and adds the time, tombstones and a byte-order mark", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  await fixture.produce("t", [
    { key: encode(" 张"), value: null, timestamp: 1_700_000_000_123 },
    { value: encode(""), timestamp: -1 },
  ]);
  const bytes = await (await fixture.post("/topics/t/export?format=csv&bom=true")).bytes();
  assertEquals(new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes).split("\r\n"), [
    "\ufefftopic,partition,offset,timestamp,key_encoding,key,value_encoding,value,headers," +
    "time,timestamp_type,tombstone,transaction,key_message,value_message,key_original,value_original," +
    "key_fingerprint,value_fingerprint,partition_count",
    't,0,0,1700000000123,text," 张",,,,2023-11-14T22:13:20.123Z,create,true,,,,,,,,1',
    "t,0,1,,,,text,,,,none,,,,,,,,,1",
    "",
  ]);
  const file = `${fixture.directory}/t.CSV`;
  assertEquals(
    (await fixture.cli("export", "t", "--bom", "-o", file)).err,
    "2 records exported.\n",
  );
  assertEquals(await Deno.readFile(file), bytes);
});

Deno.test("Avro logical types are readable in records, search conditions, exports and consume", async () => {
  await using fixture = await RecordFilesFixture.start({ "takhin.mask.fields": "masked:amount" });
  const value = withPrefix((await fixture.register(PAYMENT)).id, PAYMENT.payloads[0]);
  for (const topic of ["t", "masked"]) {
    await fixture.createTopic(topic);
    await fixture.produce(topic, [{ value, timestamp: 1 }]);
  }
  const matching = async (topic: string, ...fields: string[]) =>
    parsed((await fixture.api.request("POST", `/topics/${topic}/export`, { fields })).body).map((
      { value },
    ) => value!.data);
  const json = '{"amount":30.99,"day":"2026-12-26"}';
  assertEquals((await fixture.api.request("GET", "/topics/t/records/0/0")).body.value.data, json);
  assertEquals((await fixture.cli("consume", "t", "--schema")).out, `${json}\n`);
  assertEquals(await matching("t", "$.amount > 30.9", "$.day >= 2026-12-01"), [json]);
  assertEquals(await matching("t", "$.amount > 31"), []);
  assertEquals(await matching("masked", "$.day == 2026-12-26"), [
    '{"amount":"***","day":"2026-12-26"}',
  ]);
  assertEquals(await matching("masked", "$.amount > 30.9"), []);
});

Deno.test("a topic with masks exports no original bytes, even if no visible field is masked", async () => {
  await using fixture = await RecordFilesFixture.start({ "takhin.mask.fields": "email" });
  await fixture.createTopic("t");
  const value = withPrefix((await fixture.register(EVENTS)).id, EVENTS.payloads.at(-1)!);
  const headers = [[encode("\ufeffemail"), encode("a@b.c")] as const];
  await fixture.produce("t", [{ key: Uint8Array.of(0xff), value, headers, timestamp: 1 }]);
  for (const encoding of [undefined, "text", "json", "base64"]) {
    const { body } = await fixture.api.request("POST", "/topics/t/export", {
      keyAs: encoding,
      valueAs: encoding,
    });
    assert(!/original|a@b/i.test(body), body);
    assertEquals(parsed(body)[0].value!.schema!.message, "shop.Created");
  }
});

Deno.test("the record view flags text and header names that were decoded lossily", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  const headers = [Uint8Array.of(0xff), encode("\ufeffa")].map((name) => [name, null] as const);
  await fixture.produce("t", [{
    key: encode("\ufffd"),
    value: Uint8Array.of(0x61, 0xff),
    headers,
    timestamp: 1,
  }]);
  const record: Record =
    (await fixture.api.request("GET", "/topics/t/records/0/0?keyAs=text&valueAs=text")).body;
  assertEquals([record.key!.lossy, record.value!.lossy, record.value!.original], [
    undefined,
    true,
    undefined,
  ]);
  assertEquals(record.headers.map(({ name, nameLossy }) => [name, nameLossy]), [["\ufffd", true], [
    "\ufeffa",
    undefined,
  ]]);
});

Deno.test("a corrupt batch fails exports and consume, and leaves an existing file unchanged", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  for (const text of ["first", "second", "third"]) await fixture.produce("t", values(text));
  const segment = `${fixture.api.node.directory}/t-0/${"0".repeat(20)}.log`;
  const at = new TextDecoder("latin1").decode(await Deno.readFile(segment)).indexOf("second");
  using log = await Deno.open(segment, { write: true });
  await log.seek(at, Deno.SeekMode.Start);
  await log.write(encode("S"));
  await fixture.api.node.restart();

  const cause = /cannot read offset 1 of t-0: it is corrupt/;
  // The first record has already been sent, so the response is aborted.
  await assertRejects(() => fixture.api.request("POST", "/topics/t/export", {}), TypeError);
  const file = `${fixture.directory}/t.jsonl`;
  await Deno.writeTextFile(file, "earlier export");
  for (
    const args of [["export", "t", "-o", file], ["consume", "t"], ["consume", "t", "--follow"]]
  ) {
    const { code, err } = await fixture.cli(...args);
    assertMatch(err, cause);
    assertEquals(code, 1);
  }
  assertEquals(await Deno.readTextFile(file), "earlier export");
  assertEquals([...Deno.readDirSync(fixture.directory)].length, 1);
});

Deno.test("an export is aborted and logged if its records are deleted meanwhile, but not logged if the client cancels", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fixture.createTopic("t");
  // As hex, this is more than the socket buffers hold.
  const large = [{ value: new Uint8Array(500_000).fill(0xff), timestamp: 1 }];
  for (let i = 0; i < 60; i++) await fixture.produce("t", large);
  await (await fixture.post("/topics/t/export")).body!.cancel();
  const response = await fixture.post("/topics/t/export");
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 60 }] }];
  await fixture.wire.request(DeleteRecords, 2, { topics, timeoutMs: 10_000 });
  await assertRejects(() => response.bytes());
  const logged = fixture.api.node.logger.of("export aborted");
  assertEquals(logged.length, 1);
  assertStringIncludes(String(logged[0].fields?.error), "deleted it before it was read");
});
