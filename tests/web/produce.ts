/** The produce dialog and the record pane. Written bytes are verified over the Kafka protocol. */
import { fetchBatches } from "../../client/consumer/fetch.ts";
import { storedBatches } from "../../client/consumer/stored_records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { accessibilityProblems, type Locator, type Page } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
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

const hexOf = (text: string) => new TextEncoder().encode(text).toHex();
const hex = (data: string) => ({ encoding: "hex", data });
const field = (dialog: Locator, name: string) => dialog.getByRole("textbox", { name, exact: true });

async function consume(fixture: ConsoleFixture, topic: string) {
  const fetched = await fixture.node.withClient((client) =>
    fetchBatches(client, topic, new Map([[0, 0]]), { maxWaitMs: 0 })
  );
  return [...storedBatches(fetched.get(0)!, 0)].flatMap(({ records }) => records)
    .map(({ key, value, headers }) => ({
      key: key?.toHex() ?? null,
      value: value?.toHex() ?? null,
      headers: headers.map(([name, value]) => [name.toHex(), value?.toHex() ?? null]),
    }));
}

/** Creates a topic with a value subject. Returns the prefix of its records, in hex. */
async function createWithSchema(
  fixture: ConsoleFixture,
  topic: string,
  schemaType: string,
  schema: string,
) {
  await createTopic(fixture, topic);
  const path = `../../registry/subjects/${topic}-value/versions`;
  const { result } = await api<{ id: number }>(fixture, path, { schemaType, schema });
  return result.id.toString(16).padStart(10, "0");
}

const FIRST_RECORD = "/messages?record=0-0";

async function openTopic(
  fixture: ConsoleFixture,
  page: Page,
  topic: string,
  view = "",
): Promise<void> {
  await page.goto(`${fixture.url}/#/topics/${topic}${view}`);
  await page.getByRole("heading", { name: topic, exact: true }).waitFor();
}

async function produceAgain(page: Page, edit: (dialog: Locator) => Promise<void>): Promise<void> {
  await button(page, "Produce again…").click();
  await inDialog(page, async (dialog) => {
    await edit(dialog);
    await button(dialog, "Produce").click();
  });
}

const PAYMENT = JSON.stringify({
  type: "record",
  name: "Payment",
  fields: [
    { name: "amount", type: { type: "bytes", logicalType: "decimal", precision: 30, scale: 2 } },
    { name: "day", type: { type: "int", logicalType: "date" } },
  ],
});

/** The dialog defaults to the topic's subject, and logical types survive an edit. */
async function editLogicalTypes(fixture: ConsoleFixture, page: Page): Promise<void> {
  const prefix = await createWithSchema(fixture, "payments", "AVRO", PAYMENT);
  await openTopic(fixture, page, "payments");
  await button(page, "Produce").first().click();
  await inDialog(page, async (dialog) => {
    await field(dialog, "Value").fill('{"amount":1}');
    await expectText(dialog.locator(".field-error"), "day");
    await field(dialog, "Value").fill('{"amount":90071992547409.93,"day":"1970-01-02"}');
    await expectText(dialog, /AVRO schema ID \d/);
    assertEquals(await accessibilityProblems(page), []);
    await choose(page, "Value format", "JSON");
    await expectText(dialog, "This topic has the subject payments-value");
    await choose(page, "Value format", "Schema");
    await button(dialog, "Produce").click();
  });
  await page.getByRole("link", { name: "Show", exact: true }).click();
  await expectText(page.getByRole("complementary"), "90071992547409.93");
  await produceAgain(page, async (dialog) => {
    const value = field(dialog, "Value");
    await value.fill((await value.inputValue()).replace("1970-01-02", "1970-01-03"));
  });
  assertEquals((await consume(fixture, "payments")).map(({ value }) => value), [
    `${prefix}0e2000000000000102`,
    `${prefix}0e2000000000000104`,
  ]);
}

/** An edit keeps the Protobuf message and the schema ID header. */
async function editProtobuf(fixture: ConsoleFixture, page: Page): Promise<void> {
  const schema = 'syntax = "proto3"; message A { int32 id = 1; } message B { int32 id = 1; }';
  await createWithSchema(fixture, "events", "PROTOBUF", schema);
  await openTopic(fixture, page, "events");
  await button(page, "Produce").first().click();
  await inDialog(page, async (dialog) => {
    await field(dialog, "Value").fill('{"id":7}');
    await choose(page, "Message", "B");
    await choose(page, "Schema ID", "In header");
    await button(dialog, "Produce").click();
  });
  await openTopic(fixture, page, "events", FIRST_RECORD);
  await produceAgain(page, (dialog) => field(dialog, "Value").fill('{"id":8}'));
  const [first, second] = await consume(fixture, "events");
  assertEquals([first.value, first.headers[0][1]!.slice(-4)], ["0807", "0202"]);
  assertEquals(second, { ...first, value: "0808" });
}

