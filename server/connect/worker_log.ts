/** Passes a worker's log lines on to the node's log, at a limited rate and without secrets. */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import type { Secrets } from "./secrets.ts";

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW_MAX = 1_000;

/** `context` is added to every line. */
export function workerLog(
  { logger, clock }: { readonly logger: LogOutput; readonly clock: Clock },
  secrets: Secrets,
  context: LogFields,
): LogOutput {
  let windowStartMs = -Infinity;
  let lines = 0;
  const at = (level: keyof LogOutput) => (message: string, fields: LogFields = {}) => {
    if (clock.monotonic() - windowStartMs >= WINDOW_MS) {
      windowStartMs = clock.monotonic();
      lines = 0;
    }
    if (++lines <= LINES_PER_WINDOW_MAX) {
      logger[level](secrets.redact(message), { ...secrets.redactValue(fields), ...context });
    } else if (lines === LINES_PER_WINDOW_MAX + 1) {
      logger.warn("dropping log lines of a Connect worker", { ...context, windowMs: WINDOW_MS });
    }
  };
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
