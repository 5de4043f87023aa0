import type { Records } from "../../services/console/api/records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import {
  api,
  button,
  choose,
  createTopic,
  expectText,
  inDialog,
  produce,
  produceNumbered,
  row,
  type Scenarios,
} from "./steps.ts";

/** Contains an integer that a JavaScript number would round. */
const LONG = '{"id":9007199254740993,"state":"paid"}';

const BURST = 1_000;
const MANY = 100_000;
/** The timeout for loading all of them on a busy machine. */
const LOAD_TIMEOUT_MS = 120_000;

export const RECORDS: Scenarios = {
  "records: a tombstone can be produced and searched for": async (fixture) => {
    await createTopic(fixture, "customers");
    await produce(fixture, "customers", [{ key: { data: "c-17" }, value: { data: "here" } }]);
    const page = await fixture.page("topics/customers");
    await expectText(page, "here");
    await button(page, "Produce").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByRole("textbox", { name: "Key", exact: true }).fill("c-17");
      await choose(page, "Value format", "Null (tombstone)");
      await button(dialog, "Produce tombstone").click();
    });
    await row(page, "tombstone").waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type("tombstones");
    await page.keyboard.press("Enter");
    await expectText(page, /Search complete: .* scanned, 1 found/);
    await expectText(row(page, "c-17"), "tombstone");
  },

  "records: the value of a dead letter is visible on a laptop screen": async (fixture) => {
    await createTopic(fixture, "failed");
    const headers = ["original-topic", "exception-message"].map((name) => ({
      name: `kafka_dlt-${name}`,
      value: { data: "Listener failed. ".repeat(30) },
    }));
    await produce(fixture, "failed", [{ key: { data: "k" }, value: { data: LONG }, headers }]);
    const size = { width: 1366, height: 768 };
    const page = await fixture.page("topics/failed", { size });
    await row(page, "paid").click();
    const { y, height } = (await page.locator('.pane [data-part="value"]').boundingBox())!;
    assertEquals(y + height <= size.height, true, `the value ends at ${y + height}`);
  },

  "records: a 64-bit integer stays exact when it is shown, produced again and searched for": async (
    fixture,
  ) => {
    await createTopic(fixture, "numbers");
    await produce(fixture, "numbers", [
      { value: { data: LONG }, headers: [{ name: "a", value: { data: "1" } }] },
      { value: { data: LONG.replace("993", "992") } },
    ]);
    const page = await fixture.page("topics/numbers");
    await row(page, "9007199254740993").click();
    await expectText(page.getByRole("complementary"), "9007199254740993");
    await button(page, "Produce again…").click();
    await inDialog(page, (dialog) => button(dialog, "Produce").click());
    await expectText(page, "3 records loaded");
    const { result } = await api<Records>(fixture, "topics/numbers/records?from=oldest");
    assertEquals(result.items.map(({ value }) => value?.data), [
      LONG,
      LONG.replace("993", "992"),
      LONG,
    ]);
    assertEquals(result.items[2].headers.map(({ name, value }) => [name, value?.data]), [[
      "a",
      "1",
    ]]);

    await page.keyboard.press("Escape");
    await page.getByRole("searchbox").fill("$.id == 9007199254740993");
    await page.getByRole("searchbox").press("Enter");
    await expectText(page, /, 2 found/);
  },

  "records: the live list shows a burst of 1,000 records without gaps": async (fixture) => {
    await createTopic(fixture, "burst");
    await produce(fixture, "burst", [{ value: { data: "before" } }]);
    const page = await fixture.page("topics/burst");
    await expectText(page, "before");
    await button(page, "Live").click();
    await expectText(page, "1 record loaded");
    await produceNumbered(fixture, "burst", BURST);
    await expectText(page, "1,001 records loaded");
    // The list is newest first, so a row's index determines its number.
    const grid = page.getByRole("grid");
    await grid.focus();
    for (const key of ["Home", "PageDown", "PageDown", "PageDown", "End"]) {
      await page.keyboard.press(key);
      const rows = await grid.getByRole("row").filter({ hasText: "number" }).evaluateAll((rows) =>
        rows.map((row) => ({
          index: Number(row.getAttribute("aria-rowindex")) - 2,
          number: Number(/number (\d+)/.exec(row.textContent!)![1]),
        }))
      );
      for (const { index, number } of rows) assertEquals(number, BURST - 1 - index);
    }
    await expectText(grid, "before");
  },

  "records: a list of 100,000 records can be navigated by keyboard": async (fixture) => {
    await createTopic(fixture, "long");
    await produceNumbered(fixture, "long", MANY);
    const page = await fixture.page("topics/long/messages?from=oldest");
    await expectText(page, "number 0");
    const grid = page.getByRole("grid");
    await grid.focus();
    await page.keyboard.press("End");
    await page.getByText("100,000 records loaded").first().waitFor({ timeout: LOAD_TIMEOUT_MS });
    await expectText(grid, "number 99999");
    await page.keyboard.press("ArrowUp");
    await page.keyboard.press("Enter");
    await expectText(page.getByRole("complementary"), "number 99998");
    await page.keyboard.press("Home");
    await expectText(page.getByRole("complementary"), /^number 0$/);
    const rows = await page.getByRole("row").count();
    assertEquals(rows < 100, true, `${rows} rows are in the DOM`);
  },

  "records: a start time is interpreted in the selected time zone": async (
    fixture,
  ) => {
    await createTopic(fixture, "times", 2);
    const at = (time: string) => Date.parse(time);
    await produce(fixture, "times", [
      { value: { data: "early" }, timestamp: at("2026-03-01T09:59:59Z"), partition: 0 },
      { value: { data: "sharp" }, timestamp: at("2026-03-01T10:00:00Z"), partition: 1 },
      { value: { data: "late" }, timestamp: at("2026-03-01T10:00:01Z"), partition: 0 },
    ]);
    // 18:00 in Shanghai is 10:00 UTC.
    const page = await fixture.page("topics/times/messages?from=time&at=2026-03-01+18:00");
    await expectText(row(page, "sharp"), "2026-03-01 18:00:00.000");
    await expectText(page, "2 records loaded");
    await expectText(page, "late");
    const shared = await fixture.page(page.url().split("#/")[1], { zone: "Europe/Berlin" });
    await expectText(row(shared, "sharp"), "2026-03-01 11:00:00.000");
    await expectText(shared, "2 records loaded");
  },
};
