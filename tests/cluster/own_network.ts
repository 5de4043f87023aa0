/** Runs a history of network and disk faults in a process with its own network and mount namespaces. */
import { fileURLToPath } from "node:url";
import { spawn } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import type { HistoryOptions } from "./history.ts";
import { inOwnNetwork } from "./network.ts";

const PROGRAM = fileURLToPath(new URL("./network_fault_history.ts", import.meta.url));

export async function runInOwnNetwork(
  history: Pick<HistoryOptions, "nodes" | "seed" | "faults">,
): Promise<void> {
  await using directory = await TemporaryDirectory.create();
  const options: HistoryOptions = { ...history, directory: directory.path };
  const command = [
    ...inOwnNetwork,
    ...[Deno.execPath(), "run", "--allow-all", "--no-check", PROGRAM, JSON.stringify(options)],
  ];
  const { success } = await spawn(command, { stdout: "inherit", stderr: "inherit" }).status;
  if (!success) throw new Error("the history of network faults failed; see the output above");
}
