/** Measures what tiered storage costs, with MinIO as the object store. */
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { S3_SKIP_REASON } from "../../tests/support/s3_server.ts";
import { type Part, selectedLoads } from "../parts/part.ts";
import { UnsupportedError } from "../programs.ts";
import { Results } from "../results.ts";
import { measureClouds } from "./clouds.ts";
import { measureIdle } from "./idle.ts";
import { measureMemory } from "./memory.ts";
import { measureProduce } from "./produce.ts";
import { measureRead } from "./read.ts";
import { BASELINE, Setup } from "./setup.ts";

const CASES = [
  { name: "produce", measure: measureProduce },
  { name: "read", measure: measureRead },
  { name: "memory", measure: measureMemory },
  { name: "idle", measure: measureIdle },
  { name: "clouds", measure: measureClouds },
] as const;

export const tiered: Part = async (context) => {
  if (S3_SKIP_REASON !== null) throw new UnsupportedError(S3_SKIP_REASON);
  const cases = selectedLoads(context, CASES);
  if (cases.length === 0) {
    const names = CASES.map(({ name }) => name).join(", ");
    throw new ProgramError(`--only ${context.only} selects no case; valid cases are ${names}`);
  }
  const results = new Results(
    "Tiered storage",
    "MinIO runs on the same machine, without TLS. The records are JSON. The broker compresses " +
      "uncompressed batches for the store, and uploads LZ4 batches unchanged.",
    BASELINE,
  );
  for (const { name, measure } of cases) {
    const startMs = performance.now();
    await using setup = await Setup.create(context);
    await measure(setup, results);
    console.log(
      `tiered: measured ${name} in ${Math.round((performance.now() - startMs) / 1000)} s`,
    );
  }
  return results;
};
