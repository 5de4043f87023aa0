/** Saves the state that explains why a transactional application has stalled. */
import {
  describeProducersOn,
  describeTransactions,
  listTransactionsOn,
} from "../../../client/admin/transactions.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { emptyDirectory } from "../paths.ts";
import { type Check, CheckError } from "../report.ts";

/** Functions that return the contents of a file, by file name. */
export type Diagnostics = Readonly<Record<string, () => Promise<string>>>;

const jsonLines = (rows: readonly object[]): string =>
  rows.map((row) => `${JSON.stringify(row)}\n`).join("");

/** The coordinators' view of every transactional ID. */
async function transactions(bootstrapServers: string): Promise<string> {
  using cluster = new ClusterClient({ bootstrapServers, clientId: "diagnostics" });
  const rows = [];
  for (const node of await cluster.nodes()) {
    const { errorCode, transactionStates } = await listTransactionsOn(cluster, node);
    requireNoError(errorCode);
    const ids = transactionStates.map(({ transactionalId }) => transactionalId);
    rows.push(...await describeTransactions(cluster, node, ids));
  }
  return jsonLines(rows);
}

/** The partitions' view. A producer's transaction is open if `currentTxnStartOffset` is not -1. */
async function producers(bootstrapServers: string): Promise<string> {
  using cluster = new ClusterClient({ bootstrapServers, clientId: "diagnostics" });
  const rows = [];
  for (const { name: topic, partitions } of (await cluster.metadata(null)).topics) {
    for (const { partitionIndex } of partitions) {
      const [found] = await describeProducersOn(cluster, "leader", topic!, [partitionIndex]);
      if (found.errorCode !== 0) rows.push({ topic, ...found });
      rows.push(...found.activeProducers.map((each) => ({ topic, partitionIndex, ...each })));
    }
  }
  return jsonLines(rows);
}

/** A consumer group's state, members and lag, and both views of the transactions. */
export function brokerDiagnostics(
  tools: KafkaTools,
  bootstrap: string,
  group: string,
): Diagnostics {
  const describeGroup = async (view: string): Promise<string> => {
    const args = ["--bootstrap-server", bootstrap, "--describe", "--verbose", "--group", group];
    const { stdout, stderr } = await tools.run("kafka-consumer-groups", [...args, view]);
    return stdout + stderr;
  };
  return {
    "transactions.jsonl": () => transactions(bootstrap),
    "producers.jsonl": () => producers(bootstrap),
    "group-state.txt": () => describeGroup("--state"),
    "group-members.txt": () => describeGroup("--members"),
    "group-offsets.txt": () => describeGroup("--offsets"),
  };
}

/** Makes each step save the diagnostics in `directory` if it times out or otherwise fails. */
export function withDiagnostics(
  directory: string,
  diagnostics: Diagnostics,
  steps: Readonly<Record<string, Check>>,
): Record<string, Check> {
  const wrap = (step: Check): Check => async () => {
    try {
      return await step();
    } catch (cause) {
      await emptyDirectory(directory);
      for (const [name, collect] of Object.entries(diagnostics)) {
        const text = await collect().catch((error) => `not available: ${messageOf(error)}\n`);
        await Deno.writeTextFile(joinPath(directory, name), text);
      }
      throw new CheckError(`${messageOf(cause)}; diagnostics are in ${directory}`, { cause });
    }
  };
  return Object.fromEntries(Object.entries(steps).map(([name, step]) => [name, wrap(step)]));
}
