/**
 * Pages during an outage. The responses are mocked in the browser; `outage_test.ts` checks the real
 * ones.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { api, button, createTopic, expectText, produce, type Scenarios } from "./steps.ts";

const AVAILABILITY = { hasController: true, unavailableBrokers: [3], unavailablePartitionCount: 1 };
const RECORDS = {
  items: [],
  next: "newest~0.end",
  isAtEnd: false,
  unreadable: [],
  unavailablePartitions: [0],
};
const NO_COORDINATOR = {
  name: "COORDINATOR_NOT_AVAILABLE",
  message: "The coordinator is unavailable.",
};

export const OUTAGE: Scenarios = {
  async "outage: an unavailable partition is not shown as empty, and every page has the banner"(
    fixture,
  ) {
    await createTopic(fixture, "offline");
    const page = await fixture.page("api");
    await page.route("**/api/v1/availability", (route) => route.fulfill({ json: AVAILABILITY }));
    await page.route("**/offline/records?*", (route) => route.fulfill({ json: RECORDS }));
    await page.route(
      "**/api/v1/groups/billing",
      (route) => route.fulfill({ status: 503, json: { error: NO_COORDINATOR } }),
    );
    await page.reload();
    const banner = page.getByText("Broker 3 is offline. 1 partition is unavailable").first();
    await banner.waitFor();
    await page.goto(`${fixture.url}/#/topics/offline`);
    await expectText(page, "Partition 0 is unavailable.");
    await expectText(page, "Records cannot be read right now");
    await page.goto(`${fixture.url}/#/groups/billing`);
    await expectText(page, NO_COORDINATOR.message);
    // A 503 from the API does not mean that this node is unreachable.
    assertEquals(await banner.isVisible(), true);
  },

  async "outage: the live list follows the available partitions, and all of them after a reload"(
    fixture,
  ) {
    await createTopic(fixture, "degraded", 2);
    const page = await fixture.page("api");
    const subscriptions: unknown[] = [];
    page.on("websocket", (socket) =>
      socket.on("framesent", ({ payload }) => {
        const { subscribe, partitions } = JSON.parse(String(payload));
        if (subscribe === "records:degraded") subscriptions.push(partitions);
      }));
    await produce(fixture, "degraded", [{ partition: 1, value: { data: "before" } }]);
    const { result } = await api<object>(fixture, "topics/degraded/records");
    const json = { ...result, unavailablePartitions: [0] };
    await page.route("**/degraded/records?*", (route) => route.fulfill({ json }));
    await page.goto(`${fixture.url}/#/topics/degraded?live=true`);
    await page.reload();
    await expectText(page, "Partition 0 is unavailable.");
    await produce(fixture, "degraded", [{ partition: 1, value: { data: "during" } }]);
    await expectText(page, "during");
    await page.unroute("**/degraded/records?*");
    await button(page, "Reload").click();
    await produce(fixture, "degraded", [{ partition: 0, value: { data: "after" } }]);
    await expectText(page, "after");
    assertEquals(subscriptions[0], [1]);
  },
};
