/** Protects a node from the logger of a program that embeds it: a line that throws is counted as dropped. */
import type { AreaLog, LogFields, RootLog } from "./log_output.ts";

export function guardedLog(root: RootLog): RootLog {
  let failures = 0;
  const guard = (log: AreaLog): AreaLog => {
    const at =
      (level: "debug" | "info" | "warn" | "error") => (...line: [string, LogFields?]): void => {
        try {
          log[level](...line);
        } catch {
          failures++;
        }
      };
    return {
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
      get level() {
        return log.level;
      },
      set level(level) {
        log.level = level;
      },
    };
  };
  return Object.assign(guard(root), {
    area: root.area && ((name: string) => guard(root.area!(name))),
    droppedLines: () => failures + (root.droppedLines?.() ?? 0),
  });
}
