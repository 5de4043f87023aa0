/** `start`: runs a node, or several, until it is told to stop. */
import { type Command, ExitCode } from "../command.ts";
import { usableConfig } from "../config/options.ts";
import { valuesOf } from "../config/sources.ts";
import { nodeLog } from "../node/node_log.ts";
import { runProgram } from "../run_program.ts";
import { nodeCount, START_OPTIONS, startConfig } from "../node/start_options.ts";
import { inputEnded, stopRequested } from "../node/signals.ts";

export const start: Command = {
  name: "start",
  summary: "Runs a node (broker and controller in one), or several.",
  usage: "start [--nodes N] [--port PORT] [--data FOLDER] [--config FILE] [--set KEY=VALUE]...",
  options: START_OPTIONS,
  notes:
    "Keys are Kafka's broker configs (`config list` shows them); an environment variable such " +
    "as\nTAKHIN_LOG_DIRS sets log.dirs. Without any: PLAINTEXT on 127.0.0.1:9092, data in ./data.",
  async run(args) {
    const stop = stopRequested(() => Deno.exit(ExitCode.FAILED));
    const count = nodeCount(args);
    const given = startConfig(args);
    if (count > 1) {
      // What a node is made of would only take memory in the process that supervises them.
      const { runNodes } = await import("../node/run_cluster.ts");
      return await runNodes(
        valuesOf(given),
        count,
        nodeLog(usableConfig(given, ["CONTROLLER"])),
        stop,
      );
    }
    // A file size limit is a disk that fails: the write says so, and the signal would end the node.
    if (Deno.build.os !== "windows") Deno.addSignalListener("SIGXFSZ", () => {});
    const { runNode } = await import("../node/run_node.ts");
    const end = args.has("until-input-ends") ? Promise.race([stop, inputEnded()]) : stop;
    // A pipe cannot be read twice.
    const file = args.text("config");
    const canReread = file === undefined || Deno.statSync(file).isFile;
    return await runNode(given, end, () => canReread ? startConfig(args) : given);
  },
};

/** Runs the program where this is its command. */
export function main(args: readonly string[]): Promise<number> {
  return runProgram([start], args);
}
