/** Measures the memory cost of an idle connection. */
import { type BareServer, withBareServer } from "../brokers/bare.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { withIdleConnections } from "../loads/generator.ts";
import { below, type Figure, RAW, Results } from "../results.ts";
import { inRoundsWithFreshBrokers, type Part, sleep } from "./part.ts";

const CONNECTIONS = 5000;
const KIB = 1024;
const KIB_MAX = 20;
const BARE_READ_BYTES = 1024;

/** The delay before memory is sampled. */
const SETTLE_MS = 5_000;

const PER_CONNECTION: Figure = {
  name: "resident memory per connection",
  unit: "KiB",
  target: below(KIB_MAX, `under ${KIB_MAX} KiB`),
};

async function kibPerConnection(
  { port, pid }: BareServer,
  sendsApiVersions: boolean,
): Promise<number> {
  await sleep(SETTLE_MS);
  const before = memoryUsage(pid).residentBytes;
  return await withIdleConnections(
    { port, connections: CONNECTIONS, sendsApiVersions },
    async () => {
      await sleep(SETTLE_MS);
      return (memoryUsage(pid).residentBytes - before) / CONNECTIONS / KIB;
    },
  );
}

export const connections: Part = async (context) => {
  const results = new Results(
    "Idle connections",
    `${CONNECTIONS} connections to a newly started process. Each sends one ApiVersions ` +
      "request and then stays idle. Raw is a minimal server on the same runtime with one " +
      `pending ${BARE_READ_BYTES} B read per connection.`,
    RAW,
  );
  await inRoundsWithFreshBrokers(context, async (broker) => {
    results.record(PER_CONNECTION, broker.name, await kibPerConnection(broker, true));
  });
  for (let round = 0; round < context.rounds; round++) {
    const bare = await withBareServer(BARE_READ_BYTES, (server) => kibPerConnection(server, false));
    results.record(PER_CONNECTION, RAW, bare);
  }
  return results;
};
