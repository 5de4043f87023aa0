/**
 * `transactions`: consume-transform-produce on three partitions, with every client that supports
 * it, at both transaction versions. Processors are killed, fenced by a duplicate, and stalled past
 * their transaction timeout. The broker is killed (`kill -9`), if possible in each transaction
 * state. In the end, read_committed consumers must see the input exactly once, in order and without
 * partial transactions, and the committed offsets must equal the input's end offsets.
 *
 * - `COMPAT_TRANSACTIONS_RECORDS` and `COMPAT_TRANSACTIONS_KILLS` set the number of records and
 *   broker kills per transaction version. Use 500000 and 20 for a long run.
 * - `COMPAT_TRANSACTIONS_KINDS` selects clients, and `COMPAT_TRANSACTIONS_VERSIONS` transaction
 *   versions.
 * - `COMPAT_AGAINST=kafka` runs the checks against Apache Kafka.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { ListTransactions } from "../../../protocol/messages/66_list_transactions.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import { PARTITIONS, Pipeline } from "../transactions/pipeline.ts";
import { PROCESSOR_KINDS } from "../transactions/kinds.ts";

const SELECTED_KINDS = Deno.env.get("COMPAT_TRANSACTIONS_KINDS")?.split(",");
const VERSIONS = (Deno.env.get("COMPAT_TRANSACTIONS_VERSIONS") ?? "2,1").split(",").map(Number);

const numberFrom = (name: string, fallback: number) => Number(Deno.env.get(name) ?? fallback);

const RECORDS = numberFrom("COMPAT_TRANSACTIONS_RECORDS", 15_000);
const RECORDS_SMALL = 2_000;
const KILLS = numberFrom("COMPAT_TRANSACTIONS_KILLS", 2);

const CONFIG = {
  "offsets.topic.num.partitions": "6",
  "transaction.state.log.num.partitions": "6",
  // Expire the sessions and transactions of killed members quickly.
  "group.min.session.timeout.ms": "1000",
  "group.consumer.min.session.timeout.ms": "1000",
  "group.consumer.session.timeout.ms": "3000",
  "group.consumer.min.heartbeat.interval.ms": "100",
  "group.consumer.heartbeat.interval.ms": "300",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
};

/** The transaction states in which the broker is killed, in order. */
const STATES = ["Ongoing", "PrepareCommit", "CompleteCommit", "PrepareAbort", "CompleteAbort"];
/** How long to wait for such a state before killing the broker anyway. */
const STATE_WAIT_MS = 2_000;

/** Interval for polling the processors' progress. */
const POLL_INTERVAL_MS = 100;
/** Timeout for reaching the progress at which the next fault is injected. */
const EVENT_TIMEOUT_MS = 180_000;

/** How often each transaction state was observed immediately before a kill. */
type StateCounts = Map<string, number>;

export async function transactions(report: Report, tools: KafkaTools): Promise<void> {
  await moveRecords("transactions", 1, report, tools);
}

/** Runs the scenario on a cluster with the given number of nodes. */
export async function moveRecords(
  part: string,
  nodes: number,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  const directory = await emptyDirectory(dataDirectory(part));
  await using broker = await BrokerUnderTest.start(directory, CONFIG, nodes);
  const versions = report.sample(VERSIONS, 1, (version) => `transaction.version ${version}`);
  for (const version of versions) await phase(version, directory, broker, report, tools);
  await report.check("the broker shuts down gracefully", () => broker.stop());
}

async function phase(
  version: number,
  directory: string,
  broker: BrokerUnderTest,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  const selected = PROCESSOR_KINDS[version].filter(({ name }) =>
    SELECTED_KINDS?.includes(name) ?? true
  );
  const kinds = report.sample(selected, 1, ({ name }) => name);
  const records = Math.ceil((report.isSmall ? RECORDS_SMALL : RECORDS) / kinds.length);
  const pipelines = kinds.map((kind) =>
    new Pipeline(kind, version, records, () => broker.bootstrap, directory)
  );
  const at = `at transaction.version ${version}`;
  try {
    await report.checkInOrder({
      [`the input is produced ${at}`]: async () => {
        const address = ["--bootstrap-server", broker.bootstrap];
        const feature = ["--feature", `transaction.version=${version}`];
        if (version < 2) {
          await tools.mustRun("kafka-features", [...address, "downgrade", ...feature]);
        }
        for (const { input, output } of pipelines) {
          for (const topic of [input, output]) {
            const topicArgs = ["--topic", topic, "--partitions", String(PARTITIONS)];
            await tools.mustRun("kafka-topics", [...address, "--create", ...topicArgs]);
          }
        }
        for (const pipeline of pipelines) await pipeline.fill();
      },
      [`movers and the broker are killed ${at}`]: async () => {
        for (const pipeline of pipelines) pipeline.start();
        const stateCounts: StateCounts = new Map();
        await injectFaults(pipelines, broker, stateCounts);
        for (const pipeline of pipelines) await pipeline.finish();
        const states = [...stateCounts].map(([state, count]) => `${state} ${count}`).join(", ");
        return `${KILLS} broker kills; transaction states at the kills: ${states}`;
      },
    });
    for (const pipeline of pipelines) {
      await report.check(`${pipeline.name} moves every record exactly once ${at}`, async () => {
        const { aborted, failedTransactions, stalls, failures } = pipeline.counts;
        return `${await pipeline
          .checkExactlyOnce()}; movers: ${failures} failed, ${stalls} stalled; ` +
          `transactions: ${aborted} aborted, ${failedTransactions} failed`;
      });
    }
    await report.check(`no transaction stays open ${at}`, () => requireAllEnded(broker.bootstrap));
    await report.check(`the output is unchanged after another kill ${at}`, async () => {
      await broker.killAndStart();
      for (const pipeline of pipelines) await pipeline.checkExactlyOnce();
    });
  } finally {
    for (const pipeline of pipelines) await pipeline[Symbol.asyncDispose]();
  }
}

