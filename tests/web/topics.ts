import { assertEquals } from "../../lib/testing/assert.ts";
import {
  api,
  button,
  createTopic,
  inDialog,
  row,
  type Scenarios,
  sees,
  seesNoMore,
  write,
} from "./steps.ts";

export const TOPICS: Scenarios = {
  "a new node shows how to write the first message, and one button does it": async (stage) => {
    const page = await stage.page();
    await button(page, /Write “hello”/).click();
    await sees(row(page, "hello"), "hello");
    assertEquals(new URL(page.url()).hash, "#/topics/greetings/messages");
  },

  "a topic is created, changed and deleted, and each time it is shown first what happens": async (
    stage,
  ) => {
    const page = await stage.page("topics");
    await button(page, "New topic").first().click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Name").fill("orders");
      await dialog.getByLabel("Partitions").fill("3");
      await sees(dialog, "Creates orders with 3 partitions, 1 copy of each.");
      await button(dialog, "Create").click();
    });
    await sees(page, "3 partitions");

    await page.getByRole("link", { name: "Settings" }).click();
    await button(page, "Change retention.ms").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Value").fill("3600000");
      await sees(dialog.getByRole("cell", { name: "3600000" }), "3600000");
      await button(dialog, "Change").click();
    });
    await sees(page, "set here");
    const { answer } = await api<{ configs: { name: string; value: string }[] }>(
      stage,
      "topics/orders",
    );
    assertEquals(answer.configs.find(({ name }) => name === "retention.ms")?.value, "3600000");

    await button(page, "More").click();
    await page.getByRole("menuitem", { name: "Delete" }).click();
    await inDialog(page, async (dialog) => {
      await sees(dialog, "Nobody reads it, and no producer was seen lately.");
      await button(dialog, "Delete").click();
    });
    await sees(page, "orders is deleted.");
    assertEquals((await api(stage, "topics/orders")).status, 404);
  },

  "several topics are emptied at once, and the list is filtered by keyboard": async (stage) => {
    for (const name of ["first.logs", "second.logs", "other"]) {
      await createTopic(stage, name);
      await write(stage, name, [{ value: { data: "a" } }, { value: { data: "b" } }]);
    }
    const page = await stage.page("topics");
    await sees(page, "other");
    await page.keyboard.press("/");
    await page.keyboard.type(".logs");
    await seesNoMore(page, "other");
    await page.getByRole("checkbox", { name: "Choose all that are loaded" }).check();
    await sees(page, "2 chosen");
    await button(page, "Empty").click();
    await inDialog(page, async (dialog) => {
      await sees(dialog, "2 records go");
      await button(dialog, "Empty").click();
    });
    await sees(page, "2 topics are empty.");
    const { answer } = await api<{ items: { name: string; records: number }[] }>(
      stage,
      "topics?sort=name",
    );
    const records = answer.items.filter(({ name }) => /logs|other/.test(name))
      .map(({ name, records }) => [name, records]);
    assertEquals(records, [["first.logs", 0], ["other", 2], ["second.logs", 0]]);
  },

  "Ctrl-K goes to a topic by a part of its name": async (stage) => {
    await createTopic(stage, "payments.invoices");
    const page = await stage.page();
    await sees(page, "Nodes and disks");
    await page.keyboard.press("Control+K");
    await page.keyboard.type("invoi");
    await sees(page.getByRole("option", { selected: true }), "payments.invoices");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "payments.invoices" }).waitFor();
  },
};
