import { assertEquals } from "../../lib/testing/assert.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import type { Stage } from "./stage.ts";
import {
  api,
  button,
  choose,
  createTopic,
  inDialog,
  type Scenarios,
  sees,
  writeNumbered,
} from "./steps.ts";

const GROUP = "billing";

/** Has a consumer of the group read until it has seen so many. Returns the offset at which it began. */
async function consume(stage: Stage, topic: string, count: number): Promise<number> {
  const consumer = kafkaJs(stage.node.address, 10).consumer({ groupId: GROUP });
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
  "a group goes on exactly where the preview said": async (stage) => {
    await createTopic(stage, "invoices");
    await writeNumbered(stage, "invoices", 100);
    await consume(stage, "invoices", 100);
    await writeNumbered(stage, "invoices", 20);

    const page = await stage.page("groups");
    await page.getByRole("link", { name: GROUP }).click();
    await sees(page, "20 records behind");
    await sees(page.getByRole("figure"), "Records behind");
    await button(page, "Set offsets…").click();
    await inDialog(page, async (dialog) => {
      await choose(page, "Go on", "some records further, or back");
      await dialog.getByLabel("Records").fill("-30");
      await dialog.getByRole("row", { name: /invoices 0 100 70 50/ }).waitFor();
      await button(dialog, "Set").click();
    });
    await sees(page, "50 records behind");
    assertEquals(await consume(stage, "invoices", 50), 70);
  },

  "a group that nobody needs is deleted": async (stage) => {
    await createTopic(stage, "old");
    await writeNumbered(stage, "old", 1);
    await consume(stage, "old", 1);
    const page = await stage.page(`groups/${GROUP}`);
    await sees(page, "Empty");
    await button(page, "Delete").click();
    await inDialog(page, (dialog) => button(dialog, "Delete").click());
    await sees(page, `${GROUP} is deleted.`);
    assertEquals((await api(stage, `groups/${GROUP}`)).status, 404);
  },
};
