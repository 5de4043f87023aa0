import { assertEquals } from "../../lib/testing/assert.ts";
import { button, choose, inDialog, type Scenarios, sees } from "./steps.ts";

const FIRST = { type: "record", name: "Order", fields: [{ name: "id", type: "long" }] };
const state = { name: "state", type: "string" };
const withField = (field: object) => JSON.stringify({ ...FIRST, fields: [...FIRST.fields, field] });

export const SCHEMAS: Scenarios = {
  "a schema gets a new version, once it is seen that it fits": async (stage) => {
    const page = await stage.page("schemas");
    await button(page, "New schema").first().click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Subject").fill("orders-value");
      await dialog.getByRole("textbox", { name: "Schema" }).fill(JSON.stringify(FIRST));
      await sees(dialog, "It fits what is there.");
      await button(dialog, "Register").click();
    });
    await button(page, "New version").click();
    await inDialog(page, async (dialog) => {
      const schema = dialog.getByRole("textbox", { name: "Schema" });
      await schema.fill(withField(state));
      await sees(dialog, "It does not fit the version before it:");
      assertEquals(await button(dialog, "Register").isDisabled(), true);
      await schema.fill(withField({ ...state, default: "open" }));
      await sees(dialog, "It fits what is there.");
      await button(dialog, "Register").click();
    });
    await sees(page.getByRole("combobox", { name: "Version" }), "2");
    await choose(page, "New versions must be", "FULL");
    await sees(page, "The rule is changed.");
  },
};
