/** Applies the `logger` option. */
import process from "node:process";
import type { Logger } from "../connection.d.ts";

export interface Log extends Logger {
  /** Without a logger, a message with a `code` is a process warning, and others go to `console.warn`. */
  warn(message: string, code?: string): void;
}

const PROCESS_WARNINGS: Log = {
  info() {},
  warn: (message, code) =>
    code === undefined ? console.warn(message) : process.emitWarning(message, { code }),
};

/** Throws `TypeError` for an invalid logger. The result never throws, because background work calls it. */
export function logOf(logger: Logger | undefined): Log {
  if (logger === undefined) return PROCESS_WARNINGS;
  const missing = (["info", "warn"] as const).find((name) => typeof logger?.[name] !== "function");
  if (missing !== undefined) {
    throw new TypeError(
      `Invalid logger (no method ${missing}): use an object with the methods info and warn`,
    );
  }
  const log = (level: keyof Logger) => async (message: string) => {
    try {
      await logger[level](message);
    } catch (error) {
      console.error(`The logger failed to log "${message}":`, error);
    }
  };
  return { info: log("info"), warn: log("warn") };
}
