/**
 * Throttling of clients that exceed their quotas. Throttle times that depend only on sizes must
 * match to the millisecond. Those that depend on the time between requests have a tolerance of one
 * second.
 */
import { createTopic, deleteTopics } from "../topics_setup.ts";
import type { Target } from "../target.ts";
import { askBytes } from "./bytes.ts";
import { askConnections } from "./connections.ts";
import { askMutations } from "./mutations.ts";
import { askRequests } from "./requests.ts";
import { ThrottledClients } from "./throttled_clients.ts";

export async function askThrottling(target: Target): Promise<void> {
  const clients = new ThrottledClients(target);
  const topic = clients.own("topic");
  await createTopic(target, topic);
  try {
    await askRequests(clients);
    await askMutations(clients);
    await askBytes(clients, topic);
    await askConnections(clients);
  } finally {
    await clients.cleanUp();
    await deleteTopics(target, [topic]);
  }
}
