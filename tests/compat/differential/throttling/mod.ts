/**
 * Throttling of clients that exceed their quotas. Throttle times that depend only on sizes must
 * match to the millisecond. Those that depend on the time between requests have a tolerance of one
 * second.
 */
import { createTopic, deleteTopics } from "../topics_setup.ts";
import type { Target } from "../target.ts";
import { testBytes } from "./bytes.ts";
import { testConnections } from "./connections.ts";
import { testMutations } from "./mutations.ts";
import { testRequests } from "./requests.ts";
import { ThrottledClients } from "./throttled_clients.ts";

export async function testThrottling(target: Target): Promise<void> {
  const clients = new ThrottledClients(target);
  const topic = clients.unique("topic");
  await createTopic(target, topic);
  try {
    await testRequests(clients);
    await testMutations(clients);
    await testBytes(clients, topic);
    await testConnections(clients);
  } finally {
    await clients.cleanUp();
    await deleteTopics(target, [topic]);
  }
}
