/**
 * Runs the transaction and feature tools against both brokers after creating the same state on
 * each.
 */
import type { Pair } from "../pair.ts";
import type { Report } from "../report.ts";
import { commandFile, type ToolPair } from "./tool_pair.ts";
import {
  FEATURE_COMMANDS,
  TRANSACTION_COMMANDS,
  TRANSACTION_FILES,
  WITHOUT_VERIFICATION,
} from "./transaction_commands.ts";
import { createTransactions } from "./transaction_history.ts";

export async function transactionTools(
  { kafka, takhin }: Pair,
  both: ToolPair,
  report: Report,
): Promise<void> {
  for (const [name, content] of Object.entries(TRANSACTION_FILES)) {
    await Deno.writeTextFile(commandFile(name), content);
  }
  await both.compareAll(WITHOUT_VERIFICATION);
  const created = await report.check("both brokers have transactions in all states", async () => {
    for (const node of [kafka, takhin]) await createTransactions(node);
  });
  if (created) await both.compareAll(TRANSACTION_COMMANDS);
  await both.compareAll(FEATURE_COMMANDS);
}
