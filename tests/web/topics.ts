import { assertEquals } from "../../lib/testing/assert.ts";
import {
  api,
  button,
  createTopic,
  expectNoText,
  expectText,
  inDialog,
  produce,
  row,
  type Scenarios,
} from "./steps.ts";

export const TOPICS: Scenarios = {
  "overview: on an empty cluster, one click produces the first record": async (fixture) => {
    const page = await fixture.page();
    await button(page, /Produce “hello”/).click();
    await expectText(row(page, "hello"), "hello");
    assertEquals(new URL(page.url()).hash, "#/topics/greetings/messages");
  },

  "topics: creating, configuring and deleting a topic each show a preview first": async (
    fixture,
  ) => {
    const page = await fixture.page("topics");
    await button(page, "Create topic").first().click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Name", { exact: true }).fill("orders");
      await dialog.getByLabel("Partitions", { exact: true }).fill("3");
      await expectText(dialog, "Creates orders with 3 partitions and replication factor 1.");
      await button(dialog, "Create").click();
    });
    await expectText(page, "3 partitions");

    await page.getByRole("link", { name: "Configuration", exact: true }).last().click();
    await button(page, "Edit retention.ms").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Value", { exact: true }).fill("3600000");
      await expectText(dialog.getByRole("cell", { name: "1 h 3600000" }), "3600000");
      await button(dialog, "Save").click();
    });
    await expectText(page, /^override$/);
    const { result } = await api<{ configs: { name: string; value: string }[] }>(
      fixture,
      "topics/orders",
    );
    assertEquals(result.configs.find(({ name }) => name === "retention.ms")?.value, "3600000");

    await button(page, "More").click();
    await page.getByRole("menuitem", { name: "Delete" }).click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "No consumer groups or recent producers.");
      await button(dialog, "Delete").click();
    });
    await expectText(page, "Topic orders deleted.");
    assertEquals((await api(fixture, "topics/orders")).status, 404);
  },

  "topics: the list can be filtered by keyboard, and selected topics can be purged": async (
    fixture,
  ) => {
    for (const name of ["first.logs", "second.logs", "other"]) {
      await createTopic(fixture, name);
      await produce(fixture, name, [{ value: { data: "a" } }, { value: { data: "b" } }]);
    }
    const page = await fixture.page("topics");
    await expectText(page, "other");
    await page.keyboard.press("/");
    await page.keyboard.type(".logs");
    await expectNoText(page, "other");
    await page.getByRole("checkbox", { name: "Select all loaded rows", exact: true }).check();
    await expectText(page, "2 selected");
    await button(page, "Purge").click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "To be deleted: 4 records");
      await button(dialog, "Purge").click();
    });
    await expectText(page, "2 topics purged.");
    const { result } = await api<{ items: { name: string; records: number }[] }>(
      fixture,
      "topics?sort=name",
    );
    const records = result.items.filter(({ name }) => /logs|other/.test(name))
      .map(({ name, records }) => [name, records]);
    assertEquals(records, [["first.logs", 0], ["other", 2], ["second.logs", 0]]);
  },

  "palette: Ctrl-K opens a topic by a partial name": async (fixture) => {
    await createTopic(fixture, "payments.invoices");
    const page = await fixture.page();
    await expectText(page, "Busiest topics");
    await page.keyboard.press("Control+K");
    await page.keyboard.type("invoi");
    await expectText(page.getByRole("option", { selected: true }), "payments.invoices");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "payments.invoices", exact: true }).waitFor();
  },
};
