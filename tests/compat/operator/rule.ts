/**
 * Wherever Kafka serves correct records, so does Takhin. Takhin never returns a wrong result, and
 * reports a loss if and only if there is one.
 */
import { requireSame, requireTrue } from "../report.ts";
import type { Observation, Step } from "./observe.ts";

type KafkaOutcome =
  | "serves everything"
  | "skips records"
  | "reuses offsets"
  | "stops retention"
  | "loses the committed offset"
  | "returns wrong results";

/** What a difference may allow. It cannot allow a wrong result or an unreported loss. */
type Deviation = `${Step} fails` | "serves fewer records";

/** A deliberate difference, which docs/reference/kafka-compatibility.md lists too. */
export interface Difference {
  readonly deviations: readonly Deviation[];
  readonly reason: string;
}

export interface Expectation {
  /** It proves that the action has had its effect (default: "serves everything"). */
  readonly kafka?: KafkaOutcome;
  readonly difference?: Difference;
}

/** What Takhin has reported since it started. */
export interface Reports {
  readonly errorLines: readonly string[];
  readonly problems: readonly { readonly code: string; readonly problem: string }[];
}

/** Returns a pattern for the partition that must be reported, or null if nothing is lost. */
export function lostPartition(topic: string, found: Observation): RegExp | null {
  if (found.missing.length > 0) return partitionOf(topic);
  return found.hasLostCommit ? /__consumer_offsets-\d/ : null;
}

const partitionOf = (topic: string): RegExp => new RegExp(`(?<![\\w-])${topic}-0\\b`);

/** Returns whether the log and `/health` name a partition. `/health` only counts offline ones. */
export function reportsOf(
  name: RegExp,
  { errorLines, problems }: Reports,
  isOffline: boolean,
): { inLog: boolean; inHealth: boolean } {
  return {
    inLog: errorLines.some((line) => name.test(line)),
    inHealth: problems.some(({ code, problem }) =>
      name.test(problem) || (isOffline && code === "replicasUnusable")
    ),
  };
}

export const isOffline = ({ served, errors }: Observation): boolean =>
  served.size === 0 && errors.has("fetch");

function outcomeOf(kafka: Observation): KafkaOutcome {
  const { wrong, missing, errors, hasLostCommit, reusesOffsets } = kafka;
  const isServing = errors.keys().every((step) => step === "retention");
  requireTrue(isServing, `Kafka fails: ${[...errors].join("; ")}`);
  if (errors.has("retention")) return "stops retention";
  if (wrong.length > 0) return "returns wrong results";
  if (reusesOffsets) return "reuses offsets";
  if (missing.length > 0) return "skips records";
  return hasLostCommit ? "loses the committed offset" : "serves everything";
}

/** Returns each deviation with its details. */
function deviationsOf(kafka: Observation, takhin: Observation): Map<Deviation, string> {
  const found = new Map<Deviation, string>();
  for (const [step, error] of takhin.errors) found.set(`${step} fails`, error);
  const withheld = [...kafka.served.difference(takhin.served)];
  if (withheld.length > 0) {
    found.set("serves fewer records", `${withheld.length}, from read_${withheld[0]}`);
  }
  return found;
}

/** Throws `CheckError` if the rule is broken. Returns a summary otherwise. */
export function requireRule(
  topic: string,
  { kafka: outcome = "serves everything", difference }: Expectation,
  { kafka, takhin, reports }: { kafka: Observation; takhin: Observation; reports: Reports },
): string {
  requireTrue(takhin.wrong.length === 0, `Takhin returns a wrong result: ${takhin.wrong[0]}`);
  requireTrue(!takhin.reusesOffsets, "Takhin reuses offsets");
  const lost = lostPartition(topic, takhin);
  const { inLog, inHealth } = reportsOf(lost ?? partitionOf(topic), reports, isOffline(takhin));
  requireTrue(
    inLog === (lost !== null) && inHealth === inLog,
    `Takhin has ${lost ? "a" : "no"} loss; error in its log: ${inLog}; in /health: ${inHealth}`,
  );
  const deviations = deviationsOf(kafka, takhin);
  const details = Array.from(deviations, ([what, detail]) => `${what} (${detail})`).join(", ");
  requireTrue(
    [...deviations.keys()].sort().join() === (difference?.deviations ?? []).toSorted().join(),
    `Takhin's deviations are [${details}], not [${difference?.deviations ?? ""}]`,
  );
  requireSame(outcomeOf(kafka), outcome, `Kafka's outcome (${kafka.wrong[0] ?? kafka.missing[0]})`);
  const ours = lost === null ? "serves everything" : "reports the loss";
  return `Kafka ${outcome}; Takhin ${ours}${
    difference ? `, and ${details}: ${difference.reason}` : ""
  }`;
}
