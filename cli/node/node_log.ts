/** The log of a node, or of several. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type LogLevel, makeLogOutput, type RootLog } from "../../lib/logging/log_output.ts";
import { logTarget, type WriteLine } from "./log_target.ts";

export interface NodeLog {
  readonly logger: RootLog;
  readonly level: LogLevel;
  readonly format: "text" | "json";
  /** Where its lines go. */
  readonly write: WriteLine;
}

/** The log that a configuration asks for, where it wants it. */
export function nodeLog(config: BrokerConfig): NodeLog {
  const wanted = config.text("takhin.log.format");
  const text = wanted === "text" || (wanted === "auto" && Deno.stdout.isTerminal());
  const format = text ? "text" : "json";
  const level = config.text("takhin.log.level") as LogLevel;
  const write = logTarget(config);
  return { logger: makeLogOutput({ level, format, write }), level, format, write };
}
