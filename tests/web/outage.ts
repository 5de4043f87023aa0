/** Pages during an outage. The responses are edited in the browser; tests/system/outage/outage_test.ts checks the real ones. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { api, button, createTopic, type Scenarios, sees, write } from "./steps.ts";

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
  async "an unavailable partition is not shown as empty, and every page has the banner"(stage) {
    await createTopic(stage, "offline");
    const page = await stage.page("api");
    await page.route("**/api/v1/availability", (route) => route.fulfill({ json: AVAILABILITY }));
    await page.route("**/offline/records?*", (route) => route.fulfill({ json: RECORDS }));
    await page.route(
      "**/api/v1/groups/billing",
      (route) => route.fulfill({ status: 503, json: { error: NO_COORDINATOR } }),
    );
    await page.reload();
    const banner = page.getByText("Broker 3 is down. 1 partition is unavailable");
    await banner.waitFor();
    await page.goto(`${stage.url}/#/topics/offline`);
    await page.getByText("Partition 0 is unavailable.").waitFor();
    await page.getByText("Messages cannot be read right now").waitFor();
    await page.goto(`${stage.url}/#/groups/billing`);
    await page.getByText(NO_COORDINATOR.message).waitFor();
    // A 503 from the API does not mean that this node is unreachable.
    assertEquals(await banner.isVisible(), true);
  },

  async "a live list follows the available partitions, and all of them after a reload"(stage) {
    await createTopic(stage, "degraded", 2);
    const page = await stage.page("api");
    const subscriptions: unknown[] = [];
    page.on("websocket", (socket) =>
      socket.on("framesent", ({ payload }) => {
        const { subscribe, partitions } = JSON.parse(String(payload));
        if (subscribe === "records:degraded") subscriptions.push(partitions);
      }));
    await write(stage, "degraded", [{ partition: 1, value: { data: "before" } }]);
    const { answer } = await api<object>(stage, "topics/degraded/records");
    const json = { ...answer, unavailablePartitions: [0] };
    await page.route("**/degraded/records?*", (route) => route.fulfill({ json }));
    await page.goto(`${stage.url}/#/topics/degraded?live=true`);
    await page.reload();
    await sees(page, "Partition 0 is unavailable.");
    await write(stage, "degraded", [{ partition: 1, value: { data: "during" } }]);
    await sees(page, "during");
    await page.unroute("**/degraded/records?*");
    await button(page, "Reload").click();
    await write(stage, "degraded", [{ partition: 0, value: { data: "after" } }]);
    await sees(page, "after");
    assertEquals(subscriptions[0], [1]);
  },
};
