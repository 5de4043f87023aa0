import { Buffer } from "node:buffer";
import { assertEquals } from "../../lib/testing/assert.ts";
import { accessibilityProblems, type Page } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import { button, choose, createTopic, expectText, inDialog, row, type Scenarios } from "./steps.ts";

const FIRST = { type: "record", name: "Order", fields: [{ name: "id", type: "long" }] };
const state = { name: "state", type: "string" };
const withField = (field: object) => JSON.stringify({ ...FIRST, fields: [...FIRST.fields, field] });

/** Returns the schema ID. */
export async function register(
  fixture: ConsoleFixture,
  subject: string,
  body: object,
): Promise<number> {
  const response = await fetch(`${fixture.url}/registry/subjects/${subject}/versions`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  assertEquals(response.status, 200);
  return (await response.json()).id;
}

async function chooseDeletion(page: Page, name: string): Promise<void> {
  await button(page, "Delete").click();
  await page.getByRole("menuitem", { name, exact: true }).click();
}

export const SCHEMAS: Scenarios = {
  "schemas: only a compatible version can be registered, and versions can be compared": async (
    fixture,
  ) => {
    const page = await fixture.page("schemas");
    await button(page, "Register schema").first().click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Subject", { exact: true }).fill("orders-value");
      await dialog.getByRole("textbox", { name: "Schema", exact: true }).fill("{");
      await expectText(dialog, "The schema is not valid:");
      await choose(page, "Type", "PROTOBUF");
      const buffer = Buffer.from(`\ufeff${JSON.stringify(FIRST)}`, "utf16le");
      await dialog.getByLabel("File").setInputFiles({ name: "order.json", mimeType: "", buffer });
      await expectText(dialog, "It becomes version 1.");
      await button(dialog, "Register").click();
    });
    await button(page, "Register version").click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "already registered as version 1");
      const schema = dialog.getByRole("textbox", { name: "Schema", exact: true });
      await schema.fill(withField(state));
      await expectText(dialog, 'The new field "state" has no default value');
      assertEquals(await button(dialog, "Register").isDisabled(), true);
      await schema.fill(withField({ ...state, default: "open" }));
      await expectText(dialog, "The schema is compatible.");
      await button(dialog, "Register").click();
    });
    await expectText(page.getByRole("combobox", { name: "Version", exact: true }), "2");
    await choose(page, "Compare with", "1");
    await expectText(page, "From version 1 to version 2: 5 lines added, 0 removed");
    await expectText(page.getByRole("insertion"), '"default": "open"');
    assertEquals(await accessibilityProblems(page), []);

    await button(page, "Compatibility…").click();
    await inDialog(page, async (dialog) => {
      await choose(page, "Compatibility level", "FULL");
      await expectText(dialog, "BACKWARD → FULL");
      await button(dialog, "Save").click();
    });
    await page.getByRole("main").getByRole("link", { name: "Schemas" }).click();
    await row(page, /orders-valueAVROFULL\s*22/).waitFor();
  },

  "schemas: an ID leads to its subject, which can be deleted once nothing references it": async (
    fixture,
  ) => {
    await createTopic(fixture, "prices");
    const money = { schema: JSON.stringify({ ...FIRST, name: "Money" }) };
    const sharedId = await register(fixture, "money", money);
    await register(fixture, "money-copy", money);
    const id = await register(fixture, "prices-value", {
      schema: withField({ name: "price", type: "Money" }),
      references: [{ name: "Money", subject: "money", version: 1 }],
    });
    const page = await fixture.page(`schemas?id=${sharedId}`);
    await expectText(page, "registered under 2 subjects");
    await page.getByRole("link", { name: "money version 1" }).click();
    await chooseDeletion(page, "Delete subject…");
    await expectText(page, "Cannot delete money");
    await inDialog(
      page,
      (dialog) => dialog.getByRole("link", { name: "prices-value version 1" }).click(),
    );
    await chooseDeletion(page, "Delete version 1…");
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "The topic prices uses this subject.");
      await button(dialog, "Delete").click();
    });

    await page.goto(`${fixture.url}/#/schemas?id=${id}`);
    await expectText(page, "This version is soft-deleted.");
    await chooseDeletion(page, "Permanently delete subject…");
    await inDialog(page, async (dialog) => {
      await expectText(dialog, `schema ID ${id} can no longer be deserialized`);
      assertEquals(await button(dialog, "Delete permanently").isDisabled(), true);
      await dialog.getByRole("textbox").fill("prices-value");
      await button(dialog, "Delete permanently").click();
    });
    await row(page, "money-copy").waitFor();
    await page.goto(`${fixture.url}/#/schemas?id=${id}`);
    await expectText(page, `Schema ID ${id} not found`);
  },

  "schemas: deleting the registry's topic requires typing its name": async (fixture) => {
    await register(fixture, "retained-value", { schema: JSON.stringify(FIRST) });
    const page = await fixture.page("topics/_schemas");
    // Recent producers would require the confirmation too.
    await page.route(/topics\/_schemas\?dryRun/, async (route) => {
      const plan = await (await route.fetch()).json();
      await route.fulfill({
        json: { ...plan, usedBy: { ...plan.usedBy, groupCount: 0, activeProducers: 0 } },
      });
    });
    await button(page, "More").click();
    await page.getByRole("menuitem", { name: "Delete" }).click();
    await inDialog(page, async (dialog) => {
      for (const typed of ["", "_schema", "_schemas"]) {
        await dialog.getByLabel("Type “_schemas” to confirm").fill(typed);
        assertEquals(await button(dialog, "Delete").isEnabled(), typed === "_schemas", typed);
      }
      await button(dialog, "Cancel").click();
    });
  },
};
