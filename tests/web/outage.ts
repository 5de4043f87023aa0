/** Pages during an outage. The responses are edited in the browser; tests/outage_test.ts checks the real ones. */
import { assertEquals } from "../../lib/assert.ts";
import type { Scenarios } from "./steps.ts";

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
    const created = await fetch(`${stage.url}/api/v1/topics`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name: "offline" }),
    });
    assertEquals((await created.json()).name, "offline");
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
};
