/**
 * Fault injection on a PostgreSQL source that feeds a PostgreSQL sink, on three nodes.
 * - `CONNECT_ROUNDS=3` injects every fault three times for each connector, in random order and often in pairs.
 * - `CONNECT_SEED=7` changes the random choices.
 * - `CONNECT_FAULT_NAMES="kill a node"` selects faults (comma-separated).
 * - `CONNECT_FEATURES=acls,encryption,compaction` enables these features.
 * - `CLUSTER_LOGS=DIR` saves the nodes' logs.
 */
import { assert } from "../../../lib/testing/assert.ts";
import { integerVariable, IS_FULL_SIZE } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { postgresTest } from "../../support/connect/postgres.ts";
import { between } from "../node_faults.ts";
import { type FaultName, FAULTS } from "./faults.ts";
import { type HistoryOptions, runHistory } from "./history.ts";
import { CONNECTORS, FEATURES } from "./pipeline.ts";

type Steps = HistoryOptions["steps"];

const DEFAULT_STEPS: Steps = [
  [["add a column", "source"], ["kill a worker", "sink"], ["crash PostgreSQL", "source"]],
  [["kill a node", "source"]],
  [["pause a connector", "source"], ["kill a PostgreSQL backend", "sink"]],
  [["restart a connector", "source"], ["reconfigure a connector", "sink"]],
];

/** Returns null if the variable is not set. */
function selection<T extends string>(variable: string, all: readonly T[]): T[] | null {
  const names = Deno.env.get(variable)?.split(",").filter(Boolean) as T[] | undefined;
  for (const name of names ?? []) assert(all.includes(name), `${variable}: unknown name ${name}`);
  return names ?? null;
}

function randomSteps(faults: readonly FaultName[], rounds: number, seed: number): Steps {
  const random = new SeededRandom(seed);
  const round = faults.flatMap((fault) => CONNECTORS.map((name) => [fault, name] as const));
  const left = Array.from({ length: rounds }, () => round).flat();
  const take = () => left.splice(between(random, 0, left.length), 1);
  const steps = [];
  while (left.length > 0) steps.push(random.fraction() < 0.5 ? take() : [...take(), ...take()]);
  return steps;
}

postgresTest(
  "connect: under faults, each change is streamed once and the sink's tables equal the source's",
  async () => {
    const seed = Number(Deno.env.get("CONNECT_SEED") ?? 1);
    const rounds = integerVariable("CONNECT_ROUNDS", IS_FULL_SIZE ? 1 : 0, 0);
    const all = Object.keys(FAULTS) as FaultName[];
    const faults = selection("CONNECT_FAULT_NAMES", all);
    const steps = rounds === 0 && faults === null
      ? DEFAULT_STEPS
      : randomSteps(faults ?? all, Math.max(1, rounds), seed);
    const features = selection("CONNECT_FEATURES", FEATURES) ?? [];
    console.log(await runHistory({ seed, features, steps }));
  },
);
