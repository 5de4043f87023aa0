/** Dialogs that create something: they replace nothing, and warn of an ACL without effect. */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Quotas } from "../../services/console/api/access.ts";
import type { Locator } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  createTopic,
  expectAccessible,
  expectNoText,
  expectText,
  inDialog,
  row,
  type Scenarios,
} from "./steps.ts";

/** Makes a change as another administrator would. */
async function change(
  fixture: ConsoleFixture,
  method: string,
  path: string,
  body: object,
): Promise<void> {
  const operations = [{ method, path, body }];
  const { result } = await api<{ results: { status: number }[] }>(fixture, "batch", { operations });
  assertEquals(result.results[0].status, 200);
}

async function expectRejected(dialog: Locator, action: string, message: RegExp): Promise<void> {
  await expectText(dialog, message);
  assertEquals(await button(dialog, action).isDisabled(), true);
}

export const CREATE_DIALOGS: Scenarios = {
  async "users: Create rejects an existing name, even if it appears after the preview"(fixture) {
    await change(fixture, "PUT", "/users/ann", { password: "a", mechanism: "SCRAM-SHA-256" });
    const page = await fixture.page("access/users");
    await button(page, "Create user").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Username").fill("ann");
      await dialog.getByLabel("Password").fill("b");
      await expectRejected(dialog, "Create", /User ann already exists/);
      await dialog.getByLabel("Username").fill("ben");
      await expectText(dialog, "Sets the SCRAM credentials of ben.");
      await change(fixture, "PUT", "/users/ben", { password: "a" });
      await button(dialog, "Create").click();
      await expectText(dialog, /User ben already exists/);
      await dialog.getByLabel("Username").fill("cy");
      await expectText(dialog, "Sets the SCRAM credentials of cy.");
      await button(dialog, "Create").click();
    });
    await expectText(page, "User cy created.");
    await button(row(page, "ann"), "Password").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Password").fill("b");
      await button(dialog, "Set password").click();
    });
    await expectText(page, "Password changed for ann.");
  },

  async "quotas: Create rejects an entity that has a quota, and Edit changes it"(fixture) {
    const quota = { entity: { clientId: "loader" }, values: { producer_byte_rate: 1_000 } };
    await change(fixture, "PATCH", "/quotas", quota);
    const page = await fixture.page("access/quotas");
    await button(page, "Create quota").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Client ID").fill("loader");
      await dialog.getByLabel("Producer byte rate").fill("5");
      await expectRejected(dialog, "Save", /already has a quota/);
      await button(dialog, "Cancel").click();
    });
    await button(row(page, "loader"), "Edit").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Producer byte rate").fill("5");
      await button(dialog, "Save").click();
    });
    const { items } = (await api<Quotas>(fixture, "quotas?q=loader")).result;
    assertEquals(items[0].values, { producer_byte_rate: 5 });
  },

  async "topics: Create rejects an existing name"(fixture) {
    await createTopic(fixture, "taken");
    const page = await fixture.page("topics");
    await button(page, "Create topic").first().click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Name", { exact: true }).fill("taken");
    await expectRejected(dialog, "Create", /already exists/);
  },

  async "ACLs: the dialog and the list warn of a principal type that matches no user"(fixture) {
    const page = await fixture.page("access?q=payroll");
    await button(page, "Create ACL").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Topic to produce to").fill("payroll");
      await dialog.getByLabel("Principal").fill("user:ann");
      await expectText(dialog, /type "user" match no user/);
      await dialog.getByLabel("Principal").fill("ApiKey:ci");
      await expectText(dialog, /ACLs? for ApiKey:ci/);
      await expectNoText(dialog, /match no user/);
      await dialog.getByLabel("Principal").fill("Group:payments");
      await expectText(dialog, /type "Group" match no user.*DENY denies nothing/);
      await expectAccessible(page);
      await button(dialog, "Create").click();
    });
    await expectText(row(page, "Group:payments"), "Grants nothing");
    const acl = {
      resourceType: "topic",
      resourceName: "payroll",
      patternType: "literal",
      host: "*",
      operation: "read",
      permission: "deny",
    };
    await change(fixture, "POST", "/acls", { create: [{ ...acl, principal: "User:eve" }] });
    // The controller rejects such a DENY, so it can only come from Kafka or an earlier release.
    await page.route(/\/acls\?/, async (route) => {
      const list = await (await route.fetch()).json();
      const items = [...list.items, { ...acl, principal: "Group:interns" }];
      await route.fulfill({ json: { ...list, items, total: items.length } });
    });
    await page.reload();
    await expectText(row(page, "Group:interns"), "Denies nothing");
    assertEquals(await row(page, "User:eve").getByText("nothing").count(), 0);
    await expectAccessible(page);
  },
};
