/** Configs with units, previews of data loss, ACLs and quotas. */
import { commitOffsets } from "../../client/admin/group_offsets.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Acls, Quotas } from "../../services/console/api/access.ts";
import type { TopicDetails } from "../../services/console/api/topics.ts";
import { accessibilityProblems } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  choose,
  createTopic,
  expectText,
  inDialog,
  produce,
  row,
  type Scenarios,
} from "./steps.ts";

export const WITH_AUTHORIZER = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "takhin.http.auth": "none",
};

const DAY_MS = 86_400_000;

/** Two of the three records are five days old. The group `TOPIC-reader` has consumed the first. */
async function createConsumedTopic(fixture: ConsoleFixture, topic: string): Promise<void> {
  await createTopic(fixture, topic);
  const records = [5, 5, 0].map((days) => ({
    value: { data: "a" },
    timestamp: Date.now() - days * DAY_MS,
  }));
  await produce(fixture, topic, records);
  await fixture.node.withClient((client) =>
    commitOffsets(client, `${topic}-reader`, [{ topic, partition: 0, offset: 1 }])
  );
}

export const CONFIGS: Scenarios = {
  "configs: the common ones are described in Chinese": async (fixture) => {
    await createTopic(fixture, "translated");
    const page = await fixture.page("topics/translated/settings", { locale: "zh-CN" });
    await expectText(page, "日志段在删除前保留的时间");
  },

  async "configs: retention accepts 3d, and the preview names the data that it deletes"(fixture) {
    await createConsumedTopic(fixture, "clicks");
    const page = await fixture.page("topics/clicks");
    await page.getByRole("link", { name: "Retention: 7 d" }).click();
    await button(page, "Edit retention.ms").click();
    await inDialog(page, async (dialog) => {
      const value = dialog.getByLabel("Value", { exact: true });
      await value.fill("3 GB");
      await expectText(dialog, "Enter a duration");
      await value.fill("3");
      await expectText(dialog, "No unit, so this is 3 ms. For days, enter 3d.");
      await value.fill("3d");
      await expectText(dialog, "259200000 ms = 3 d");
      await expectText(dialog, /Eligible for deletion: 2 records, about \d+ B/);
      await expectText(dialog.getByRole("listitem"), /clicks-reader\s*1 record$/);
      assertEquals(await accessibilityProblems(page), []);
      await button(dialog, "Save").click();
    });
    await expectText(page, "Retention: 3 d");
    const { configs } = (await api<TopicDetails>(fixture, "topics/clicks")).result;
    assertEquals(configs.find(({ name }) => name === "retention.ms")?.value, "259200000");
    await expectText(page, "no effect");
    assertEquals(await button(page, "Edit compression.lz4.level").count(), 0);
  },

  async "topics: deleting topics that are in use requires a typed confirmation"(fixture) {
    for (const name of ["used.a", "used.b", "used.c"]) await createConsumedTopic(fixture, name);
    const page = await fixture.page("topics?q=used.");
    for (
      const [names, phrase] of [[["used.a"], "used.a"], [
        ["used.b", "used.c"],
        "delete 2 topics",
      ]] as const
    ) {
      for (const name of names) await page.getByLabel(`Select ${name}`).check();
      await button(page, "Delete").click();
      await inDialog(page, async (dialog) => {
        await expectText(dialog, `To be deleted: ${3 * names.length} records`);
        const confirmation = dialog.getByLabel(`Type “${phrase}” to confirm`);
        await confirmation.fill("used");
        assertEquals(await button(dialog, "Delete").isDisabled(), true);
        await confirmation.fill(phrase);
        await button(dialog, "Delete").click();
      });
    }
    await expectText(page, "No matching topics");
  },

  async "topics: a long name is shown in full on a phone"(fixture) {
    const name = "billing-app-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition";
    await createTopic(fixture, name);
    const page = await fixture.page("topics?q=KSTREAM", { size: { width: 390, height: 800 } });
    const link = (await page.getByRole("link", { name }).boundingBox())!;
    const cell = (await page.getByRole("gridcell", { name, exact: true }).boundingBox())!;
    assertEquals([link.width <= cell.width, link.height <= cell.height], [true, true]);
  },

  async "ACLs: a preset and several operations each create their ACLs in one step"(fixture) {
    const page = await fixture.page("access");
    await button(page, "Create ACL").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Principal").fill("User:app");
      await choose(page, "Preset", "Transactional producer");
      await dialog.getByLabel("Topic to produce to").fill("orders");
      await dialog.getByLabel("Transactional ID").fill("app-1");
      await expectText(dialog, "Creates 5 ACLs for User:app:");
      await button(dialog, "Create").click();
    });
    await button(page, "Create ACL").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Principal").fill("app");
      await choose(page, "Preset", "Custom");
      await choose(page, "Permission", "Deny");
      await choose(page, "Pattern type", "Prefixed");
      await dialog.getByLabel("Resource name").fill("secret.");
      for (const name of ["read", "alter"]) await dialog.getByLabel(name, { exact: true }).check();
      await expectText(dialog, "Creates 2 ACLs for User:app:");
      assertEquals(await accessibilityProblems(page), []);
      await button(dialog, "Create").click();
    });
    await expectText(row(page, "secret."), "prefix");
    const { items } = (await api<Acls>(fixture, "acls")).result;
    assertEquals(
      items.map((acl) =>
        `${acl.permission} ${acl.operation} ${acl.resourceType} ${acl.patternType} ${acl.resourceName}`
      ).sort(),
      [
        "allow create topic literal orders",
        "allow describe topic literal orders",
        "allow describe transactional-id literal app-1",
        "allow write topic literal orders",
        "allow write transactional-id literal app-1",
        "deny alter topic prefixed secret.",
        "deny read topic prefixed secret.",
      ],
    );
  },

  async "quotas: a byte rate accepts a unit"(fixture) {
    const page = await fixture.page("access/quotas");
    await button(page, "Create quota").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("User", { exact: true }).fill("app");
      await dialog.getByLabel("Producer byte rate").fill("512MiB");
      await expectText(dialog, "536870912 bytes/s = 512 MiB/s");
      await button(dialog, "Save").click();
    });
    const { items } = (await api<Quotas>(fixture, "quotas")).result;
    assertEquals(items[0].values, { producer_byte_rate: 536_870_912 });
  },
};