/** The dialog has no default format if the registry cannot be read. */
async function withoutRegistry(fixture: ConsoleFixture, page: Page): Promise<void> {
  await createTopic(fixture, "undecided");
  await openTopic(fixture, page, "undecided");
  await page.route("**/registry/subjects", (route) => route.fulfill({ status: 500 }));
  await button(page, "Produce").first().click();
  await inDialog(page, async (dialog) => {
    await expectText(dialog, "Cannot read the schema registry");
    await field(dialog, "Value").fill("plain");
    assertEquals(await button(dialog, "Produce").isDisabled(), true);
    await choose(page, "Value format", "Text");
    await button(dialog, "Produce").click();
  });
}

/** Producing again keeps the bytes of unedited fields in any view format. */
async function keepUneditedBytes(fixture: ConsoleFixture, page: Page): Promise<void> {
  await createTopic(fixture, "binary");
  const headers = [{ name: "h", value: hex("80ff") }, { name: "", value: null }];
  await produce(fixture, "binary", [{ key: hex("ff00fe"), value: { data: "a\r\nb" }, headers }]);
  await openTopic(fixture, page, "binary", FIRST_RECORD);
  await choose(page, "Show key as", "Text");
  await expectText(page, "This is not valid UTF-8");
  await produceAgain(page, (dialog) => expectText(dialog, "4 B, original bytes"));
  await produceAgain(page, (dialog) => field(dialog, "Value").fill("a\nc"));
  const [original, copy, edited] = await consume(fixture, "binary");
  assertEquals(copy, original);
  assertEquals(edited, { ...original, value: hexOf("a\r\nc") });
}

/** The generated example is a valid record, and the pane links to its schema. */
async function produceExample(fixture: ConsoleFixture, page: Page): Promise<void> {
  const id = parseInt(await createWithSchema(fixture, "example", "AVRO", PAYMENT), 16);
  await openTopic(fixture, page, "example");
  await button(page, "Produce").first().click();
  await inDialog(page, async (dialog) => {
    await button(dialog, "Insert example").click();
    await button(dialog, "Produce").click();
  });
  await page.getByRole("row").filter({ hasText: '"amount":0.00' }).click();
  const link = page.getByRole("link", { name: `AVRO schema ID ${id}` });
  assertEquals(await link.getAttribute("href"), `#/schemas?id=${id}`);
}

/** A mask is never produced. */
async function rejectMask(fixture: ConsoleFixture, page: Page): Promise<void> {
  await createTopic(fixture, "masked");
  await produce(fixture, "masked", [{ value: { data: '{"email":"a@example.com","n":1}' } }]);
  await openTopic(fixture, page, "masked", FIRST_RECORD);
  await produceAgain(page, async (dialog) => {
    await field(dialog, "Value").fill('{"email":"***","n":2}');
    await expectText(dialog, "Correct the marked field.");
    assertEquals(await button(dialog, "Produce").isDisabled(), true);
    await button(dialog, "Revert").click();
  });
  // The console cannot show the masked bytes, but the size distinguishes the original from the
  // mask.
  const path = "topics/masked/records/0/1";
  assertEquals((await api<{ value: { size: number } }>(fixture, path)).result.value.size, 31);
}

/** A large value is copied, shown, downloaded and produced again in full. */
async function largeValue(fixture: ConsoleFixture, page: Page): Promise<void> {
  await createTopic(fixture, "large");
  const data = `${"0123456789é\n".repeat(30_000)}the end`;
  await produce(fixture, "large", [{ key: { data: "k" }, value: { data } }]);
  await openTopic(fixture, page, "large", FIRST_RECORD);
  const pane = page.getByRole("complementary");
  // Over plain HTTP, the page has no Clipboard API.
  await page.evaluate(`globalThis.realClipboard = navigator.clipboard;
      Object.defineProperty(navigator, "clipboard", { value: undefined })`);
  await button(pane, "Copy value").click();
  await expectText(page, "Value copied.");
  assertEquals(await page.evaluate("realClipboard.readText()") === data, true);
  assertEquals(await pane.locator("h3").allTextContents(), ["Value", "Key", "Metadata"]);
  await button(pane, "Show all").click();
  await expectText(pane, "the end");
  await button(pane, "Download value").click();
  const downloading = page.waitForEvent("download");
  await page.getByRole("menuitem", { name: "Raw bytes" }).click();
  assertEquals(await Deno.readTextFile(await (await downloading).path()) === data, true);
  await produceAgain(page, (dialog) => expectText(dialog, /^Original bytes/));
  const [original, copy] = await consume(fixture, "large");
  assertEquals(copy.value === original.value, true);
}

/** The steps share a page, because loading the console takes longer than most steps. */
function onOnePage(...steps: ((fixture: ConsoleFixture, page: Page) => Promise<void>)[]) {
  return async (fixture: ConsoleFixture) => {
    const page = await fixture.page("topics");
    for (const step of steps) await step(fixture, page);
  };
}

export const PRODUCE: Scenarios = {
  "produce: the dialog encodes records with the topic's schema": onOnePage(
    editLogicalTypes,
    editProtobuf,
    produceExample,
    withoutRegistry,
  ),
  "produce: binary, masked and large records are produced again unchanged": onOnePage(
    keepUneditedBytes,
    rejectMask,
    largeValue,
  ),
};
