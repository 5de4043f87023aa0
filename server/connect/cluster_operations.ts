/** The requests that Connect sends as the node: creating its topics, and fencing the producers of tasks. */
import { createTopics, type TopicDefinition } from "../../client/admin/create_topic.ts";
import { failedTo } from "../../client/admin/requests.ts";
import { autoTopic } from "../../broker/handlers/shared/auto_topic_creation.ts";
import { TransactionRequests } from "../../client/producer/transaction_requests.ts";
import { migrationOf } from "../../cluster/mixed/migration.ts";
import { requireNoMigration } from "../../cluster/mixed/rules.ts";
import { CONNECT_TOPICS, connectTransactionalId } from "../../config/internal_topics.ts";
import { sleep } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type NodeParts, RUNTIME_CLIENT_ID } from "./node_parts.ts";

/** How long topic creation is retried, for example while too few brokers are available. */
const CREATE_MS_MAX = 15_000;
const CREATE_BACKOFF_MS = 250;
const METADATA_POLL_MS = 10;

/** The fencing producer starts no transaction, so any timeout that the broker accepts will do. */
const TRANSACTION_TIMEOUT_MS = 1;

export async function createConnectTopics(
  { services, host }: NodeParts,
  names = CONNECT_TOPICS,
): Promise<void> {
  const { clock, config } = services;
  const missing = () => names.filter((name) => !services.image.topicsByName.has(name));
  // A task runs on the leader of its status partition, which Kafka could be.
  if (missing().length > 0) {
    requireNoMigration("Takhin's Connect", migrationOf(services.image, services.raft.voters));
  }
  const deadlineMs = clock.monotonic() + CREATE_MS_MAX;
  using client = host.internalClient(RUNTIME_CLIENT_ID);
  while (missing().length > 0) {
    const topics = missing().map((name): TopicDefinition => {
      const { numPartitions: partitions, configs, ...topic } = autoTopic(name, config);
      return { ...topic, partitions, configs: configs.map(({ name, value }) => [name, value]) };
    });
    const failed = (await createTopics(client, topics, { timeoutMs: CREATE_MS_MAX }))
      .find(({ error }) => error !== null && error.errorName !== "TOPIC_ALREADY_EXISTS");
    if (failed?.error?.errorName === "POLICY_VIOLATION" || clock.monotonic() >= deadlineMs) {
      const error = failed?.error ??
        new KafkaError("REQUEST_TIMED_OUT", "this node's metadata does not have it yet");
      throw failedTo(`create topic ${(failed ?? topics[0]).name}`, error);
    }
    await sleep(clock, failed === undefined ? METADATA_POLL_MS : CREATE_BACKOFF_MS);
  }
}

/** Fences the producers of the tasks from `first` up to `end`, which is exclusive, and aborts their transactions. */
export async function fenceTasks(
  { host }: NodeParts,
  connector: string,
  first: number,
  end: number,
): Promise<void> {
  using client = host.internalClient(RUNTIME_CLIENT_ID);
  for (let task = first; task < end; task++) {
    const requests = await TransactionRequests.create(
      client,
      connectTransactionalId(connector, task),
    );
    await requests.initProducerId(TRANSACTION_TIMEOUT_MS);
  }
}
