/** A logger for a child process, whose parent writes the lines. It does not load the log formatter. */
import type { LogFields, LogOutput } from "./log_output.ts";

export function forwardingLog(
  forward: (level: keyof LogOutput, message: string, fields: LogFields) => void,
): LogOutput {
  const at = (level: keyof LogOutput) => (message: string, fields: LogFields = {}) =>
    forward(level, message, fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
