/** Export, import and dead-letter replay. */
import type { Records } from "../../services/console/api/records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Locator, Page } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import { register } from "./schemas.ts";
import {
  api,
  button,
  choose,
  createTopic,
  expectText,
  inDialog,
  produce,
  type Scenarios,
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

async function valuesIn(fixture: ConsoleFixture, topic: string): Promise<(string | undefined)[]> {
  const { result } = await api<Records>(fixture, `topics/${topic}/records?from=oldest`);
  return result.items.map(({ value }) => value?.data);
}

export const TRANSFERS: Scenarios = {
  "import: an exported file can be imported into another topic, and resumed after a fix": async (
    fixture,
  ) => {
    await createTopic(fixture, "source");
    await createTopic(fixture, "target");
    await produce(fixture, "source", [
      { key: { data: "a" }, value: { data: '{"id":9007199254740993}' } },
      { key: { data: "b" }, value: null },
    ]);
    const page = await fixture.page("topics/source");
    const saved = page.waitForEvent("download");
    await chooseInMenu(page, "Export all as JSON lines");
    const lines = await Deno.readFile(await (await saved).path());
    await page.goto(`${fixture.url}/#/topics/target`);
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.concat([lines, Buffer.from("nothing\n")]));
      await expectText(dialog, "2 records will be written.");
      await expectText(dialog, "1 record is a tombstone");
      await expectText(dialog, '{"id":9007199254740993}');
      assertEquals(await valuesIn(fixture, "target"), []);
      await button(dialog, "Import").click();
      await expectText(dialog, "2 records written.");
      await expectText(dialog, "Line 3");
      await button(dialog, "Resume…").click();
      await chooseFile(dialog, Buffer.concat([lines, Buffer.from('{"value":"fixed"}\n')]));
      await expectText(dialog, "1 record will be written.");
      await button(dialog, "Import").click();
    });
    await expectText(page, "3 records loaded");
    const values = ['{"id":9007199254740993}', undefined, "fixed"];
    assertEquals(await valuesIn(fixture, "target"), values);
  },

  "import: a Windows-1252 table is imported after the user chooses its encoding and columns":
    async (
      fixture,
    ) => {
      await createTopic(fixture, "people");
      const page = await fixture.page("topics/people");
      await chooseInMenu(page, "Import records…");
      await inDialog(page, async (dialog) => {
        await chooseFile(dialog, Buffer.from("id;name;age\r\n007;Zoë Müller;31\r\n", "latin1"));
        await button(dialog, /windows-1252.*Zoë Müller/).click();
        assertEquals(await button(dialog, "Import").isDisabled(), true);
        await button(dialog, "Import rows as JSON objects").click();
        await choose(page, "Key column", "id");
        await choose(page, "age", "number");
        await expectText(dialog, '"age":31');
        await button(dialog, "Import").click();
      });
      assertEquals(await valuesIn(fixture, "people"), [
        '{"id":"007","name":"Zoë Müller","age":31}',
      ]);
    },

  "import: a table takes its column types from the chosen Avro schema": async (fixture) => {
    await createTopic(fixture, "gifts");
    const fields = [{ name: "id", type: "long" }, { name: "note", type: ["null", "string"] }];
    const schema = JSON.stringify({ type: "record", name: "Gift", fields });
    await register(fixture, "gifts-value", { schema });
    const first = '{"id":9007199254740993,"note":{"string":"007"}}';
    const page = await fixture.page("topics/gifts");
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("id,note\n9007199254740993,007\n2,\n"));
      await button(dialog, "Import rows as JSON objects").click();
      await choose(page, "Value schema", "gifts-value");
      await expectText(dialog, first);
      await button(dialog, "Import").click();
    });
    assertEquals(await valuesIn(fixture, "gifts"), [first, '{"id":2,"note":null}']);
    assertEquals((await api(fixture, "topics/gifts/import?schema=none", {})).status, 404);
  },

  "import: the warnings of a complete import stay on the screen": async (fixture) => {
    await createTopic(fixture, "padded");
    const page = await fixture.page("topics/padded");
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("key,value\na,NULL\n"));
      await button(dialog, "Import").click();
      await expectText(dialog, "1 record written.");
      await expectText(dialog, /may be a placeholder/);
      assertEquals(await button(dialog, "Resume…").count(), 0);
      await button(dialog, "Close").last().click();
    });
  },

  "import: a file with an expired record is refused, even if the preview ends before it": async (
    fixture,
  ) => {
    await createTopic(fixture, "expired");
    const page = await fixture.page("topics/expired");
    const file = (rows: number) =>
      Buffer.from(
        `value,timestamp\n${`${"x".repeat(1_000)},\n`.repeat(rows)}a,2020-01-01T00:00Z\n`,
      );
    const remedy = /retention\.ms .* “Keep original timestamps” turned off/;
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, file(0));
      await expectText(dialog, remedy);
      assertEquals(await button(dialog, "Import").isDisabled(), true);
      await chooseFile(dialog, file(5_000));
      await button(dialog, "Import").click();
      await expectText(dialog, "0 records written.");
      await expectText(dialog, remedy);
      assertEquals(await valuesIn(fixture, "expired"), []);
      await button(dialog, "Resume…").click();
      await dialog.getByText("Keep original timestamps", { exact: true }).click();
      await button(dialog, "Import").click();
    });
    await expectText(page, "5,001 records written.");
  },

  "import: partitions that do not fit are refused until the user discards them": async (
    fixture,
  ) => {
    await createTopic(fixture, "narrow", 2);
    const page = await fixture.page("topics/narrow");
    await chooseInMenu(page, "Import records…");
    await inDialog(page, async (dialog) => {
      await chooseFile(dialog, Buffer.from("key,value,partition\na,1,5\n"));
      await expectText(dialog, /“Partitions” set to “Partition by key”/);
      await choose(page, "Partitions", "Partition by key");
      await button(dialog, "Import").click();
    });
    assertEquals(await valuesIn(fixture, "narrow"), ["1"]);
  },

  "import: the written count is reported even if the response is lost": async (fixture) => {
    await createTopic(fixture, "lost");
    const page = await fixture.page("topics/lost");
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
    await expectText(page, "2 records written.");
    assertEquals(await valuesIn(fixture, "lost"), ["1", "2"]);
  },

  "replay: dead letters go to the original topic in their header": async (fixture) => {
    await createTopic(fixture, "orders");
    await createTopic(fixture, "orders-dead");
    const origin = { name: "kafka_dlt-original-topic", value: { data: "orders" } };
    await produce(fixture, "orders-dead", [
      { value: { data: "first" }, headers: [origin] },
      { value: { data: "from nowhere" } },
      { value: { data: "second" }, headers: [origin] },
    ]);
    const page = await fixture.page("topics/orders-dead");
    await chooseInMenu(page, "Replay dead letters…");
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "2 records");
      await expectText(dialog, "1 record cannot be replayed:");
      await button(dialog, "Replay").click();
      await expectText(dialog, "2 records replayed.");
      await button(dialog, "Close").last().click();
    });
    assertEquals(await valuesIn(fixture, "orders"), ["first", "second"]);
  },
};
