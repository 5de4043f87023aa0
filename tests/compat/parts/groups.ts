/**
 * `groups`: each client runs a group of three members on 12 partitions with 200,000 records, while
 * members join, leave and are killed, and the broker restarts.
 *
 * `COMPAT_AGAINST=kafka` runs the checks against Apache Kafka. `COMPAT_GROUPS_KINDS` is a
 * comma-separated list of the clients to run.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { checkHistory } from "../groups/history_checker.ts";
import { CLIENT_KINDS, type ClientKind } from "../groups/kinds.ts";
import { findPartitionMoves, type PhaseMoves } from "../groups/moves.ts";
import { type Outcome, runScenario } from "../groups/scenario.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { CheckError, type Report, requireTrue } from "../report.ts";
import { isKafka } from "../tested_broker.ts";

/** Groups spend most of their time waiting, so several run concurrently. */
const CONCURRENT_GROUPS = 2;

/** The number of clients that run at small size. */
const KINDS_SMALL = 1;

const RECORDS_MIN = { small: 20_000, full: 200_000 };

/** The maximum number of violations in an error message. */
const SHOWN_MAX = 3;

export async function groups(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("groups"));
  const chosen = Deno.env.get("COMPAT_GROUPS_KINDS")?.split(",");
  const pending = chosen === undefined
    ? report.sample(CLIENT_KINDS, KINDS_SMALL, ({ name }) => name)
    : CLIENT_KINDS.filter(({ name }) => chosen.includes(name));
  requireTrue(pending.length > 0, `no client is named ${chosen}`);
  if (isKafka) report.note("the broker is Apache Kafka");
  const runSome = async () => {
    for (let kind = pending.shift(); kind !== undefined; kind = pending.shift()) {
      const clientDirectory = await emptyDirectory(
        joinPath(directory, kind.name.replaceAll(" ", "-")),
      );
      await checkClient(kind, 1, clientDirectory, report, tools);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_GROUPS }, runSome));
}

export async function checkClient(
  kind: ClientKind,
  nodes: number,
  directory: string,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  const { name } = kind;
  const startMs = performance.now();
  let outcome: Outcome | undefined;
  await report.check(`${name}: the group completes the scenario`, async () => {
    const recordsMin = report.isSmall ? RECORDS_MIN.small : RECORDS_MIN.full;
    outcome = await runScenario({ kind, nodes, recordsMin, directory, tools });
    return `${Math.round((performance.now() - startMs) / 1000)} s`;
  });
  if (outcome === undefined) return;
  const { history, committed } = outcome;
  const { missed, duplicates, owners, commits, redeliveries } = checkHistory(history);
  const moves = findPartitionMoves(history);
  const check = (what: string, violations: readonly string[], detail: string) =>
    report.check(`${name}: ${what}`, () => requireNone(violations, detail));
  await check("no record is missed", missed, `${history.records} records`);
  const repeated = redeliveries.reduce((sum, count) => sum + count, 0);
  await check(
    "only uncommitted records are redelivered",
    duplicates,
    `${repeated} redelivered`,
  );
  await check("each partition has one owner at a time, and only the owner consumes it", owners, "");
  await check("no acknowledged commit is lost", commits, "");
  await report.check(`${name}: the final lag is zero`, () => committed);
  if (kind.isIncremental) await checkIncrementalRebalances(name, moves, report);
  for (const [i, each] of moves.entries()) {
    report.note(`${name}: ${lineOf(each, redeliveries[i], kind.isIncremental)}`);
  }
}

/**
 * Checks that members retain and keep consuming their unmoved partitions in rebalances without a
 * broker fault.
 */
async function checkIncrementalRebalances(
  name: string,
  moves: readonly PhaseMoves[],
  report: Report,
): Promise<void> {
  const rebalances = moves.filter(({ phase }) => phase.fault !== "broker");
  await report.check(
    `${name}: members keep consuming retained partitions`,
    () => {
      requireNone(rebalances.flatMap(({ returned }) => returned), "");
      const meanwhile = rebalances.reduce((sum, each) => sum + each.consumedMeanwhile, 0);
      requireTrue(
        meanwhile > 0,
        "no record of a retained partition was consumed during any rebalance",
      );
      return `${meanwhile} records during rebalances`;
    },
  );
}

function requireNone(violations: readonly string[], detail: string): string {
  if (violations.length === 0) return detail;
  const shown = violations.slice(0, SHOWN_MAX).join("; ");
  throw new CheckError(`${violations.length} violations: ${shown}`);
}

function lineOf(
  { phase, moved, returned, consumedMeanwhile }: PhaseMoves,
  redeliveries: number,
  isIncremental: boolean,
): string {
  const details = [`${moved} partitions moved`];
  if (returned.length > 0) {
    details.push(`${returned.length} released and reassigned to the same member`);
  }
  if (redeliveries > 0) details.push(`${redeliveries} records redelivered`);
  if (isIncremental) details.push(`${consumedMeanwhile} records consumed from retained partitions`);
  return `${phase.name} (${((phase.to - phase.from) / 1e6).toFixed(1)} s): ${details.join(", ")}`;
}
