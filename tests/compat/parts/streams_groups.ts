/**
 * `streams_groups`: Kafka Streams with `group.protocol=streams` (KIP-1071). Each scenario starts
 * several JVMs, so none runs at small size. `COMPAT_STREAMS_SCENARIOS` selects some of them.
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
  for (const [, run] of report.sample(scenarios, 0, ([name]) => name)) await run(report, tools);
}
