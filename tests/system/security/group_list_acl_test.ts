import { listAvailableGroups } from "../../../client/admin/all_groups.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";

Deno.test("groups: listing them without access to the offsets topic logs no denial for it", async () => {
  await using secured = await SecuredBroker.start();
  const { broker, logger } = secured.node;
  const principal = { type: "User", name: "alice" };
  using client = broker.serviceHost.clientOf({
    principal,
    role: "admin",
    host: "127.0.0.1",
    port: 1,
    clientId: "cli",
  });
  const { isVerified } = await listAvailableGroups(client, { states: [], types: [] });
  assertEquals(isVerified, false);
  const denied = logger.of("access refused").map(({ fields }) => fields?.resource);
  assertEquals(denied.includes("Topic:__consumer_offsets"), false);
});
