/** Writes log lines to standard output and, if configured, to a file. */
import { fstatSync } from "node:fs";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { LogLevel } from "../../lib/logging/log_output.ts";
import { LogFile } from "../../lib/logging/log_file.ts";
import { type OnResumed, openOutput, openStandardOutput } from "./node_output.ts";

export type WriteLine = (line: string, level: LogLevel) => void;

/** The line prefixes that the systemd journal reads as priorities (`sd-daemon(3)`). */
const PRIORITIES: Partial<Record<LogLevel, string>> = {
  fatal: "<2>",
  error: "<3>",
  warn: "<4>",
  info: "<6>",
  debug: "<7>",
  trace: "<7>",
};

/**
 * Whether standard output is connected to the journal, whose stream `JOURNAL_STREAM` identifies.
 */
export function isJournal(
  stream = Deno.env.get("JOURNAL_STREAM"),
  output: () => { dev: bigint; ino: bigint } = () => fstatSync(1, { bigint: true }),
): boolean {
  if (stream === undefined) return false;
  const { dev, ino } = output();
  return stream === `${dev}:${ino}`;
}

export function logTarget(config: BrokerConfig, onResumed: OnResumed): WriteLine {
  const hasPriorities = isJournal();
  const stdout = openStandardOutput(onResumed);
  const writeStdout: WriteLine = (line, level) =>
    stdout.add(hasPriorities ? `${PRIORITIES[level] ?? ""}${line}` : line);
  const path = config.text("takhin.log.file");
  if (!path) return writeStdout;
  const file = new LogFile({
    path,
    bytesMax: config.number("takhin.log.file.bytes.max"),
    filesMax: config.number("takhin.log.files.max"),
  });
  const fileQueue = openOutput("takhin.log.file", (bytes) => file.write(bytes), onResumed);
  return (line, level) => {
    writeStdout(line, level);
    fileQueue.add(line);
  };
}
