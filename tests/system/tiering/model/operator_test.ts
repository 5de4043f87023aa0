/**
 * Whatever an operator does, no foreign object changes, no record within retention is deleted, and no
 * erased record returns. TIERING_HISTORIES runs more histories.
 */
import { integerVariable, scaled } from "../../../../lib/testing/runs.ts";
import { NODE_IDS } from "../../../sim/core/machine.ts";
import { TieredCluster } from "../tiered_cluster.ts";
import { Operator } from "./operator.ts";

const HISTORIES = integerVariable("TIERING_HISTORIES", scaled(8));
const STEPS = 12;

const config = {
  "log.retention.ms": "-1",
  "log.cleaner.enable": "true",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.dedupe.buffer.size": "2097152",
};

for (let seed = 1; seed <= HISTORIES; seed++) {
  const nodes = seed % 8 === 0 ? 3 : 1;
  TieredCluster.test(
    `operator history ${seed} on ${nodes} nodes matches the model`,
    { nodes, config, seed, timeoutMs: STEPS * 60_000 },
    (cluster) => new Operator(cluster, NODE_IDS.slice(0, nodes)).run(STEPS),
  );
}
