import { assertEquals } from "../../lib/testing/assert.ts";
import { button, choose, expectText, inDialog, type Scenarios } from "./steps.ts";

const FIRST = { type: "record", name: "Order", fields: [{ name: "id", type: "long" }] };
const state = { name: "state", type: "string" };
const withField = (field: object) => JSON.stringify({ ...FIRST, fields: [...FIRST.fields, field] });

export const SCHEMAS: Scenarios = {
  "schemas: a new version can be registered only if it is compatible": async (fixture) => {
    const page = await fixture.page("schemas");
    await button(page, "Register schema").first().click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Subject", { exact: true }).fill("orders-value");
      await dialog.getByRole("textbox", { name: "Schema", exact: true }).fill(
        JSON.stringify(FIRST),
      );
      await expectText(dialog, "The schema is compatible.");
      await button(dialog, "Register").click();
    });
    await button(page, "Register version").click();
    await inDialog(page, async (dialog) => {
      const schema = dialog.getByRole("textbox", { name: "Schema", exact: true });
      await schema.fill(withField(state));
      await expectText(dialog, "Incompatible with the previous version:");
      assertEquals(await button(dialog, "Register").isDisabled(), true);
      await schema.fill(withField({ ...state, default: "open" }));
      await expectText(dialog, "The schema is compatible.");
      await button(dialog, "Register").click();
    });
    await expectText(page.getByRole("combobox", { name: "Version", exact: true }), "2");
    await choose(page, "Compatibility", "FULL");
    await expectText(page, "Compatibility level updated.");
  },
};
