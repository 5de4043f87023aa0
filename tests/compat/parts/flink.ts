/**
 * `flink`: an exactly-once job crashes while it commits a checkpoint, and the broker is killed. The
 * restored job must commit that checkpoint's transactions with their stored producer IDs, and abort
 * the later ones.
 */
import { listTransactionsOn } from "../../../client/admin/transactions.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import {
  committedRecords,
  committedValues,
  produceValues,
} from "../../support/client/topic_contents.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { addTopic } from "../../support/topics.ts";
import { installJavaProgram } from "../install/build.ts";
import { cached, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";

const NAMING_STRATEGIES = ["INCREMENTING", "POOLING"];
const PARTITIONS = 3;
/** At the job's pace before its crash, these last for over two minutes. */
const RECORDS_PER_PARTITION = 30_000;
const HEAP_MIB = 512;

/** Returns the values of all partitions. */
async function fillInput(client: ClusterClient): Promise<string[]> {
  const partitions = Array.from(
    { length: PARTITIONS },
    (_, partition) => Array.from({ length: RECORDS_PER_PARTITION }, (_, i) => `${partition}-${i}`),
  );
  for (const [partition, values] of partitions.entries()) {
    await produceValues(client, "input", values, partition);
  }
  return partitions.flat();
}

function countOpenTransactions(client: ClusterClient): Promise<number> {
  return client.withRetries(async () => {
    const node = await client.coordinator("any", "transaction");
    const { errorCode, transactionStates } = await listTransactionsOn(client, node, 0);
    requireNoError(errorCode);
    return transactionStates.length;
  });
}

async function crashAndRestore(strategy: string): Promise<string> {
  const directory = await emptyDirectory(dataDirectory(`flink/${strategy}`));
  // The input has timestamps that are years old.
  await using broker = await BrokerUnderTest.start(directory, { "log.retention.ms": "-1" });
  using client = new ClusterClient({ bootstrapServers: broker.bootstrap });
  for (const topic of ["input", "output"]) {
    await addTopic(client, topic, { partitions: PARTITIONS });
  }
  const expected = await fillInput(client);
  const state = await emptyDirectory(joinPath(directory, "checkpoints"));
  const startJob = (parallelism: number, ...checkpoint: string[]): RunningProgram =>
    new RunningProgram("Flink", [
      ...javaCommand(HEAP_MIB, "info", [], `${cached("flink")}:${cached("flink")}/*`),
      ...["FlinkCopy", broker.bootstrap, "input", "output", strategy],
      ...[String(parallelism), state, ...checkpoint],
    ], { logPath: joinPath(directory, "flink.log") });

  await using crashed = startJob(PARTITIONS);
  const [, checkpoint] = (await crashed.waitForLine(/^halted /)).split(" ");
  await crashed.waitForExit();
  await broker.killAndStart();
  // The restore must abort the transaction of the first subtask, and commit those of the others.
  await eventually(
    "the broker has loaded an open transaction for each subtask",
    async (observe) => {
      const open = await countOpenTransactions(client);
      observe(`${open} open transactions`);
      return open === PARTITIONS || undefined;
    },
  );

  await using restored = startJob(PARTITIONS - 1, checkpoint);
  await eventually("the job has copied all records and ended its transactions", async (observe) => {
    if (restored.hasExited) throw restored.error("failed");
    const { length } = await committedRecords(client, "output", { waitsForMarkers: false });
    const stillOpen = await countOpenTransactions(client);
    observe(`${length} records, ${stillOpen} open transactions`);
    return length >= expected.length && stillOpen === 0 || undefined;
  });
  const found = await committedValues(client, "output");
  requireSame(found.sort().join("\n"), expected.sort().join("\n"), "the sorted output");
  return `${found.length} records`;
}

export async function flink(report: Report): Promise<void> {
  const log = (line: string): void => report.note(line);
  await installJavaProgram("flink", "flink.xml", "../support/flink/FlinkCopy.java", log);
  for (const strategy of report.sample(NAMING_STRATEGIES, 1)) {
    await report.check(
      `with ${strategy} IDs, a restore with fewer subtasks writes each record once`,
      () => crashAndRestore(strategy),
    );
  }
}
