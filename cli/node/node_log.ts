/** The logger of a node or a local cluster. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { createLogOutput, type LogLevel, type RootLog } from "../../lib/logging/log_output.ts";
import { logTarget, type WriteLine } from "./log_target.ts";
import { droppedLines } from "./node_output.ts";

export interface NodeLog {
  readonly logger: RootLog;
  readonly level: LogLevel;
  readonly format: "text" | "json";
  /** Writes a formatted line to the log targets. */
  readonly write: WriteLine;
}

/** Creates the logger with the configured level, format and targets. */
export function nodeLog(config: BrokerConfig): NodeLog {
  const configured = config.text("takhin.log.format");
  const text = configured === "text" || (configured === "auto" && Deno.stdout.isTerminal());
  const format = text ? "text" : "json";
  const level = config.text("takhin.log.level") as LogLevel;
  const write = logTarget(config, (target, lines) => {
    logger.warn("dropped log lines because their target was stalled or failed", { target, lines });
  });
  const logger: RootLog = Object.assign(createLogOutput({ level, format, write }), {
    droppedLines,
  });
  return { logger, level, format, write };
}
