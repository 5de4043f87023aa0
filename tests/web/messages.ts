import type { Records } from "../../services/console/api/records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import {
  api,
  button,
  choose,
  createTopic,
  inDialog,
  row,
  type Scenarios,
  sees,
  write,
  writeNumbered,
} from "./steps.ts";

/** A number that JavaScript's own would round. */
const LONG = '{"id":9007199254740993,"state":"paid"}';

const BURST = 1_000;
const MANY = 100_000;
/** How long a browser may take for all of them, beside others, in milliseconds. */
const LOADED_MS_MAX = 120_000;

export const MESSAGES: Scenarios = {
  "a tombstone is written, and found among others": async (stage) => {
    await createTopic(stage, "customers");
    await write(stage, "customers", [{ key: { data: "c-17" }, value: { data: "here" } }]);
    const page = await stage.page("topics/customers");
    await sees(page, "here");
    await button(page, "Produce").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByRole("textbox", { name: "Key" }).fill("c-17");
      await choose(page, "Value format", "Null (tombstone)");
      await button(dialog, "Produce tombstone").click();
    });
    await row(page, "tombstone").waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type("tombstones");
    await page.keyboard.press("Enter");
    await sees(page, /Searched all of .*, 1 found/);
    await sees(row(page, "c-17"), "tombstone");
  },

  "a 64-bit number is shown, written again and found unchanged": async (stage) => {
    await createTopic(stage, "numbers");
    await write(stage, "numbers", [
      { value: { data: LONG }, headers: [{ name: "a", value: { data: "1" } }] },
      { value: { data: LONG.replace("993", "992") } },
    ]);
    const page = await stage.page("topics/numbers");
    await row(page, "9007199254740993").click();
    await sees(page.getByRole("complementary"), "9007199254740993");
    await button(page, "Produce again…").click();
    await inDialog(page, (dialog) => button(dialog, "Produce").click());
    await sees(page, "3 messages loaded");
    const { answer } = await api<Records>(stage, "topics/numbers/records?from=oldest");
    assertEquals(answer.items.map(({ value }) => value?.data), [
      LONG,
      LONG.replace("993", "992"),
      LONG,
    ]);
    assertEquals(answer.items[2].headers.map(({ name, value }) => [name, value?.data]), [[
      "a",
      "1",
    ]]);

    await page.keyboard.press("Escape");
    await page.getByRole("searchbox").fill("$.id == 9007199254740993");
    await page.getByRole("searchbox").press("Enter");
    await sees(page, /, 2 found/);
  },

  "a live list shows a burst of 1,000 messages without a gap": async (stage) => {
    await createTopic(stage, "burst");
    await write(stage, "burst", [{ value: { data: "before" } }]);
    const page = await stage.page("topics/burst");
    await sees(page, "before");
    await button(page, "Live").click();
    await sees(page, "1 message loaded");
    await writeNumbered(stage, "burst", BURST);
    await sees(page, "1,001 messages loaded");
    // The newest is the first, so the place of each tells its number.
    const grid = page.getByRole("grid");
    await grid.focus();
    for (const key of ["Home", "PageDown", "PageDown", "PageDown", "End"]) {
      await page.keyboard.press(key);
      const rows = await grid.getByRole("row").filter({ hasText: "number" }).evaluateAll((rows) =>
        rows.map((row) => ({
          place: Number(row.getAttribute("aria-rowindex")) - 2,
          number: Number(/number (\d+)/.exec(row.textContent!)![1]),
        }))
      );
      for (const { place, number } of rows) assertEquals(number, BURST - 1 - place);
    }
    await sees(grid, "before");
  },

  "a list of 100,000 messages is read by keyboard alone": async (stage) => {
    await createTopic(stage, "long");
    await writeNumbered(stage, "long", MANY);
    const page = await stage.page("topics/long/messages?from=oldest");
    await sees(page, "number 0");
    const grid = page.getByRole("grid");
    await grid.focus();
    await page.keyboard.press("End");
    await page.getByText("100,000 messages loaded").waitFor({ timeout: LOADED_MS_MAX });
    await sees(grid, "number 99999");
    await page.keyboard.press("ArrowUp");
    await page.keyboard.press("Enter");
    await sees(page.getByRole("complementary"), "number 99998");
    await page.keyboard.press("Home");
    await sees(page.getByRole("complementary"), /^number 0$/);
    const rows = await page.getByRole("row").count();
    assertEquals(rows < 100, true, `${rows} rows exist at once`);
  },

  "a message is found by the time at which it was written, in the zone that is chosen": async (
    stage,
  ) => {
    await createTopic(stage, "times", 2);
    const at = (time: string) => Date.parse(time);
    await write(stage, "times", [
      { value: { data: "early" }, timestamp: at("2026-03-01T09:59:59Z"), partition: 0 },
      { value: { data: "sharp" }, timestamp: at("2026-03-01T10:00:00Z"), partition: 1 },
      { value: { data: "late" }, timestamp: at("2026-03-01T10:00:01Z"), partition: 0 },
    ]);
    // 18:00 in Shanghai is 10:00 UTC.
    const page = await stage.page("topics/times/messages?from=time&at=2026-03-01+18:00");
    await sees(row(page, "sharp"), "2026-03-01 18:00:00.000");
    await sees(page, "2 messages loaded");
    await sees(page, "late");
  },
};
