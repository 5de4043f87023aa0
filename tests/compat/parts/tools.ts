/**
 * `tools`: runs Kafka's command-line tools against both brokers and compares the output. Then each
 * broker opens the other's log directory.
 */
import type { KafkaTools } from "../kafka_tools.ts";
import { withPair } from "../pair.ts";
import type { Report } from "../report.ts";
import { SHARE_PAIR_CONFIG, shareTools } from "../share/tools.ts";
import { exchangeDirectories, writeRecords } from "./exchange.ts";
import { GROUP_PAIR_CONFIG, groupTools } from "./group_tools.ts";
import { logDirTools } from "./log_dir_tools.ts";
import { COMMAND_FILES, TOOL_COMMANDS } from "./tool_commands.ts";
import { transactionTools } from "./transaction_tools.ts";
import { commandFile, ToolPair } from "./tool_pair.ts";

/** The sections after the basic commands. One of them runs at small size. */
const SECTIONS = [
  "groups",
  "share groups",
  "transactions",
  "replica moves",
  "log directories",
] as const;

export async function tools(report: Report, tools: KafkaTools): Promise<void> {
  const sections = new Set(report.sample(SECTIONS, 1));
  const { kafka, takhin } = await withPair("tools", async (pair) => {
    for (const [name, content] of Object.entries(COMMAND_FILES)) {
      await Deno.writeTextFile(commandFile(name), JSON.stringify(content));
    }
    const both = new ToolPair(pair, tools, report);
    await both.compareAll(TOOL_COMMANDS);
    if (sections.has("groups")) await groupTools(pair, both, report);
    if (sections.has("share groups")) await shareTools(pair, both, report);
    if (sections.has("transactions")) await transactionTools(pair, both, report);
    if (!sections.has("log directories")) return;
    await report.check("the Java client produces to both brokers", async () => {
      for (const node of [pair.kafka, pair.takhin]) await writeRecords(node, tools, "exchanged");
    });
  }, { ...GROUP_PAIR_CONFIG, ...SHARE_PAIR_CONFIG });
  if (sections.has("replica moves")) await logDirTools(report, tools);
  if (sections.has("log directories")) {
    await exchangeDirectories(kafka.site, takhin.site, report, tools);
  }
}
