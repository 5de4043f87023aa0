/**
 * Transactional applications and read_committed consumers run against a single node that is killed
 * in every state of the transaction coordinator. The logs are then compared with the responses that
 * the producers received.
 */
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { TransactionHistory } from "../../clients/transaction_history.ts";
import { NO_FAULTS, UnreliableClient } from "../../clients/unreliable_client.ts";
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import { CrashingNode, NODE_ID } from "../../faults/crashing_node.ts";
import { Application, TRANSIENT_TOPIC } from "./application.ts";
import { EXHAUSTED_ID, type PreparedDisk } from "./prepared_disk.ts";
import { TransactionChecker } from "./transaction_checker.ts";

const TRANSACTIONAL_IDS = [EXHAUSTED_ID, "t1", "t2"];
const TRANSACTIONS_PER_ID = 10;

const POLL_INTERVAL_MS = 20;

/** How long the transient topic exists, and how long it stays deleted. */
const EXISTS_MS_MAX = 200;
const DELETED_MS_MAX = 30;

async function recreateTopic(sim: Simulation, admin: UnreliableClient): Promise<void> {
  await sim.sleep(sim.between(1, EXISTS_MS_MAX));
  await admin.request(DeleteTopics, 5, { topicNames: [TRANSIENT_TOPIC], timeoutMs: 1000 });
  await sim.sleep(sim.between(1, DELETED_MS_MAX));
  await admin.request(CreateTopics, 5, {
    topics: [{ name: TRANSIENT_TOPIC, numPartitions: 1, replicationFactor: 1 }],
    timeoutMs: 1000,
  });
}

async function runWorkload(sim: Simulation, node: CrashingNode): Promise<void> {
  const createClient = () => new UnreliableClient(node.createClient(), NODE_ID, NO_FAULTS);
  const history = new TransactionHistory();
  const applications = TRANSACTIONAL_IDS.map((id) =>
    new Application(sim, node, history, id, TRANSACTIONS_PER_ID)
  );
  const groups = new Map(
    applications.map(({ transactionalId, groupId }) => [transactionalId, groupId]),
  );
  const checker = new TransactionChecker(sim, createClient(), history, groups);
  const admin = createClient();
  let isDone = false;
  const repeat = async (work: () => Promise<void>) => {
    while (!isDone) await work();
  };
  const producing = sim.watch(
    Promise.all(applications.map((application) => application.run())).then(() => {
      isDone = true;
    }),
  );
  const polling = sim.watch(repeat(async () => {
    await checker.poll();
    await sim.sleep(POLL_INTERVAL_MS);
  }));
  const recreating = sim.watch(repeat(() => recreateTopic(sim, admin)));
  await repeat(() => node.runUntilCrash(producing));
  await node.runWithoutCrash(async () => {
    await Promise.all([polling, recreating]);
    await checker.check();
  });
}

/** Runs one history and returns its event log. Throws `InvariantViolationError`. */
export async function simulateCoordinatorCrashes(
  seed: number,
  { files, endMs }: PreparedDisk,
  counts: EventCounts,
): Promise<string> {
  const sim = new Simulation(seed, counts, endMs);
  const node = new CrashingNode(sim, files.copy());
  const replay = `TRANSACTION_SEED=${seed} TRANSACTION_RUNS=1`;
  try {
    return await runHistory(sim, replay, runWorkload(sim, node));
  } finally {
    node.abandon();
  }
}
