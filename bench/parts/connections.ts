/** Measures the memory cost of an idle connection. */
import { sleep } from "../../tests/support/sleep.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { withIdleConnections } from "../loads/generator.ts";
import { below, type Figure, Results } from "../results.ts";
import { inRoundsWithFreshBrokers, type Part } from "./part.ts";

const CONNECTIONS = 5000;
const KIB = 1024;
const KIB_MAX = 20;

/** The delay before memory is sampled. */
const SETTLE_MS = 5_000;

const PER_CONNECTION: Figure = {
  name: "resident memory per connection",
  unit: "KiB",
  target: below(KIB_MAX, `under ${KIB_MAX} KiB`),
};

export const connections: Part = async (context) => {
  const results = new Results(
    "Idle connections",
    `${CONNECTIONS} connections to a new broker (one round). Each sends one ApiVersions request ` +
      "and then stays idle.",
  );
  await inRoundsWithFreshBrokers({ ...context, rounds: 1 }, async ({ name, port, pid }) => {
    await sleep(SETTLE_MS);
    const before = memoryUsage(pid).residentBytes;
    await withIdleConnections({ port, connections: CONNECTIONS }, async () => {
      await sleep(SETTLE_MS);
      const added = memoryUsage(pid).residentBytes - before;
      results.record(PER_CONNECTION, name, added / CONNECTIONS / KIB);
    });
  });
  return results;
};
