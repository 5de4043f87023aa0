/** Reports hanging transactions, and those whose outcome is in doubt. */
import type { ReportedTransaction } from "../../broker/transactions/transaction_monitor.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import type { Problem } from "../../services/host.ts";
import type { NodeView } from "./node_view.ts";

/** Further transactions are only counted. */
const LISTED_MAX = 20;

export interface TransactionHealthInput {
  readonly hangingPartitions: number;
  readonly inDoubtPartitions: number;
  readonly hanging: readonly ReportedTransaction[];
  readonly inDoubt: readonly ReportedTransaction[];
}

function countPartitions(all: readonly ReportedTransaction[]): number {
  return new Set(all.map(({ topic, partition }) => `${topic}-${partition}`)).size;
}

export function transactionHealthInput(
  { services }: Pick<NodeView, "services">,
): TransactionHealthInput {
  const { hanging, inDoubt } = services.transactionMonitor;
  return {
    hangingPartitions: countPartitions(hanging),
    inDoubtPartitions: countPartitions(inDoubt),
    hanging: hanging.slice(0, LISTED_MAX),
    inDoubt: inDoubt.slice(0, LISTED_MAX),
  };
}

function describe(partitions: number, listed: readonly ReportedTransaction[]): string {
  const names = listed.map(({ topic, partition, producerId, startOffset }) =>
    `${topic}-${partition} (producer ${producerId}, from offset ${startOffset})`
  );
  return pluralize(partitions, "partition") + (names.length > 0 ? `: ${names.join(", ")}` : "");
}

export function* transactionProblems(facts: TransactionHealthInput): Iterable<Problem> {
  const { hanging, hangingPartitions, inDoubt, inDoubtPartitions } = facts;
  if (hangingPartitions > 0) {
    const { topic = "TOPIC", partition = "N", startOffset = "OFFSET" } = hanging.at(0) ?? {};
    yield {
      code: "transactionHanging",
      values: { partitions: hangingPartitions },
      problem: "A hanging transaction blocks read_committed consumers and compaction in " +
        `${describe(hangingPartitions, hanging)}.`,
      remedy: 'Run "takhin transaction find-hanging", and abort each one that it lists, as in ' +
        `"takhin transaction abort --topic ${topic} --partition ${partition} ` +
        `--start-offset ${startOffset}". If a coordinator is unavailable, restore it first.`,
    };
  }
  if (inDoubtPartitions === 0) return;
  yield {
    code: "transactionInDoubt",
    values: { partitions: inDoubtPartitions },
    problem:
      "A transaction that was hanging, or open during a power failure, may have ended with " +
      `the wrong outcome in ${describe(inDoubtPartitions, inDoubt)}.`,
    remedy:
      "Check those records with read_uncommitted; the node's log has the outcome. To prevent " +
      "this, set log.flush.interval.messages=1. This problem clears after a day or a restart.",
  };
}
