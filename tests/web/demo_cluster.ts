/** A three-broker cluster with the workload of a small online shop, for the documentation's screenshots. */
import { setTimeout as sleep } from "node:timers/promises";
import { systemRandom } from "../../lib/random.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ReservedPorts } from "../../server/local_cluster/free_ports.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import { NodeProcess } from "../support/processes/node_process.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";

const NODE_IDS = [1, 2, 3];
const RETRIES = 20;
const SEND_INTERVAL_MS = 1_000;
const COMMIT_INTERVAL_MS = 2_000;
const CUSTOMERS = 900;

const random = new SeededRandom(7);
const between = (min: number, max: number) => min + Math.floor(random.fraction() * (max - min));
const pick = <T>(values: readonly T[]) => values[between(0, values.length)];

interface TopicLoad {
  readonly name: string;
  readonly partitions: number;
  /** The average; the actual rate drifts around it. */
  readonly recordsPerSecond: number;
  readonly value: (sequence: number, customer: number) => object;
}

const TOPICS: readonly TopicLoad[] = [
  {
    name: "orders",
    partitions: 6,
    recordsPerSecond: 40,
    value: (sequence, customer) => ({
      id: 481_000 + sequence,
      status: pick(["created", "paid", "packed", "shipped"]),
      total: between(500, 90_000) / 100,
      customer: { id: customer, country: pick(["DE", "FR", "CN", "BR", "US"]) },
    }),
  },
  {
    name: "orders.dlq",
    partitions: 1,
    recordsPerSecond: 0.2,
    value: (sequence) => ({ orderId: 481_000 + sequence, error: "out of stock" }),
  },
  {
    name: "payments",
    partitions: 3,
    recordsPerSecond: 25,
    value: (id) => ({ id, method: pick(["card", "transfer"]), amount: between(500, 90_000) / 100 }),
  },
  {
    name: "page-views",
    partitions: 6,
    recordsPerSecond: 220,
    value: () => ({ path: `/products/${between(1, 5_000)}`, durationMs: between(200, 30_000) }),
  },
  {
    name: "shipments",
    partitions: 3,
    recordsPerSecond: 12,
    value: (id) => ({ id, parcels: between(1, 4) }),
  },
  {
    name: "inventory.changes",
    partitions: 3,
    recordsPerSecond: 60,
    value: () => ({ sku: `sku-${between(1, 5_000)}`, change: -between(1, 4) }),
  },
  {
    name: "customers",
    partitions: 3,
    recordsPerSecond: 2,
    value: (_, id) => ({ id, tier: pick(["basic", "plus"]) }),
  },
];

interface GroupLoad {
  readonly groupId: string;
  readonly topics: readonly string[];
  readonly members: number;
  /** The processing time per record. */
  readonly delayMs?: number;
}

const GROUPS: readonly GroupLoad[] = [
  // Two members handle about 28 records per second, so this group's lag grows.
  { groupId: "billing", topics: ["orders"], members: 2, delayMs: 70 },
  { groupId: "analytics", topics: ["page-views", "payments"], members: 1 },
  { groupId: "warehouse", topics: ["orders", "shipments", "inventory.changes"], members: 1 },
];

type Kafka = ReturnType<typeof kafkaJs>;

async function startBrokers(resources: AsyncDisposableStack): Promise<NodeProcess[]> {
  const directory = resources.use(await TemporaryDirectory.create());
  const ports = resources.use(ReservedPorts.find([0, 1, 2, 3, 4, 5], systemRandom));
  const client = (id: number) => `127.0.0.1:${ports.first + id - 1}`;
  const controller = (id: number) => `127.0.0.1:${ports.first + NODE_IDS.length + id - 1}`;
  const common = {
    "cluster.id": randomUuid(systemRandom),
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": NODE_IDS.map((id) => `${id}@${controller(id)}`).join(),
    "offsets.topic.num.partitions": "3",
    "takhin.http.address": "127.0.0.1:0",
  };
  const nodes: NodeProcess[] = [];
  for (const id of NODE_IDS) {
    const listeners = `PLAINTEXT://${client(id)},CONTROLLER://${controller(id)}`;
    const settings = { ...common, "node.id": String(id), listeners };
    const dataDirectory = directory.join(`broker-${id}`);
    nodes.push(resources.use(NodeProcess.launch({ dataDirectory, settings })));
  }
  await Promise.all(nodes.map((node) => node.logged("takhin is ready")));
  return nodes;
}

async function createTopics(kafka: Kafka): Promise<void> {
  const admin = kafka.admin();
  await admin.connect();
  try {
    await admin.createTopics({
      waitForLeaders: false,
      topics: TOPICS.map(({ name, partitions }) => ({
        topic: name,
        numPartitions: partitions,
        replicationFactor: NODE_IDS.length,
      })),
    });
  } finally {
    await admin.disconnect();
  }
}

async function produceUntil(kafka: Kafka, signal: AbortSignal): Promise<void> {
  const producer = kafka.producer({ allowAutoTopicCreation: false });
  await producer.connect();
  try {
    let sequence = 0;
    let load = 1;
    while (!signal.aborted) {
      load = Math.max(0.6, Math.min(1.5, load + (random.fraction() - 0.5) * 0.15));
      const topicMessages = TOPICS.map(({ name, recordsPerSecond, value }) => {
        const expected = recordsPerSecond * load * SEND_INTERVAL_MS / 1000;
        const messages = Array.from({ length: Math.floor(expected + random.fraction()) }, () => {
          const customer = between(1, CUSTOMERS);
          return { key: `c-${customer}`, value: JSON.stringify(value(sequence++, customer)) };
        });
        return { topic: name, messages };
      }).filter(({ messages }) => messages.length > 0);
      await Promise.all([producer.sendBatch({ topicMessages }), sleep(SEND_INTERVAL_MS)]);
    }
  } finally {
    await producer.disconnect();
  }
}

async function startConsumer(
  resources: AsyncDisposableStack,
  kafka: Kafka,
  { groupId, topics, delayMs }: GroupLoad,
): Promise<void> {
  // With small fetches, a slow member alternates between its partitions.
  const limits = delayMs === undefined ? {} : { maxBytesPerPartition: 4_096 };
  const consumer = kafka.consumer({ groupId, ...limits });
  await consumer.connect();
  resources.defer(() => consumer.disconnect());
  await consumer.subscribe({ topics: [...topics], fromBeginning: true });
  await consumer.run({
    autoCommitInterval: COMMIT_INTERVAL_MS,
    eachMessage: async () => {
      if (delayMs !== undefined) await sleep(delayMs);
    },
  });
}

/** Starts the cluster and its clients. They run until `resources` is disposed. */
export async function startDemoCluster(resources: AsyncDisposableStack): Promise<NodeProcess[]> {
  const nodes = await startBrokers(resources);
  const kafka = kafkaJs(nodes[0].address, RETRIES);
  await createTopics(kafka);
  await Promise.all(
    GROUPS.flatMap((group) =>
      Array.from({ length: group.members }, () => startConsumer(resources, kafka, group))
    ),
  );
  const stop = new AbortController();
  // A failure is reported on disposal, so that the brokers are still stopped.
  const producing = Promise.allSettled([produceUntil(kafka, stop.signal)]);
  resources.defer(async () => {
    stop.abort();
    const [result] = await producing;
    if (result.status === "rejected") throw result.reason;
  });
  return nodes;
}
