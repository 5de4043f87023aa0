/** `start`: runs a node or a local cluster until it receives a stop signal. */
import "./generated/start_imports.js";
import { loadWithoutHugePages } from "../../lib/os/huge_pages.ts";
import { type Command, ExitCode } from "../command.ts";
import { validateNodeConfig } from "../config/options.ts";
import { configValues } from "../config/sources.ts";
import { nodeLog } from "../node/node_log.ts";
import { drainOutput } from "../node/node_output.ts";
import { loadCollector, nodeCount, START_OPTIONS, startConfig } from "../node/start_options.ts";
import { inputEnded, stopRequested } from "../node/signals.ts";

export const start: Command = {
  name: "start",
  summary: "Start a node (broker and controller) or a local cluster",
  usage: "start [--nodes N] [--port PORT] [--data DIR] [--config FILE] [--set KEY=VALUE]...",
  options: START_OPTIONS,
  notes: "Configuration keys are Kafka's broker configs; see `takhin config list`. You can also " +
    "set them\nin the environment: TAKHIN_LOG_DIRS sets log.dirs. By default, the node " +
    "listens on\nPLAINTEXT://127.0.0.1:9092 and stores its data in ./data.",
  async run(args) {
    const stop = stopRequested(() => Deno.exit(ExitCode.FAILED));
    const count = nodeCount(args);
    const collect = await loadCollector(args);
    const rawConfig = startConfig(args, collect);
    // Ignore SIGXFSZ, which would kill the process. The write to a segment or the log fails instead.
    if (Deno.build.os !== "windows") Deno.addSignalListener("SIGXFSZ", () => {});
    await using _output = { [Symbol.asyncDispose]: drainOutput };
    const shutdown = args.has("until-input-ends") ? Promise.race([stop, inputEnded()]) : stop;
    if (count > 1) {
      // Imported lazily, so that the supervisor process does not load the broker's modules.
      const { runCluster } = await import("../node/run_cluster.ts");
      return await runCluster(
        configValues(rawConfig),
        count,
        nodeLog(validateNodeConfig(rawConfig, ["CONTROLLER"])),
        shutdown,
      );
    }
    await loadWithoutHugePages(() => import("../../lib/crypto/crc32c.ts"));
    const { runNode } = await import("../node/run_node.ts");
    // The executable extracts an addon to a file, which could fail later if the disk fills up.
    if (Deno.build.standalone) await import("../../lib/crypto/xxh3.ts");
    // A pipe cannot be read twice.
    const file = args.text("config");
    const canReread = file === undefined || Deno.statSync(file).isFile;
    const reread = () => canReread ? startConfig(args, collect) : rawConfig;
    return await runNode(rawConfig, shutdown, reread);
  },
};
