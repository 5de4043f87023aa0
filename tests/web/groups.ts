import { assertEquals } from "../../lib/testing/assert.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  choose,
  createTopic,
  expectText,
  inDialog,
  produceNumbered,
  type Scenarios,
} from "./steps.ts";

const GROUP = "billing";

/** Consumes `count` records as a member of the group. Returns the first offset. */
async function consume(fixture: ConsoleFixture, topic: string, count: number): Promise<number> {
  const consumer = kafkaJs(fixture.node.address, 10).consumer({ groupId: GROUP });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  const offsets: number[] = [];
  await new Promise<void>((resolve, reject) => {
    consumer.run({
      eachMessage: ({ message }) => {
        offsets.push(Number(message.offset));
        if (offsets.length === count) resolve();
        return Promise.resolve();
      },
    }).catch(reject);
  });
  await consumer.disconnect();
  return offsets[0];
}

export const GROUPS: Scenarios = {
  "groups: after an offset reset, the group resumes at the previewed offset": async (fixture) => {
    await createTopic(fixture, "invoices");
    await produceNumbered(fixture, "invoices", 100);
    await consume(fixture, "invoices", 100);
    await produceNumbered(fixture, "invoices", 20);

    const page = await fixture.page("groups");
    await page.getByRole("link", { name: GROUP, exact: true }).click();
    await expectText(page, "Lag: 20 records");
    await expectText(page.getByRole("figure"), "Lag");
    await button(page, "Reset offsets…").click();
    await inDialog(page, async (dialog) => {
      await choose(page, "Reset to", "Shift by");
      await dialog.getByLabel("Records", { exact: true }).fill("-30");
      await dialog.getByRole("row", { name: /invoices 0 100 70 50/ }).waitFor();
      await button(dialog, "Reset").click();
    });
    await expectText(page, "Lag: 50 records");
    assertEquals(await consume(fixture, "invoices", 50), 70);
  },

  "groups: an empty group can be deleted": async (fixture) => {
    await createTopic(fixture, "old");
    await produceNumbered(fixture, "old", 1);
    await consume(fixture, "old", 1);
    const page = await fixture.page(`groups/${GROUP}`);
    await expectText(page, "Empty");
    await button(page, "Delete").click();
    await inDialog(page, (dialog) => button(dialog, "Delete").click());
    await expectText(page, `Consumer group ${GROUP} deleted.`);
    assertEquals((await api(fixture, `groups/${GROUP}`)).status, 404);
  },
};
