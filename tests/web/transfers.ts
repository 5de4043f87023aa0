/** Records that go out of topics, into them, and back to where they came from. */
import type { Records } from "../../services/console/api/records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Locator, Page } from "./browser.ts";
import type { Stage } from "./stage.ts";
import {
  api,
  button,
  choose,
  createTopic,
  inDialog,
  type Scenarios,
  sees,
  write,
} from "./steps.ts";

async function chooseInMenu(page: Page, item: string): Promise<void> {
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: item }).click();
}

const CSV = { "content-type": "text/csv" };

async function chooseFile(dialog: Locator, buffer: Buffer): Promise<void> {
  await dialog.getByLabel("File", { exact: true }).setInputFiles({
    name: "a",
    mimeType: "",
    buffer,
  });
}

async function valuesIn(stage: Stage, topic: string): Promise<(string | undefined)[]> {
  const { answer } = await api<Records>(stage, `topics/${topic}/records?from=oldest`);
  return answer.items.map(({ value }) => value?.data);
}

export const TRANSFERS: Scenarios = {
  "what is exported from a topic is imported into another one": async (stage) => {
    await createTopic(stage, "source");
    await createTopic(stage, "target");
    await write(stage, "source", [
      { key: { data: "a" }, value: { data: '{"id":9007199254740993}' } },
      { key: { data: "b" }, value: null },
    ]);
    const page = await stage.page("topics/source");
    const saved = page.waitForEvent("download");
    await chooseInMenu(page, "Export all as JSON lines");
    const lines = await Deno.readFile(await (await saved).path());
    await page.goto(`${stage.url}/#/topics/target`);
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.concat([lines, Buffer.from("nothing\n")]));
      await sees(dialog, "2 records will be written.");
      await sees(dialog, "1 record is a tombstone");
      await sees(dialog, '{"id":9007199254740993}');
      assertEquals(await valuesIn(stage, "target"), []);
      await button(dialog, "Import").click();
      await sees(dialog, "2 records written.");
      await sees(dialog, "Line 3");
      await button(dialog, "Resume…").click();
      await chooseFile(dialog, Buffer.concat([lines, Buffer.from('{"value":"fixed"}\n')]));
      await sees(dialog, "1 record will be written.");
      await button(dialog, "Import").click();
    });
    const values = ['{"id":9007199254740993}', undefined, "fixed"];
    assertEquals(await valuesIn(stage, "target"), values);
  },

  "a Windows-1252 table is imported after the user chooses its encoding and columns": async (
    stage,
  ) => {
    await createTopic(stage, "people");
    const page = await stage.page("topics/people");
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("id;name;age\r\n007;Zoë Müller;31\r\n", "latin1"));
      await button(dialog, /windows-1252.*Zoë Müller/).click();
      assertEquals(await button(dialog, "Import").isDisabled(), true);
      await button(dialog, "Import rows as JSON objects").click();
      await choose(page, "Key column", "id");
      await choose(page, "age", "number");
      await sees(dialog, '"age":31');
      await button(dialog, "Import").click();
    });
    assertEquals(await valuesIn(stage, "people"), ['{"id":"007","name":"Zoë Müller","age":31}']);
  },

  "the warnings of a complete import stay on the screen": async (stage) => {
    await createTopic(stage, "expired");
    const page = await stage.page("topics/expired");
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("value,timestamp\na,2020-01-01T00:00:00Z\n"));
      await button(dialog, "Import").click();
      await sees(dialog, "1 record written.");
      await sees(dialog, /older than the topic's retention\.ms/);
      assertEquals(await button(dialog, "Resume…").count(), 0);
      await button(dialog, "Close").last().click();
    });
  },

  "an import whose response is lost still reports what it wrote": async (stage) => {
    await createTopic(stage, "lost");
    const page = await stage.page("topics/lost");
    await page.route(/\/import\?.*\bid=/, async (route) => {
      const body = "key,value\na,1\nb,2\n";
      await (await fetch(route.request().url(), { method: "POST", body, headers: CSV })).text();
      await route.abort();
    });
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("key,value\na,1\nb,2\n"));
      await button(dialog, "Import").click();
    });
    await sees(page, "2 records written.");
    assertEquals(await valuesIn(stage, "lost"), ["1", "2"]);
  },

  "dead letters go back to the topic that a header names": async (stage) => {
    await createTopic(stage, "orders");
    await createTopic(stage, "orders-dead");
    const origin = { name: "kafka_dlt-original-topic", value: { data: "orders" } };
    await write(stage, "orders-dead", [
      { value: { data: "first" }, headers: [origin] },
      { value: { data: "from nowhere" } },
      { value: { data: "second" }, headers: [origin] },
    ]);
    const page = await stage.page("topics/orders-dead");
    await chooseInMenu(page, "Send back dead letters…");
    await inDialog(page, async (dialog) => {
      await sees(dialog, "2 records");
      await sees(dialog, "1 record cannot be sent back:");
      await button(dialog, "Send back").click();
      await sees(dialog, "2 records sent back.");
      await button(dialog, "Close").last().click();
    });
    assertEquals(await valuesIn(stage, "orders"), ["first", "second"]);
  },
};
