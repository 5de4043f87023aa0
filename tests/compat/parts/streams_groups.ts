/**
 * `streams_groups`: Kafka Streams with `group.protocol=streams` (KIP-1071). The small size runs
 * only `tool`, because the others start several JVMs. `COMPAT_STREAMS_SCENARIOS` selects scenarios.
 */
import type { KafkaTools } from "../kafka_tools.ts";
import type { Report } from "../report.ts";
import { moveDirectory } from "../streams_groups/directory.ts";
import { survivesKills } from "../streams_groups/failover.ts";
import { compareTool } from "../streams_groups/tool.ts";

const SCENARIOS = { tool: compareTool, directory: moveDirectory, failover: survivesKills };

export async function streamsGroups(report: Report, tools: KafkaTools): Promise<void> {
  const selected = Deno.env.get("COMPAT_STREAMS_SCENARIOS")?.split(",");
  const scenarios = Object.entries(SCENARIOS).filter(([name]) => selected?.includes(name) ?? true);
  for (const [name, run] of scenarios) {
    if (report.isSmall && name !== "tool") report.notRun(name);
    else await run(report, tools);
  }
}
