/** Where a program's log lines go: to standard output, and to a file where that is asked for. */
import { fstatSync } from "node:fs";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import type { LogLevel } from "../../lib/logging/log_output.ts";
import { RotatingFile } from "../../lib/fs/rotating_file.ts";
import { complain, print } from "../format/output.ts";

export type WriteLine = (line: string, level: LogLevel) => void;

/** What systemd's journal takes for a line's priority, at its beginning (`sd-daemon(3)`). */
const PRIORITIES: Partial<Record<LogLevel, string>> = {
  fatal: "<2>",
  error: "<3>",
  warn: "<4>",
  info: "<6>",
  debug: "<7>",
  trace: "<7>",
};

/** Whether the journal reads our standard output: it says which stream it has made. */
export function isJournal(
  stream = Deno.env.get("JOURNAL_STREAM"),
  output: () => { dev: bigint; ino: bigint } = () => fstatSync(1, { bigint: true }),
): boolean {
  if (stream === undefined) return false;
  const { dev, ino } = output();
  return stream === `${dev}:${ino}`;
}

export function logTarget(config: BrokerConfig, hasPriorities = isJournal()): WriteLine {
  const show: WriteLine = hasPriorities
    ? (line, level) => print(`${PRIORITIES[level] ?? ""}${line}`)
    : print;
  const path = config.text("takhin.log.file");
  if (!path) return show;
  const file = new RotatingFile({
    files: systemFiles,
    path,
    bytesMax: config.number("takhin.log.file.bytes.max"),
    filesMax: config.number("takhin.log.files.max"),
    onFailure: ({ message }) => complain(`takhin: takhin.log.file cannot be written: ${message}`),
  });
  return (line, level) => {
    show(line, level);
    file.write(line);
  };
}
