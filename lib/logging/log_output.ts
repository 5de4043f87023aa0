/**
 * Structured log output: a message and fields, as text on a terminal and as JSON lines elsewhere.
 */
import { parsePlainJson } from "../text/plain_json.ts";
import { limitFields, truncate } from "./log_limits.ts";
import { printable } from "../text/printable.ts";

/** No line is longer than this in either format, in bytes. */
export const LOG_LINE_BYTES_MAX = 16 * 1024;

const MESSAGE_BYTES_MAX = 512;

/** A logger. Fields must be plain values. */
export interface LogOutput {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

export type LogFields = Readonly<Record<string, unknown>>;

export const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Gets and sets the minimum level that is logged. */
export interface LogLevelControl {
  level: LogLevel;
}

/** The logger for one area of a program. */
export type AreaLog = LogOutput & LogLevelControl;

/** A logger that may support areas with separate levels. */
export interface RootLog extends LogOutput, LogLevelControl {
  /** Creates the logger for an area, which adds the name to every line. */
  area?(name: string): AreaLog;
  /** Returns the number of lines that could not be written. */
  droppedLines?(): number;
}

/** Whether a logger set to `level` writes lines of level `line`. */
export function logsAt(level: LogLevel, line: LogLevel): boolean {
  return LOG_LEVELS.indexOf(line) >= LOG_LEVELS.indexOf(level);
}

export interface LogOutputOptions {
  readonly level: LogLevel;
  readonly format: "text" | "json";
  /** Writes one line, including its newline. */
  readonly write: (line: string, level: LogLevel) => void;
}

/** Adds `bindings` to every line. */
function createLog({ level, format, write }: LogOutputOptions, bindings: LogFields): AreaLog {
  const at = (name: keyof LogOutput) => (message: string, fields: LogFields = {}) => {
    if (!logsAt(log.level, name)) return;
    const line = JSON.stringify({
      level: name,
      time: new Date().toISOString(),
      ...bindings,
      ...limitFields(fields),
      message: truncate(message, MESSAGE_BYTES_MAX),
    });
    write(format === "json" ? `${printable(line)}\n` : textLine(line), name);
  };
  const log: AreaLog = {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    level,
  };
  return log;
}

/** Creates a logger that truncates and escapes everything it is given. */
export function createLogOutput(options: LogOutputOptions): RootLog {
  const root = createLog(options, {});
  const area = (name: string) => createLog({ ...options, level: root.level }, { logger: name });
  return Object.assign(root, { area });
}

/** Quotes a value if it could be mistaken for another `key=value` pair, or needs escapes. */
function textValue(value: unknown): string {
  if (typeof value !== "string") {
    const json = JSON.stringify(value);
    return printable(json.includes("=") ? JSON.stringify(json) : json);
  }
  const isPlain = !/["=]/.test(value) && printable(value) === value;
  return isPlain ? value : printable(JSON.stringify(value));
}

const FRAME = "\n    at ";

/** Removes the frames of a stack trace from the `error` field, and returns them as indented lines. */
function takeFrames(fields: Record<string, unknown>): string {
  if (typeof fields.error !== "string") return "";
  const [error, ...frames] = fields.error.split(FRAME);
  fields.error = error;
  return frames.map((frame) => FRAME + textValue(frame)).join("");
}

/** Formats a JSON log line as text: time, level, message, then `key=value` pairs. */
export function textLine(line: string): string {
  const { level, time, message, ...fields } = parsePlainJson(line);
  const frames = level === "error" ? takeFrames(fields) : "";
  const rest = Object.entries(fields).map(([key, value]) =>
    ` ${textValue(key)}=${textValue(value)}`
  );
  const head = `${time} ${level.toUpperCase().padEnd(5)} ${printable(String(message))}`;
  return `${head}${rest.join("")}${frames}\n`;
}

/** A logger that discards everything, for tests. */
export const silentLog: LogOutput = { debug() {}, info() {}, warn() {}, error() {} };
