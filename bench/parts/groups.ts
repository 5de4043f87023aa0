/** Measures the cost of many consumer groups whose members only send heartbeats. */
import { sleep } from "../../tests/support/sleep.ts";
import { cpuSeconds, memoryUsage } from "../brokers/process_usage.ts";
import { withGroups } from "../loads/group_members.ts";
import { below, Results } from "../results.ts";
import { type Part, scaled, withBrokers } from "./part.ts";

const LOAD = { groups: 1000, membersPerGroup: 3, heartbeatIntervalMs: 3000 } as const;
const MEASURED_MS = 12_000;
const CPU_PERCENT_MAX = 15;

export const groups: Part = async (context) => {
  const measuredMs = scaled(context, MEASURED_MS);
  const results = new Results(
    "Groups",
    `${LOAD.groups} classic consumer groups with ${LOAD.membersPerGroup} members each. Every ` +
      "member has a dedicated connection and sends a heartbeat every " +
      `${LOAD.heartbeatIntervalMs / 1000} s. Measured once, for ${measuredMs / 1000} s.`,
  );
  const core = {
    name: "CPU",
    unit: "% of a core",
    target: below(CPU_PERCENT_MAX, `under ${CPU_PERCENT_MAX} %`),
  };
  await withBrokers(context, async (brokers) => {
    for (const broker of brokers) {
      const { result, heartbeats } = await withGroups(broker, LOAD, async () => {
        const before = cpuSeconds(broker.pid);
        const startMs = performance.now();
        await sleep(measuredMs);
        const seconds = (performance.now() - startMs) / 1000;
        return { seconds, cpu: cpuSeconds(broker.pid) - before };
      });
      results.record(core, broker.name, (result.cpu / result.seconds) * 100);
      const rate = {
        name: "heartbeat responses",
        unit: "1/s",
        digits: 0,
        better: "neither",
      } as const;
      results.record(rate, broker.name, heartbeats / result.seconds);
      const resident = memoryUsage(broker.pid).residentBytes / (1024 * 1024);
      results.record({ name: "resident memory", unit: "MiB", digits: 0 }, broker.name, resident);
    }
  });
  return results;
};
