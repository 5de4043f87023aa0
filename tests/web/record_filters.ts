/** The filters, formats and selection of the record list, and the record pane. */
import type { Records } from "../../services/console/api/records.ts";
import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { transact } from "../support/wire_records.ts";
import { WireClient } from "../support/wire_client.ts";
import { accessibilityProblems, type Page } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  choose,
  createTopic,
  expectNoText,
  expectText,
  inDialog,
  produce,
  produceNumbered,
  row,
  type Scenarios,
} from "./steps.ts";

const START_MS = Date.parse("2026-03-01T10:00:00Z");
const TRACE = "java.lang.IllegalStateException\n\tat com.example.Billing.charge(Billing.java:17)";

async function enter(page: Page, label: string, text: string): Promise<void> {
  const field = page.getByLabel(label, { exact: true });
  await field.fill(text);
  await field.press("Enter");
}

/** Six dead letters in Spring's format, one per minute. The even ones are paid. */
async function createDeadLetters(fixture: ConsoleFixture, topic: string): Promise<void> {
  await createTopic(fixture, topic);
  await createTopic(fixture, `${topic}-origin`);
  const records = [0, 1, 2, 3, 4, 5].map((i) => ({
    key: { encoding: "int64", data: String(1_000 + i) },
    value: { data: JSON.stringify({ n: i, state: i % 2 ? "open" : "paid", items: ["pen"] }) },
    timestamp: START_MS + i * 60_000,
    headers: [
      { name: "kafka_dlt-original-topic", value: { data: `${topic}-origin` } },
      { name: "kafka_dlt-original-partition", value: { encoding: "int32", data: "0" } },
      { name: "kafka_dlt-original-offset", value: { encoding: "int64", data: String(100 + i) } },
      { name: "kafka_dlt-exception-stacktrace", value: { data: TRACE } },
    ],
  }));
  await produce(fixture, topic, records);
}

async function replay(page: Page, records: number): Promise<void> {
  await inDialog(page, async (dialog) => {
    await button(dialog, "Replay").click();
    await expectText(dialog, `${records} records replayed.`);
    await button(dialog, "Close").last().click();
  });
}

async function exported(page: Page, menu: string): Promise<string> {
  const saved = page.waitForEvent("download");
  await button(page, menu).click();
  await page.getByRole("menuitem", { name: "JSON Lines" }).click();
  const lines = (await Deno.readTextFile(await (await saved).path())).trim().split("\n");
  return lines.map((line) => JSON.parse(line).offset).join();
}

export const RECORD_FILTERS: Scenarios = {
  "records: filters and formats combine, and an empty list names its cause": async (fixture) => {
    await createDeadLetters(fixture, "filters");
    const page = await fixture.page("topics/filters/messages?from=offset&at=2&find=paid");
    await expectText(page, /, 2 found/);
    await enter(page, "End time", "2026-03-01 18:04");
    await expectText(page, /, 1 found/);
    assertStringIncludes(decodeURIComponent(page.url()), "until=2026-03-01T10:04:00Z");
    await choose(page, "Key format", "Long (int64)");
    await enter(page, "Search all records", "key:1003 state == paid");
    await expectText(page, "No matching records");
    await expectText(page, "$.state == paid");
    await enter(page, "Search all records", "key:1003");
    await expectText(row(page, "1003"), '"open"');
    await enter(page, "End time", "soon");
    await expectText(page, "Enter the end time like");
    await button(page, "Clear filters").click();
    await enter(page, "Header", "kafka_dlt-original-offset=102");
    await expectText(page, /, 1 found/);

    await row(page, "1002").click();
    const pane = page.getByRole("complementary");
    await expectText(pane, /^int64102$/);
    const origin = await pane.getByRole("link", { name: "Open original" }).getAttribute("href");
    assertStringIncludes(origin!, "filters-origin/messages?partition=0&from=offset&at=102");
    await button(pane, 'Contents of "items"').click();
    await expectNoText(pane, '"pen"');
    assertEquals(await accessibilityProblems(page), []);

    await createTopic(fixture, "scrolled");
    await produceNumbered(fixture, "scrolled", 700);
    await page.goto(`${fixture.url}/#/topics/scrolled/messages?find=number`);
    await expectText(page, "500 found. Result limit reached.");
    await page.getByRole("grid").press("End");
    await expectText(page, /, 700 found/);
    await expectText(page, /^number 0$/);
  },

  "records: export, copy and replay use the selection or the search, also on a phone": async (
    fixture,
  ) => {
    await createDeadLetters(fixture, "chosen");
    const size = { width: 390, height: 800 };
    const page = await fixture.page("topics/chosen/messages?from=oldest", { size });
    await expectText(row(page, "0 · 1"), "2026-03-01 18:01:00");
    await page.getByRole("checkbox", { name: "Select 0-3" }).click();
    await page.getByRole("grid").focus();
    for (const key of ["ArrowDown", "Space"]) await page.keyboard.press(key);
    await expectText(page, "2 selected");
    assertStringIncludes(page.url(), "selected=0-3_0-1");
    assertEquals(await exported(page, "Export"), "1,3");
    await button(page, "Copy").click();
    await expectText(page, "2 records copied as JSON Lines.");
    await button(page, "Dismiss").click();
    await button(page, "Replay…").click();
    // A link in the preview can change the URL, which must not widen the replay.
    await expectText(page, "Selected records (2)");
    await page.evaluate('location.hash = "#/topics/chosen/messages?from=oldest"');
    await replay(page, 2);

    await enter(page, "Search all records", "paid");
    await expectText(page, /, 3 found/);
    await button(page.getByRole("main"), "More").click();
    await page.getByRole("menuitem", { name: "Replay dead letters…" }).click();
    await replay(page, 3);
    const { result } = await api<Records>(fixture, "topics/chosen-origin/records?from=oldest");
    assertEquals(result.items.map(({ value }) => JSON.parse(value!.data).n), [1, 3, 0, 2, 4]);
  },

  "records: the isolation level applies to the list, live records, search and export": async (
    fixture,
  ) => {
    await createTopic(fixture, "isolated");
    using wire = await WireClient.connect(fixture.node.port);
    const write = (text: string, outcome: "commit" | "abort") =>
      fixture.node.withClient((client) => {
        const records = [{ timestamp: Date.now(), value: new TextEncoder().encode(text) }];
        return transact({ client, wire }, text, "isolated", records, outcome);
      });
    await write("order lost", "abort");
    await write("order kept", "commit");
    const page = await fixture.page("topics/isolated");
    await expectText(row(page, "order lost"), "aborted");
    await choose(page, "Isolation", "read_committed");
    await expectText(page, "1 record loaded");
    await enter(page, "Search all records", "order");
    await expectText(page, /, 1 found/);
    assertEquals(await exported(page, "Export matches"), "2");
    await button(page, "Live").click();
    await write("order dropped", "abort");
    await write("other", "commit");
    await write("order new", "commit");
    await expectText(page, "order new");
    assertEquals(await page.getByRole("row").count(), 3);
    await choose(page, "Isolation", "read_uncommitted");
    await expectText(page, /, 4 found/);
    assertEquals(await exported(page, "Export matches"), "0,2,4,8");
  },
};
