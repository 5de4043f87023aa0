/** Configs that differ between three brokers. The scenario leaves the cluster as it found it. */
import { brokerResource, writeConfigs } from "../../client/admin/configs.ts";
import { viaBroker } from "../../client/admin/requests.ts";
import { deleteTopics } from "../../client/admin/topics.ts";
import { addTopic } from "../support/topics.ts";
import type { ClusterFixture } from "./cluster_fixture.ts";
import { button, expectText, inDialog, type Scenarios } from "./steps.ts";

export const CLUSTER_CONFIGS: Scenarios<ClusterFixture> = {
  async "configs: one broker's retention is not shown as the cluster's or a topic's"(fixture) {
    using client = fixture.node.client();
    await addTopic(client, "spread", { replicas: [[1], [2], [3]] });
    await addTopic(client, "elsewhere", { replicas: [[2, 3]] });
    const page = await fixture.page("configuration/1");
    await button(page, "Edit log.retention.ms").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Value", { exact: true }).fill("30d");
      await expectText(dialog, /differs between brokers: 30 d \(broker 1\); 7 d \(brokers 2, 3\)/);
      await expectText(dialog, "Applies to broker 1 only.");
      await button(dialog, "Save").click();
    });
    await page.goto(`${fixture.url}/#/topics/spread/settings`);
    await expectText(page, "Retention differs between brokers");
    await expectText(page, "Brokers 2, 3: 7 d");
    await page.goto(`${fixture.url}/#/topics/elsewhere`);
    await expectText(page, "Retention: 7 d");

    await page.goto(`${fixture.url}/#/configuration`);
    await expectText(page, "Broker 1: 30 d");
    await button(page, "Edit log.retention.ms").click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "Applies to all brokers");
      await dialog.getByLabel("Value", { exact: true }).fill("90d");
      await expectText(dialog, "is overridden on broker 1");
      await button(dialog, "Cancel").click();
    });

    const first = viaBroker(client, (await client.nodes()).find(({ id }) => id === 1)!);
    await writeConfigs(first, brokerResource(1), [["log.retention.ms", null]]);
    await deleteTopics(client, ["spread", "elsewhere"]);
  },
};