/**
 * The faults for a processor: kill it, fence it with a duplicate, or stall it past its transaction
 * timeout.
 */
const PROCESSOR_FAULTS: readonly ((pipeline: Pipeline, slot: number) => Promise<void> | void)[] = [
  (pipeline, slot) => pipeline.killOne(slot),
  (pipeline, slot) => pipeline.startDuplicate(slot),
  (pipeline, slot) => pipeline.stall(slot),
];

/**
 * Injects all faults as processing advances. Processor faults follow their pipeline's progress.
 */
async function injectFaults(
  pipelines: readonly Pipeline[],
  broker: BrokerUnderTest,
  stateCounts: StateCounts,
): Promise<void> {
  const injectProcessorFaults = async (pipeline: Pipeline) => {
    const count = Math.max(KILLS, PROCESSOR_FAULTS.length);
    for (let i = 0; i < count; i++) {
      await waitForProgress([pipeline], (i + 0.5) / (count + 1));
      await PROCESSOR_FAULTS[i % PROCESSOR_FAULTS.length](pipeline, i);
    }
  };
  const injectBrokerFaults = async () => {
    for (let i = 0; i < KILLS; i++) {
      await waitForProgress(pipelines, (i + 1) / (KILLS + 1));
      await waitForState(STATES[i % STATES.length], broker.bootstrap, stateCounts);
      await broker.killAndStart();
    }
  };
  await Promise.all([...pipelines.map(injectProcessorFaults), injectBrokerFaults()]);
}

/** Waits until the pipelines have moved the given fraction of their records. */
async function waitForProgress(pipelines: readonly Pipeline[], fraction: number): Promise<void> {
  const total = pipelines.reduce((sum, pipeline) => sum + pipeline.total, 0);
  const due = Math.floor(total * fraction);
  const names = pipelines.map(({ name }) => name).join(", ");
  await eventually(`${due} of ${total} records are moved by ${names}`, async (observe) => {
    for (const pipeline of pipelines) pipeline.throwIfFailed();
    const moved = await Promise.all(pipelines.map((pipeline) => pipeline.progress()));
    const sum = moved.reduce<number>((all, each) => all + (each ?? 0), 0);
    observe(String(sum));
    if (sum >= due) return true;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }, EVENT_TIMEOUT_MS);
}

/** Returns the state of every transactional ID, as reported by its coordinator. */
async function statesOf(client: ClusterClient): Promise<string[]> {
  const nodes = await client.nodes();
  const responses = await Promise.all(
    nodes.map((node) => client.sendToNode(node, ListTransactions, {})),
  );
  return responses.flatMap(({ transactionStates }) =>
    transactionStates.map(({ transactionState }) => transactionState)
  );
}

/**
 * Polls until a transaction is in the given state or the wait times out, and counts the last
 * observed states.
 */
async function waitForState(
  state: string,
  bootstrapServers: string,
  stateCounts: StateCounts,
): Promise<void> {
  const end = performance.now() + STATE_WAIT_MS;
  let states: string[] = [];
  using client = new ClusterClient({ bootstrapServers, clientId: "states" });
  while (!states.includes(state) && performance.now() < end) states = await statesOf(client);
  for (const each of states) stateCounts.set(each, (stateCounts.get(each) ?? 0) + 1);
}

async function requireAllEnded(bootstrapServers: string): Promise<string> {
  using client = new ClusterClient({ bootstrapServers, clientId: "states" });
  return await eventually("all transactions are complete", async (observe) => {
    const states = await statesOf(client);
    observe(states.join(", "));
    requireTrue(states.length > 0, "no transactions found");
    const isOpen = states.some((state) => /Ongoing|Prepare/.test(state));
    return isOpen ? undefined : `${states.length} transactional IDs`;
  });
}
