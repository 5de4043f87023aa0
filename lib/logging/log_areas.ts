/**
 * Loggers for the areas of a program. Each has the level of the log as a whole until it is given one of its
 * own, and its name in every line.
 */
import {
  type AreaLog,
  type LogFields,
  type LogLevel,
  type LogOutput,
  logsAt,
  type RootLog,
} from "./log_output.ts";

/** For a log that knows no areas: lines of a lower level than its own are lost. */
class FilteredLog implements AreaLog {
  constructor(private readonly root: RootLog, public level: LogLevel) {}

  private tell(level: "debug" | "info" | "warn" | "error", message: string, fields?: LogFields) {
    if (logsAt(this.level, level)) this.root[level](message, fields);
  }

  debug = (message: string, fields?: LogFields) => this.tell("debug", message, fields);
  info = (message: string, fields?: LogFields) => this.tell("info", message, fields);
  warn = (message: string, fields?: LogFields) => this.tell("warn", message, fields);
  error = (message: string, fields?: LogFields) => this.tell("error", message, fields);
}

export class LogAreas<Name extends string> {
  private readonly areas: ReadonlyMap<string, AreaLog>;
  /** Those with levels of their own. */
  private readonly own = new Set<string>();

  constructor(private readonly root: RootLog, readonly names: readonly Name[]) {
    this.areas = new Map(
      names.map((name) => [name, root.area?.(name) ?? new FilteredLog(root, root.level)] as const),
    );
  }

  of(name: Name): LogOutput {
    return this.areas.get(name)!;
  }

  /** The level of an area; null stands for the log as a whole. */
  levelOf(name: Name | null): LogLevel {
    return name === null ? this.root.level : this.areas.get(name)!.level;
  }

  /** Sets the level of an area, or of all that have none of their own. */
  setLevel(name: Name | null, level: LogLevel): void {
    if (name === null) {
      this.root.level = level;
      for (const [each, area] of this.areas) if (!this.own.has(each)) area.level = level;
    } else {
      this.own.add(name);
      this.areas.get(name)!.level = level;
    }
  }

  /** The area has the level of the whole log again. */
  resetLevel(name: Name): void {
    this.own.delete(name);
    this.areas.get(name)!.level = this.root.level;
  }
}
